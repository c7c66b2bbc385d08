/** The loops that configure a node's network survive invalid objects and unexpected exceptions. */

import { describe, expect, it } from 'vitest';

import { nodes } from '../../src/client/resources.ts';
import { createInformer } from '../../src/client/shared-informer.ts';
import { NodeRoutes } from '../../src/kubelet/network/node-routes.ts';
import { PolicyEnforcer } from '../../src/network-policy/policy-enforcer.ts';
import { NetworkError, ProcessError } from '../../src/platform/errors.ts';
import { ServiceProxy } from '../../src/proxy/service-proxy.ts';
import { FakeApiClient } from '../kubelet/fake-api-client.ts';
import { withSimulatedKubelet } from '../kubelet/kubelet-fixture.ts';
import { silent, simWorld } from '../kubelet/worlds.ts';
import { serviceOf, sliceOf } from '../proxy/objects.ts';

/** Runs `work` in simulated time, with a platform that contains exceptions as a real cluster does. */
async function simulate(work) {
  const world = await simWorld();
  const seen = { contained: [], skipped: [] };
  await world.run(async () => {
    const platform = {
      ...world.platform,
      containment: { contain: (_site, _error, { task }) => seen.contained.push(task) },
      logger: { ...silent, warn: (_, { object, value }) => object && seen.skipped.push([object, value]) },
    };
    const stop = new AbortController();
    const tasks = [];
    const start = (task) => tasks.push(task.run(stop.signal));
    await work({
      platform,
      api: new FakeApiClient(),
      start,
      sleep: (millis) => platform.clock.sleep(millis),
    });
    stop.abort();
    await Promise.all(tasks);
  });
  return seen;
}

/** Records the first argument of each call in `calls`, and throws in the first call. */
function failingOnce(calls, result) {
  return async (argument) => {
    if (calls.push(argument) === 1) throw new TypeError('injected');
    return result;
  };
}

it('the proxy undoes and repeats a change that threw', async () => {
  const changes = [];
  const seen = await simulate(async ({ platform, api, start, sleep }) => {
    api.put('services', serviceOf());
    api.put('services', serviceOf({ clusterIP: '127.96.0.11' }, 'brief'));
    api.put('endpointslices', sliceOf(['127.20.0.2', 'no address']));
    const backend = { apply: failingOnce(changes), close: async () => {} };
    start(new ServiceProxy(platform, { client: api, nodeName: 'a', backend }));
    await sleep(1000);
    api.delete('services', 'brief', 'default', 0);
    await sleep(60_000);
  });
  expect(changes.slice(1)).toMatchObject([
    {
      set: [{ key: '127.96.0.10:80/TCP', endpoints: [{ ip: '127.20.0.2' }] }],
      removed: ['127.96.0.11:80/TCP'],
    },
  ]);
  expect(seen).toEqual({ contained: ['service-proxy'], skipped: [['Service default/web', 'no address']] });
});

it('the route loop retries, and routes to every node with usable values', async () => {
  const calls = [];
  const seen = await simulate(async ({ platform, api, start, sleep }) => {
    for (const [name, podCIDR, address] of [
      ['b', '10.244.2.0/24', '10.77.0.12\nsecond line'],
      ['c', '10.244.3.0/24', '10.77.0.13'],
      ['d', '0.0.0.0/0', '10.77.0.14'],
      ['e', '10.77.0.0/25', '10.77.0.15'],
      ['f', '10.244.6.0/24 dev lo', '10.77.0.16'],
    ]) {
      const status = { addresses: [{ type: 'InternalIP', address }] };
      api.put('nodes', { apiVersion: 'v1', kind: 'Node', metadata: { name }, spec: { podCIDR }, status });
    }
    const informer = createInformer(api, platform, nodes);
    const network = { podCidrs: ['10.244.1.0/24'], setRoutes: failingOnce(calls, new Map()) };
    start(informer);
    start(new NodeRoutes(platform, 'a', network, informer));
    await sleep(20_000);
  });
  expect(calls[1]).toEqual([{ podCidr: '10.244.3.0/24', via: '10.77.0.13' }]);
  expect(seen.contained).toEqual(['node-routes']);
  expect(seen.skipped.map(([object]) => object)).toEqual(['Node b', 'Node d', 'Node e', 'Node f']);
});

it('the policy loop continues after exceptions in computing and in writing its rules', async () => {
  const scripts = [];
  const seen = await simulate(async ({ platform, api, start, sleep }) => {
    const metadata = { name: 'web', namespace: 'default' };
    const policyWith = (ingress) => ({ kind: 'NetworkPolicy', metadata, spec: { podSelector: {}, ingress } });
    api.put('pods', {
      kind: 'Pod',
      metadata,
      spec: { nodeName: 'a', containers: [] },
      status: { podIP: '10.0.0.1' },
    });
    api.put('networkpolicies', policyWith([null]));
    start(
      new PolicyEnforcer(platform, { client: api, nodeName: 'a', commands: { nft: failingOnce(scripts) } }),
    );
    await sleep(1000);
    api.put('networkpolicies', policyWith([{ ports: [{ port: 80 }] }]));
    await sleep(60_000);
  });
  expect(scripts[1]).toContain('ingress/default/web tcp dport 80 accept');
  expect(seen.contained).toEqual(['network-policy', 'nftables']);
});

describe('the policies of a new pod', () => {
  const namespace = 'default';
  const denyAll = {
    kind: 'NetworkPolicy',
    metadata: { name: 'deny', namespace },
    spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] },
  };
  const podOf = (name, status = {}) => ({
    kind: 'Pod',
    metadata: { name, namespace, labels: { name } },
    spec: { nodeName: 'a', containers: [] },
    status,
  });
  const offline = () => Promise.reject(new NetworkError('ETIMEDOUT', 'cut off'));
  /** Returns an enforcer, and what it has written. `list` replaces its reads of a namespace's policies. */
  function enforcerOf({ platform, api }, { list, nft = async () => {}, ...options } = {}) {
    const scripts = [];
    const client = {
      resource: (ref) => api.resource(ref),
      withTimeout: () => (list === undefined ? api : { resource: () => ({ list }) }),
    };
    const commands = { nft: (script) => nft().then(() => scripts.push(script)) };
    const enforcer = new PolicyEnforcer(platform, { client, nodeName: 'a', commands, ...options });
    return { enforcer, written: () => scripts.join('\n') };
  }

  it("hold without its address in the API, and an earlier pod's do not apply to that address", () =>
    simulate(async (world) => {
      const { api, start, sleep } = world;
      const open = { podSelector: { matchLabels: { name: 'old' } }, ingress: [{}] };
      api.put('networkpolicies', denyAll);
      api.put('networkpolicies', { ...denyAll, metadata: { name: 'open', namespace }, spec: open });
      api.put('pods', podOf('old', { podIP: '10.0.0.1' }));
      api.put('pods', podOf('new'));
      const { enforcer, written } = enforcerOf(world, { list: offline });
      start(enforcer);
      await sleep(1000);
      const before = written().length;
      const pod = api.get('pods', 'new', namespace);
      enforcer.track(pod, ['10.0.0.1']);
      expect(await enforcer.enforce(pod, true)).toBeUndefined();
      expect(written().slice(before)).toContain('ingress-of/10.0.0.1 jump ingress/default/deny');
      expect(written().slice(before)).not.toContain('jump ingress/default/open');
      const isStatic = { ...podOf('static'), metadata: { name: 'static', namespace, uid: 'file' } };
      enforcer.track(isStatic, ['10.0.0.2']);
      expect(await enforcer.enforce(isStatic, true)).toBeUndefined();
      expect(written()).toContain('egress-pods { 10.0.0.2');
    }));

  it('stay in the first rules after a restart', () =>
    simulate(async (world) => {
      const { api, start, sleep } = world;
      api.put('networkpolicies', denyAll);
      api.put('pods', podOf('new'));
      const { enforcer, written } = enforcerOf(world);
      const { uid } = api.get('pods', 'new', namespace).metadata;
      start({ run: (signal) => enforcer.run(signal, [{ uid, ip: '10.0.0.1' }]) });
      await sleep(1000);
      expect(written()).toContain('egress-pods { 10.0.0.1');
    }));

  it.each([
    [
      'the watch lacks a policy',
      { list: async () => ({ items: [{ metadata: { name: 'late', namespace, resourceVersion: '9' } }] }) },
      'not received them',
    ],
    [
      'nftables fails',
      { nft: () => Promise.reject(new ProcessError('EOTHER', 'no memory')) },
      'nftables has not accepted',
    ],
  ])('delay its start while %s', (_name, options, problem) =>
    simulate(async (world) => {
      const { api, start } = world;
      api.put('networkpolicies', denyAll);
      api.put('pods', podOf('new'));
      const { enforcer } = enforcerOf(world, options);
      start(enforcer);
      const pod = api.get('pods', 'new', namespace);
      enforcer.track(pod, ['10.0.0.1']);
      expect(await enforcer.enforce(pod, true)).toContain(problem);
    }),
  );

  it.each([false, true])(
    'are taken from the last start while the API is down (there were some: %s)',
    (hadPolicies) =>
      simulate(async (world) => {
        if (hadPolicies) world.api.put('networkpolicies', denyAll);
        const options = { list: offline, stateDirectory: '/network' };
        world.start(enforcerOf(world, options).enforcer);
        await world.sleep(1000);
        const problem = await enforcerOf(world, options).enforcer.enforce(podOf('static'), true);
        expect(problem).toEqual(hadPolicies ? expect.stringContaining('not received them') : undefined);
      }),
  );

  it('are in force before the kubelet starts its first container', async () => {
    const policies = { ips: [], problem: 'not yet' };
    const networkPolicies = {
      track: (_pod, ips) => void (policies.ips = ips),
      enforce: async () => policies.problem,
    };
    await withSimulatedKubelet(
      async ({ apply, until, container }) => {
        apply('web', { does: 'run' });
        const message = await until('the wait', () => container('web')?.state?.waiting?.message);
        expect([message, policies.ips]).toEqual([expect.stringContaining('not yet'), ['127.20.0.2']]);
        policies.problem = undefined;
        await until('the start', () => container('web')?.state?.running);
      },
      { networkPolicies },
    );
  });
});

it('the policy loop reads pods only once a policy exists', async () => {
  await simulate(async ({ platform, api, start, sleep }) => {
    const caches = new Map();
    const inspected = { ...platform, inspect: ({ ref, lister }) => caches.set(ref.resource, lister) };
    const metadata = { name: 'web', namespace: 'default' };
    const status = { podIP: '10.0.0.1' };
    api.put('pods', { kind: 'Pod', metadata, spec: { nodeName: 'a', containers: [] }, status });
    const scripts = [];
    const commands = { nft: async (script) => void scripts.push(script) };
    start(new PolicyEnforcer(inspected, { client: api, nodeName: 'a', commands }));
    await sleep(1000);
    expect(caches.get('pods').list()).toEqual([]);
    api.put('networkpolicies', { kind: 'NetworkPolicy', metadata, spec: { podSelector: {} } });
    await sleep(1000);
    expect(scripts.at(-1)).toContain('10.0.0.1');
  });
});
