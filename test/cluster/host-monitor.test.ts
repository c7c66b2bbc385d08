import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { parseFailoverSettings } from '../../src/api/nodes/failover-settings.ts';
import { isNodeSuspect } from '../../src/api/nodes/node-state.ts';
import { Tunnels } from '../../src/apiserver/kubelets/tunnels.ts';
import { encodeUtf8 } from '../../src/base/bytes.ts';
import { maintainTunnels } from '../../src/cluster/agent/tunnels.ts';
import { nodesToClear, nodesToSuspect } from '../../src/cluster/suspicion/decision.ts';
import { HostMonitor } from '../../src/cluster/suspicion/host-monitor.ts';
import { apiAddressOf } from '../../src/cluster/suspicion/peer-reports.ts';
import { createFakePlatform } from '../client/fake-platform.ts';
import { propertyRuns } from '../thorough.ts';

const ready = { type: 'Ready', status: 'True' };
const contactOf = (ageMillis, isExempt = false) => ({ ageMillis, isExempt });

/** Runs the monitor of s1, with tunnels from the agents a, b and c. The test controls the servers s2 and s3. */
async function start() {
  const platform = createFakePlatform();
  const { clock } = platform;
  const nodes = new Map();
  const world = {
    clock,
    nodes,
    isLeader: true,
    raftSilence: { s2: 0, s3: 0 },
    report: { status: 200, contacts: [] },
    data: {},
    endpoints: new Set(['s1', 's2', 's3']),
    renewTime: '0',
    cut: new Set(),
    agents: {},
    writes: [],
    notices: [],
    closed: [],
    async suspectsAfter(millis) {
      await clock.advance(millis);
      return [...nodes.values()].filter(isNodeSuspect).map(({ metadata }) => metadata.name);
    },
  };
  platform.network.http.request = async ({ host }) => ({
    status: world.report.status,
    body: encodeUtf8(JSON.stringify({ server: host, contacts: world.report.contacts })),
  });
  const contacts = async () => ({
    isLeader: world.isLeader,
    peers: Object.entries(world.raftSilence).map(([name, silentMillis]) => ({
      name,
      host: name,
      silentMillis,
    })),
  });
  const resource = () => ({
    updateStatus: async (node) => nodes.set(node.metadata.name, node),
    async create(event) {
      world.writes.push(event.reason);
      return event;
    },
    patch: async () => ({}),
  });
  const apiListen = { host: 's1', port: 1 };
  const settings = { name: 's1', members: [], apiServers: [], apiListen };
  const monitor = new HostMonitor(platform, settings, { contacts }, { resource });
  const api = {
    cachedObjects: {
      list: async () => [...nodes.values()],
      peek: () => ({
        data: world.data,
        subsets: [{ addresses: [...world.endpoints].map((ip) => ({ ip })) }],
        spec: { renewTime: world.renewTime },
      }),
    },
    withdrawEndpoint: async (host) => world.endpoints.delete(host) && world.writes.push(`withdraw ${host}`),
    restoreEndpoint: () => world.endpoints.add('s1'),
  };
  const tunnels = new Tunnels(clock, monitor.records);
  world.startAgent = (name, sendsHeartbeats = true) => {
    const agent = createFakePlatform({ clock });
    const streamTo = (other) => ({
      write(bytes) {
        if (!world.cut.has(name)) queueMicrotask(() => other().data(bytes));
        return true;
      },
      end: () => world.closed.push(name),
      destroy() {},
    });
    agent.network.http.request = async (_address, request, _options, accept) => {
      const response = tunnels.accept(request, { name: `system:node:${name}` });
      const ends = [response.upgrade(streamTo(() => ends[1])), accept(streamTo(() => ends[0]))];
      return response;
    };
    const heartbeats = sendsHeartbeats
      ? { isStarting: () => world.isStarting, serverLost: (address) => world.notices.push(address) }
      : undefined;
    world.agents[name] = new AbortController();
    const servers = () => (world.endpoints.has('s1') ? [apiListen] : []);
    const absentServers = () => (servers().length > 0 ? [] : [apiListen]);
    void maintainTunnels(agent, { servers, absentServers, heartbeats }, world.agents[name].signal);
  };
  for (const name of ['a', 'b', 'c']) {
    nodes.set(name, { metadata: { name }, status: { conditions: [ready] } });
    world.startAgent(name);
  }
  world.takeover = monitor.createTakeover();
  void monitor.run(api, new AbortController().signal);
  await clock.advance(6000);
  return world;
}

describe('the host monitor', () => {
  it('suspects a silent node within two seconds, and restores its conditions when it returns', async () => {
    const world = await start();
    world.cut.add('a');
    expect(await world.suspectsAfter(1500)).toEqual([]);
    expect(await world.suspectsAfter(500)).toEqual(['a']);
    expect(world.nodes.get('a').status.conditions.at(-1)).toEqual(ready);
    world.cut.clear();
    await world.clock.advance(2500);
    expect(world.nodes.get('a').status.conditions).toEqual([ready]);
    expect(world.writes).toEqual(['NodeSuspect', 'NodeNoLongerSuspect']);
  });

  it.each([
    ['this server does not lead', (world) => (world.isLeader = false)],
    ['this server has no quorum', (world) => (world.raftSilence = { s2: 3000, s3: 3000 })],
    ['another server receives heartbeats', (world) => (world.report.contacts = [['a', contactOf(100)]])],
    ['another server has stalled', (world) => (world.report.contacts = undefined)],
    ['another server has no report', (world) => (world.report.status = 404)],
    ['most nodes are silent', (world) => world.cut.add('b')],
    ['the agent has stopped on purpose', (world) => world.agents.a.abort()],
    ['the agent sends no heartbeats', (world) => world.startAgent('a', false)],
    ['suspicion is off', (world) => (world.data = { suspicion: 'off' })],
  ])('does nothing about a silent node if %s', async (_, arrange) => {
    const world = await start();
    arrange(world);
    await world.clock.advance(0);
    world.cut.add('a');
    expect(await world.suspectsAfter(10_000)).toEqual([]);
    expect(world.writes).toEqual([]);
  });

  it('suspects a node whose agent stays stopped', async () => {
    const world = await start();
    world.agents.a.abort();
    expect(await world.suspectsAfter(29_000)).toEqual([]);
    expect(await world.suspectsAfter(4000)).toEqual(['a']);
  });

  it('keeps a rebooted node suspect until its agent can serve', async () => {
    const world = await start();
    world.cut.add('a');
    await world.clock.advance(3000);
    world.isStarting = true;
    world.cut.clear();
    expect(await world.suspectsAfter(20_000)).toEqual(['a']);
    world.isStarting = false;
    expect(await world.suspectsAfter(2000)).toEqual([]);
  });

  it('waits for a whole period of silence after its own stall', async () => {
    const world = await start();
    world.cut.add('a');
    world.clock.compute(1500);
    expect(await world.suspectsAfter(1500)).toEqual([]);
    expect(await world.suspectsAfter(500)).toEqual(['a']);
  });

  it('gives the last node time to reconnect after most were silent', async () => {
    const world = await start();
    world.cut = new Set(['a', 'b', 'c']);
    await world.clock.advance(3000);
    world.cut = new Set(['a']);
    expect(await world.suspectsAfter(4000)).toEqual([]);
    expect(await world.suspectsAfter(3000)).toEqual(['a']);
  });

  it.each([
    ['suspicion is turned off', (world) => (world.data = { suspicion: 'off' })],
    ['the agent is downgraded', (world) => world.startAgent('a', false)],
    [
      'a kubelet without a tunnel renews the Lease',
      (world) => [500, 1500].map((at) => world.clock.setTimer(at, () => (world.renewTime = `${at}`))),
    ],
  ])('clears a suspicion permanently, also as a follower, if %s', async (_, arrange) => {
    const world = await start();
    world.cut.add('a');
    expect(await world.suspectsAfter(3000)).toEqual(['a']);
    world.isLeader = false;
    arrange(world);
    expect(await world.suspectsAfter(3000)).toEqual([]);
    world.isLeader = true;
    await world.clock.advance(5000);
    expect(world.writes).toEqual(['NodeSuspect', 'NodeNoLongerSuspect']);
  });

  it('keeps a flapping node suspect, until another one is lost', async () => {
    const world = await start();
    const whileUp = [];
    for (let i = 0; i < 4; i++) {
      world.cut.add('a');
      await world.clock.advance(3000);
      world.cut.clear();
      whileUp.push(await world.suspectsAfter(3000));
    }
    expect(whileUp).toEqual([[], ['a'], ['a'], ['a']]);
    world.cut.add('b');
    expect(await world.suspectsAfter(2000)).toEqual(['b']);
  });

  it('keeps its tunnels while it is not an endpoint, and becomes one again once it has a quorum', async () => {
    const world = await start();
    world.raftSilence = { s2: 3000, s3: 3000 };
    world.endpoints.delete('s1');
    await world.clock.advance(5000);
    expect([world.endpoints.has('s1'), world.closed]).toEqual([false, []]);
    world.raftSilence = { s2: 0, s3: 0 };
    await world.clock.advance(1000);
    expect(world.endpoints).toContain('s1');
  });

  it('moves the leases, agents and endpoint of a lost server', async () => {
    const world = await start();
    world.raftSilence.s2 = 2000;
    await world.clock.advance(3000);
    expect(['s2_0a1b', 's3_0a1b'].map(world.takeover.isLost)).toEqual([true, false]);
    expect(world.notices).toEqual(['s2:1', 's2:1', 's2:1']);
    expect(world.writes).toEqual(['withdraw s2']);
    world.endpoints.add('s2');
    await world.clock.advance(1000);
    expect([...world.endpoints]).toEqual(['s1', 's3']);
    world.clock.compute(3000);
    expect(world.takeover.isLost('s2_0a1b')).toBe(false);
  });
});

it('suspects at most half of the nodes, and none with a recent heartbeat or that it would clear again', async () => {
  const age = fc.constantFrom(0, 0, 400, 1200, 1750, 9000);
  const contact = fc.option(fc.record({ ageMillis: age, isExempt: fc.boolean() }), { nil: undefined });
  const node = fc.record({
    suspectMillis: fc.constantFrom(undefined, undefined, undefined, 5000),
    contact,
    reported: contact,
    renewedMillis: fc.constantFrom(Infinity, Infinity, 3000),
  });
  let suspicions = 0;
  const property = fc.property(fc.array(node, { maxLength: 6 }), (drawn) => {
    const nodes = drawn.map((each, name) => ({
      ...each,
      name,
      isReady: true,
      repeats: 0,
      steadyMillis: 9000,
    }));
    const added = nodesToSuspect(nodes, [new Map(nodes.map(({ name, reported }) => [name, reported]))]);
    const earlier = nodes.filter(({ suspectMillis }) => suspectMillis !== undefined);
    for (const name of added) {
      suspicions++;
      expect(added.length + earlier.length).toBeLessThanOrEqual(nodes.length / 2);
      for (const each of [nodes[name].contact, nodes[name].reported]) {
        expect(each?.ageMillis ?? Infinity).toBeGreaterThanOrEqual(1750);
        const later = each && contactOf(each.ageMillis + 2000, each.isExempt);
        expect(nodesToClear([{ ...nodes[name], contact: later, suspectMillis: 2000 }])).toEqual([]);
      }
    }
  });
  await fc.assert(property, { numRuns: propertyRuns(1000) });
  expect(suspicions).toBeGreaterThan(20);
});

it('finds the API of a server on the same machine, and of one that joined later', () => {
  const apiServers = [2, 3, 1].map((port) => ({ host: 'h', port }));
  const members = ['s1', 's2', 's3'].map((name) => ({ name }));
  const settings = { name: 's2', members, apiServers, apiListen: apiServers[0] };
  const ports = ['s1', 's3', 's4'].map((name) => apiAddressOf(settings, { name, host: 'h' }).port);
  expect(ports).toEqual([1, 3, 2]);
});

it('reports an invalid setting, and stays on', () => {
  const problems = ['ignoring suspicion: expected on or off'];
  expect(parseFailoverSettings({ suspicion: 'no' })).toEqual({ isSuspicionOff: false, problems });
});

it('suspects a node that was lost before this server started, unless another kubelet has taken it over', async () => {
  const world = await start();
  for (const [name, bootID] of Object.entries({ dead: '1', foreign: '2' })) {
    const metadata = { name, annotations: { 'drydock.dev/heartbeats-boot-id': '1' } };
    world.nodes.set(name, { metadata, status: { conditions: [ready], nodeInfo: { bootID } } });
  }
  world.raftSilence = { s2: 9000, s3: 9000 };
  expect(await world.suspectsAfter(20_000)).toEqual([]);
  world.raftSilence = { s2: 0, s3: 0 };
  // Its agent may be waiting to reconnect.
  expect(await world.suspectsAfter(3000)).toEqual([]);
  expect(await world.suspectsAfter(2000)).toEqual(['dead']);
});
