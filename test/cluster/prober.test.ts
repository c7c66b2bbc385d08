import { describe, expect, it } from 'vitest';

import { applyRound, isAvoided, unprovenPath } from '../../src/cluster/agent/probes/decision.ts';
import { Prober } from '../../src/cluster/agent/probes/prober.ts';
import { endpointSlices, nodes } from '../../src/client/resources.ts';
import { Informers } from '../../src/client/shared-informer.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { LastingErrors } from '../../src/platform/lasting-errors.ts';
import { buildProxyTable } from '../../src/proxy/proxy-table.ts';
import { staleHandshakes } from '../../src/proxy/stale-handshakes.ts';
import { FakeApiClient } from '../kubelet/fake-api-client.ts';
import { simWorld } from '../kubelet/worlds.ts';
import { serviceOf, sliceOf } from '../proxy/objects.ts';

const nodeOf = (i, status = 'True', address = `10.244.${i}.2`) => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: `n${i}`, annotations: address === '' ? {} : { 'drydock.dev/probe-address': address } },
  spec: { podCIDR: `10.244.${i}.0/24` },
  status: { conditions: [{ type: 'Ready', status }] },
});
const endpointOf = (i, ready = true) => ({
  addresses: [`10.244.${i}.9`],
  nodeName: `n${i}`,
  conditions: { ready },
});
const sliceWith = (...endpoints) => ({ ...sliceOf([]), endpoints });

/** Runs the prober of n0. Each node has an endpoint, and `lab.drops` decides the fate of each probe. */
async function withProber(test, length = 3) {
  const world = await simWorld();
  await world.run(async () => {
    const { clock } = world.platform;
    const api = new FakeApiClient();
    const errors = new LastingErrors(clock);
    const sleep = (millis) => clock.sleep(millis);
    const lab = { api, errors, sleep, drops: () => false, avoided: [], sent: [], resets: [], stallMillis: 0 };
    const slowClock = {
      wallMillis: () => clock.wallMillis(),
      monotonicMillis: () => clock.monotonicMillis(),
      setTimer: (...args) => clock.setTimer(...args),
      sleep: (millis, signal) => clock.sleep(millis + lab.stallMillis, signal),
    };
    const platform = { ...world.platform, clock: slowClock, lastingErrors: errors };
    const indexes = Array.from({ length }, (_, i) => i);
    for (const i of indexes) api.put('nodes', nodeOf(i));
    api.put('endpointslices', sliceWith(...indexes.map((i) => endpointOf(i))));
    const link = {
      address: '10.244.0.2',
      fullSizeBytes: 1402,
      async open(receive) {
        if (lab.isBroken) throw new NetworkError('EOTHER', 'no namespace');
        const send = (bytes, to) => {
          lab.sent.push(to);
          if (!lab.drops(to, bytes)) clock.setTimer(1, () => receive(bytes, to));
        };
        return { send, close: async () => {} };
      },
      resetConnections: async (pod) => void lab.resets.push(pod),
    };
    lab.proxy = { behindMillis: 0, avoidNodes: (names) => (lab.avoided = names) };
    const informers = new Informers(api, platform);
    const watched = { nodes: informers.get(nodes), slices: informers.get(endpointSlices) };
    const prober = new Prober(platform, {
      nodeName: 'n0',
      link,
      client: api,
      proxy: lab.proxy,
      reportFault: (cause) => (lab.fault = cause),
      ...watched,
    });
    const stop = new AbortController();
    const tested = test(lab).finally(() => stop.abort());
    await Promise.all([tested, informers.run(stop.signal), prober.run(stop.signal)]);
  });
}

const toFirst = ({ host }) => host === '10.244.1.2';
const someToFirst = (to) => toFirst(to) && to.port % 10 < 7 && (to.port % 10) % 3 === 0;

async function failFor(lab, millis, drops = toFirst) {
  await lab.sleep(3000);
  lab.drops = drops;
  await lab.sleep(millis);
}

describe('the prober', () => {
  it('avoids a silent node without the API, reports the path, and undoes both', () =>
    withProber(async (lab) => {
      await lab.sleep(1000);
      lab.api.down = true;
      await failFor(lab, 3100);
      expect(lab.avoided).toEqual(['n1']);
      await lab.sleep(16_000);
      expect(lab.errors.list()).toMatchObject([
        {
          object: 'path from n0 to n1',
          cause: expect.stringMatching(/10.244.0.2 .* 10.244.1.2 .* avoid n1/),
        },
      ]);
      await failFor(lab, 5000, () => false);
      expect([lab.avoided, lab.errors.list(), lab.resets]).toEqual([[], [], []]);
    }));

  it.each([
    [30, someToFirst, ['n1']],
    [5, (to) => to.port % 20 === 0, []],
  ])('decides on a loss of %i percent', (_, drops, avoided) =>
    withProber(async (lab) => {
      await failFor(lab, 15_000, drops);
      expect(lab.avoided).toEqual(avoided);
    }),
  );

  it.each([
    ['its probes were always dropped', (lab) => (lab.drops = toFirst)],
    ['it runs another kubelet', (lab) => lab.api.put('nodes', nodeOf(1, 'True', ''))],
    [
      'it has booted another kubelet',
      (lab) =>
        lab
          .sleep(2000)
          .then(() => lab.api.put('nodes', { ...nodeOf(1), status: { nodeInfo: { bootID: 'next' } } })),
    ],
    ['the prober stalls', (lab) => lab.sleep(2000).then(() => (lab.stallMillis = 2000))],
  ])('does not avoid a node if %s', (_, prepare) =>
    withProber(async (lab) => {
      await prepare(lab);
      await failFor(lab, 30_000);
      expect(lab.avoided).toEqual([]);
    }),
  );

  it.each([
    ['one node', toFirst, undefined],
    ['all nodes', () => true, 'probes to the pods of all other nodes are lost'],
    [
      'large packets',
      (_, bytes) => bytes.length > 1300,
      'full-size probes to the pods of all other nodes are lost',
    ],
  ])('finds out whose fault the loss of %s is, even if one node has no endpoint', (_, drops, fault) =>
    withProber(async (lab) => {
      lab.api.put('endpointslices', sliceWith(endpointOf(1)));
      await failFor(lab, 5000, drops);
      expect([lab.avoided.includes('n1'), lab.fault]).toEqual([true, fault]);
      await failFor(lab, 5000, () => false);
      expect(lab.fault).toBeUndefined();
    }),
  );

  it('does not avoid a node that has never returned a full-size probe', () =>
    withProber(async (lab) => {
      lab.drops = (_, bytes) => bytes.length > 1300;
      await lab.sleep(20_000);
      expect([lab.avoided, lab.fault]).toEqual([[], undefined]);
    }));

  it('sends no probe to an address outside the pods of its node', () =>
    withProber(async (lab) => {
      lab.api.put('nodes', nodeOf(1, 'True', '192.0.2.1'));
      await lab.sleep(3000);
      expect(new Set(lab.sent.map(({ host }) => host))).toEqual(new Set(['10.244.2.2']));
    }));

  it('stops when suspicion is turned off', () =>
    withProber(async (lab) => {
      await failFor(lab, 20_000);
      const metadata = { name: 'drydock-failover', namespace: 'kube-system' };
      lab.api.put('configmaps', {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata,
        data: { suspicion: 'off' },
      });
      await lab.sleep(1000);
      lab.sent = [];
      await lab.sleep(5000);
      expect([lab.avoided, lab.sent, lab.errors.list()]).toEqual([[], [], []]);
    }));

  it('ends its avoidances if it cannot open its socket again', () =>
    withProber(async (lab) => {
      await failFor(lab, 15_000, () => true);
      expect(lab.avoided).toEqual(['n1', 'n2']);
      lab.isBroken = true;
      await lab.sleep(30_000);
      expect(lab.avoided).toEqual([]);
    }));

  it('bounds its rate, and still covers every node', () =>
    withProber(async (lab) => {
      await lab.sleep(10_000);
      expect(lab.sent.splice(0).length).toBeLessThanOrEqual(21 * 8);
      await failFor(lab, 37_000, () => true);
      expect(lab.sent.length).toBeLessThanOrEqual(81 * 48);
      expect(lab.avoided).toHaveLength(99);
    }, 100));

  it.each([
    ['is unreachable, withdrawn and on a node that is not Ready', {}, ['10.244.1.9']],
    ['is also deleted', { endpoints: [] }, ['10.244.1.9']],
    ['is reachable', { drops: () => false }, []],
    ['loses only some packets', { drops: someToFirst }, []],
    ['is on a Ready node', { status: 'True', drops: () => true }, []],
    ['is still published', { endpoints: [endpointOf(1)] }, []],
    ['is still in the rules', { behindMillis: 1 }, []],
  ])('decides on the connections of a pod that %s', (_, given, resets) =>
    withProber(async (lab) => {
      const { drops, status = 'Unknown', endpoints = [endpointOf(1, false)], behindMillis = 0 } = given;
      await failFor(lab, 15_000, drops);
      lab.proxy.behindMillis = behindMillis;
      lab.api.put('nodes', nodeOf(1, status));
      lab.api.put('nodes', nodeOf(2, 'Unknown'));
      lab.api.put('endpointslices', sliceWith(endpointOf(2), ...endpoints));
      await lab.sleep(5000);
      expect(lab.resets).toEqual(resets);
    }),
  );

  it("resets the connections to a lost node's pod in the host's network", () =>
    withProber(async (lab) => {
      const addresses = [{ type: 'InternalIP', address: '192.0.2.1' }];
      const put = (status, ready) => {
        const node = nodeOf(1, status);
        lab.api.put('nodes', { ...node, status: { ...node.status, addresses } });
        lab.api.put(
          'endpointslices',
          sliceWith(endpointOf(2), { ...endpointOf(1, ready), addresses: ['192.0.2.1'] }),
        );
      };
      put('True', true);
      await failFor(lab, 15_000);
      put('Unknown', false);
      await lab.sleep(5000);
      expect(lab.resets).toContain('192.0.2.1');
    }));
});

it('avoids a node for longer after each relapse', () => {
  let path = applyRound(unprovenPath, { sent: 1, lost: 0 });
  const roundsUntilChange = (lost) => {
    let rounds = 0;
    for (; rounds < 100 && isAvoided(path) === (lost === 0); rounds++)
      path = applyRound(path, { sent: 5, lost });
    return rounds;
  };
  expect([5, 0, 5, 0, 5, 0, 5, 0].map(roundsUntilChange)).toEqual([4, 6, 4, 12, 4, 24, 4, 24]);
});

it('omits the endpoints of avoided nodes despite their hints, but never the last ones', () => {
  const hinted = (i) => ({ ...endpointOf(i), hints: { forZones: [{ name: `z${i}` }] } });
  const [services, slices, built] = [[serviceOf()], [sliceWith(hinted(1), hinted(2))], new Map()];
  const rules = [[], ['n1'], ['n1', 'n2']].flatMap((names) =>
    buildProxyTable(services, slices, { nodeName: 'n0', zone: 'z1', avoidedNodes: new Set(names) }, built),
  );
  expect(rules.map(({ endpoints }) => endpoints.map(({ ip }) => ip).join())).toEqual([
    '10.244.1.9',
    '10.244.2.9',
    '10.244.1.9',
  ]);
  expect(staleHandshakes([{ before: rules[0], after: rules[1] }]).join()).toContain('10.244.1.9');
});
