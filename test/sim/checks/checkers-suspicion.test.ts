import { describe, expect, it } from 'vitest';

import { checkers } from '../../../sim/checks/checkers/registry.ts';
import { controllerUser } from '../../../sim/cluster/api-request.ts';
import { ClusterState } from '../../../sim/cluster/cluster-state.ts';
import { ContactSampler } from '../../../sim/cluster/contact-sampler.ts';
import { World } from '../../../sim/engine/world.ts';
import { selectPaths } from '../../../sim/scenario/actions/path-selector.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { timingOf } from '../../../src/cluster/timing.ts';
import { firstViolation } from './checker-facts.ts';
import {
  caughtUp,
  hostname,
  nodeOf,
  objectOf,
  podOf,
  readyStatus,
  sampled,
  stored,
} from './cluster-facts.ts';
import { engine } from '../engine/engine.ts';

const checking =
  (name) =>
  (...facts) =>
    firstViolation(checkers[name](), facts.flat(2));
const allNodes = () => ['a', 'b', 'c'].map((name) => stored(nodeOf(name)));

function suspect(node = nodeOf('a')) {
  const conditions = [{ type: 'drydock.dev/Suspect', status: 'True' }, ...node.status.conditions];
  return { ...node, status: { ...node.status, conditions } };
}

/** From this time on, the agents a, b and c and the servers s, t and u are sound unless `faulty` differs. */
function from(millis, faulty = {}, { routed = [], ...rest } = {}) {
  const mapOf = (...names) => new Map(names.map((name) => [name, faulty[name] ?? 'sound']));
  const hosts = {
    agents: mapOf('a', 'b', 'c'),
    servers: mapOf('s', 't', 'u'),
    leader: 's',
  };
  const contacts = { ...hosts, suspects: true, isSilentNow: () => true, timing: timingOf.default, ...rest };
  const model = { serviceRulesOf: () => ({ find: () => ({ endpoints: routed.map((ip) => ({ ip })) }) }) };
  return [millis, { ...sampled(), model, contacts }];
}

function written(millis, object, user = 'system:apiserver', rest = {}) {
  const times = { sentAtMillis: millis, decidedAfterMillis: millis, clockDriftMillis: 0 };
  return [millis, stored(object, 'MODIFIED', { user, host: 's', ...times, ...rest })];
}

const webPod = (node, podIP) => podOf(`web-${node}`, { nodeName: node }, {}, { ...readyStatus, podIP });
const web = (spec = {}) => [
  stored(
    objectOf('v1', 'Service', 'web', { spec: { selector: { app: 'web' }, ports: [{ port: 80 }], ...spec } }),
  ),
  stored(webPod('a', '10.0.0.1')),
  stored(webPod('b', '10.0.0.2')),
];

/** Publishes the pods on a and b with this readiness. */
function published(...readiness) {
  const endpoints = readiness.map((ready, i) => ({
    addresses: [`10.0.0.${i + 1}`],
    targetRef: { uid: `web-${'ab'[i]}`, name: `web-${'ab'[i]}` },
    conditions: { ready, serving: ready },
  }));
  const labels = {
    'kubernetes.io/service-name': 'web',
    'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io',
  };
  const slice = objectOf(
    'discovery.k8s.io/v1',
    'EndpointSlice',
    'web-1',
    { endpoints, ports: [{ port: 80 }] },
    { labels },
  );
  return written(1000, slice, controllerUser('endpointslice-controller'));
}

describe('suspicion-justified', () => {
  const check = (...facts) => checking('suspicion-justified')(allNodes(), from(0), ...facts);

  it('accepts only a silence of about two seconds', () => {
    expect(check(from(10_000, { a: 'silent' }), written(12_000, suspect()))).toBeUndefined();
    expect(check(from(10_000, { a: 'silent' }), written(10_500, suspect()))).toContain('it was not silent');
  });

  it.each([
    [{ a: 'audible' }, 'it was not silent'],
    [{ a: 'excused' }, 'stopped on purpose'],
    [{ a: 'silent', s: 'cut-off' }, 'itself cut off'],
    [{ a: 'silent', b: 'silent' }, '2 of 3 nodes were silent'],
  ])('rejects a suspicion with %o', (faulty, message) => {
    expect(check(from(10_000, faulty), written(13_000, suspect()))).toContain(message);
  });

  it('does not count a node that has returned since the last sample', () => {
    const most = from(10_000, { a: 'silent', b: 'silent' }, { isSilentNow: (name) => name === 'a' });
    expect(check(most, written(13_000, suspect()))).toBeUndefined();
  });

  it('rejects a suspicion while the setting is off, but not just after it was turned on', () => {
    const withSetting = (suspicion) =>
      check(
        from(10_000, { a: 'silent' }, { suspects: false }),
        stored(
          objectOf(
            'v1',
            'ConfigMap',
            'drydock-failover',
            { data: { suspicion } },
            { namespace: 'kube-system' },
          ),
        ),
        written(13_000, suspect()),
      );
    expect(withSetting('off')).toContain('suspicion is off');
    expect(withSetting('on')).toBeUndefined();
  });

  it('limits flapping', () => {
    const flaps = (everyMillis) =>
      [1, 2, 3, 4, 5].flatMap((i) => [written(i * everyMillis, suspect()), stored(nodeOf('a'))]);
    expect(check(from(1, { a: 'impaired' }), flaps(20_000))).toBeUndefined();
    expect(check(from(1, { a: 'impaired' }), flaps(6000))).toContain('already suspected 4 times');
  });
});

describe('suspicion-harmless', () => {
  const known = [
    allNodes(),
    web(),
    caughtUp('s kube-controller-manager nodes'),
    from(0),
    from(10_000, { a: 'silent' }),
  ];
  const check = (...facts) => checking('suspicion-harmless')(known, ...facts);
  const controller = controllerUser('node-controller');
  const unknown = suspect(nodeOf('a', {}, {}, 'Unknown'));

  it('lets a server change only the suspicion', () => {
    expect(check(written(12_000, suspect()), written(14_000, nodeOf('a')))).toBeUndefined();
    expect(check(written(12_000, unknown))).toContain('changed more than the suspicion');
    expect(check(written(12_000, nodeOf('b')))).toContain('without changing its suspicion');
    expect(check(written(12_000, podOf('web-a', {}, { deletionTimestamp: 'now' })))).toContain(
      'deleted the pod',
    );
  });

  it('keeps the node and its pods Ready during the grace period', () => {
    const unready = podOf('web-a', { nodeName: 'a' });
    expect(check(written(60_000, unknown, controller), written(60_001, unready, controller))).toBeUndefined();
    expect(check(written(32_000, unknown, controller))).toContain('within its grace period');
    expect(check(written(12_000, suspect()), written(13_000, unready, controller))).toContain(
      'although its node was Ready',
    );
  });
});

it('suspicion-keeps-endpoints requires an endpoint and an address to remain', () => {
  const check = checking('suspicion-keeps-endpoints');
  expect(check(web(), published(false, true))).toBeUndefined();
  expect(check(web(), published(false, false))).toContain('without endpoints');
  const status = { conditions: [{ type: 'drydock.dev/SuspectAddresses' }] };
  expect(
    check(written(1, objectOf('v1', 'Service', 'lb', { spec: { type: 'LoadBalancer' }, status }))),
  ).toContain('the last address');
});

const lease = (holderIdentity, leaseTransitions, annotations = {}) =>
  objectOf(
    'coordination.k8s.io/v1',
    'Lease',
    'kube-scheduler',
    { spec: { holderIdentity, leaseTransitions, leaseDurationSeconds: 15 } },
    { namespace: 'kube-system', annotations },
  );

describe('avoidance-rules', () => {
  const [onA, onB] = ['10.244.0.9', '10.244.1.9'];
  const check = (...facts) =>
    checking('avoidance-rules')(
      ['a', 'b'].map((name, i) => stored({ ...nodeOf(name), spec: { podCIDR: `10.244.${i}.0/24` } })),
      { type: 'proxy-changed', node: 'a', change: 'started' },
      linked(0),
      ...facts,
    );
  const linked = (millis, rest) =>
    from(millis, {}, { working: new Set('abc'), podPaths: new Map(), ...rest });
  const cut = (millis, rest) => linked(millis, { podPaths: new Map([['a b', 'blocked']]), ...rest });
  const routes = (ips, avoidedIps) => ({
    type: 'proxy-changed',
    node: 'a',
    change: { removed: [], set: [{ key: 'web', endpoints: ips.map((ip) => ({ ip })), avoidedIps }] },
  });
  const [avoids, off] = [routes([onA], [onB]), { suspects: false }];

  it('accepts an avoidance during a cut', () => {
    expect(check(cut(10_000), avoids, cut(30_000))).toBeUndefined();
  });

  it.each([
    ['which it can reach', [avoids, linked(1000)]],
    ['which it can reach', [cut(1000), avoids, linked(5000), linked(21_000)]],
    ['suspicion is off', [cut(1000, off), avoids, cut(17_000, off)]],
    ['still routes', [routes([onA, onB]), cut(10_000), cut(15_000)]],
    ['b is Ready', [cut(1000), { type: 'connections-reset', node: 'a', podIp: onB }]],
  ])('reports: %s', (message, facts) => {
    expect(JSON.stringify(check(...facts))).toContain(message);
  });
});

describe('suspicion-timely', () => {
  const api = (length) =>
    stored(objectOf('v1', 'Endpoints', 'kubernetes', { subsets: [{ addresses: Array.from({ length }) }] }));
  const check = (faulty, ...facts) =>
    checking('suspicion-timely')(allNodes(), web(), api(3), from(0), from(10_000, faulty), ...facts);

  it('requires a silent node to be avoided after 4 s, unless most are silent', () => {
    const [one, most] = [{ a: 'silent' }, { a: 'silent', b: 'silent' }];
    expect(check(one, from(13_900, one))).toBeUndefined();
    expect(check(one, from(14_000, one))).toContain('a is not suspect');
    expect(check(most, from(14_000, most))).toBeUndefined();
    expect(check(one, stored(suspect()), from(14_000, one, { routed: ['10.0.0.2'] }))).toBeUndefined();
    expect(check(one, stored(suspect()), from(14_000, one, { routed: ['10.0.0.1', '10.0.0.2'] }))).toContain(
      'b still routes',
    );
  });

  it('requires a silent server to lose its endpoint and its Leases', () => {
    const lost = { t: 'silent' };
    expect(check(lost, from(14_000, lost))).toContain('3 endpoints for 2 servers');
    expect(check(lost, api(2), stored(lease('t_1', 0)), from(14_000, lost))).toContain('t still holds');
  });

  it('requires a host to be used again after its return', () => {
    expect(check({ a: 'silent' }, stored(suspect()), from(13_000), from(33_000))).toContain(
      'a is still suspect',
    );
    expect(check({ t: 'silent' }, api(2), from(13_000), from(33_000))).toContain('2 endpoints for 3 servers');
  });
});

describe('the other checkers', () => {
  it('let only the endpoints on a suspect or deleted node be withdrawn', () => {
    const check = (spec, readiness, change = () => stored(suspect())) =>
      checking('endpoints-match')(
        allNodes(),
        from(0),
        change(),
        web(spec),
        caughtUp('s kube-controller-manager nodes'),
        published(...readiness),
      );
    expect(check({}, [false, true])).toBeUndefined();
    expect(check({}, [true, false])).toContain('listed web-b');
    expect(check({ publishNotReadyAddresses: true }, [false, true])).toContain('listed web-a');
    expect(check({}, [true, false], () => stored(nodeOf('b'), 'DELETED'))).toBeUndefined();
  });

  it('let a Lease be taken early only from a fenced holder that was lost', () => {
    const take = (fenced, faulty, rest = {}) =>
      checking('leader-leases')(
        from(0),
        from(10_000, faulty, rest),
        stored(lease('t_1', 0, { 'drydock.dev/fenced-holder': fenced })),
        written(12_000, lease('s_1', 1), 'system:kube-scheduler'),
      );
    expect(take('t_1', { t: 'silent' })).toBeUndefined();
    // The setting was turned on after the last sample.
    expect(take('t_1', { t: 'silent' }, { suspects: false })).toBeUndefined();
    expect(take('u_1', { t: 'silent' })).toContain('took the Lease');
    expect(take('t_1', {})).toContain('took the Lease');
  });

  it('apply the eviction delay, but not to a pod that can run nowhere else', () => {
    const taint = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' };
    const tolerations = [{ ...taint, operator: 'Exists', tolerationSeconds: 300 }];
    const evict = (millis, nodeSelector = {}) => {
      const spec = { nodeName: 'a', tolerations, nodeSelector };
      return checking('justified-deletions')(
        from(0),
        stored(
          objectOf(
            'v1',
            'ConfigMap',
            'drydock-failover',
            { data: { 'eviction-delay': '30s' } },
            { namespace: 'kube-system' },
          ),
        ),
        [nodeOf('a', { taints: [taint] }), nodeOf('b'), podOf('p', spec)].map((one) => stored(one)),
        written(millis, podOf('p', spec, { deletionTimestamp: 'now' }), controllerUser('node-controller'), {
          deletion: {},
        }),
      );
    };
    expect(evict(30_000)).toBeUndefined();
    expect(evict(20_000)).toContain('for 30000 ms');
    expect(evict(30_000, { [hostname]: 'a' })).toContain('for 300000 ms');
  });
});

describe('extra-pods-justified', () => {
  const ownedBy = (kind, uid) => ({ ownerReferences: [{ kind, name: uid, uid, controller: true }] });
  const inSet = ownedBy('ReplicaSet', 'web-1');
  const create = (millis, suspects, maxSurge = 1) => {
    const spec = { replicas: 1, strategy: { rollingUpdate: { maxSurge } } };
    const annotations = { 'drydock.dev/extra-pod-for': 'lost' };
    const times = { sentAtMillis: millis, decidedAfterMillis: millis, clockDriftMillis: 0 };
    const request = {
      user: controllerUser('replicaset-controller'),
      host: 's',
      verb: 'create',
      namespace: 'default',
      ...times,
    };
    return checking('extra-pods-justified')(
      from(0),
      ['a', 'b', 'c'].map((name) => stored(suspects.includes(name) ? suspect(nodeOf(name)) : nodeOf(name))),
      stored(objectOf('apps/v1', 'Deployment', 'web', { spec })),
      stored(objectOf('apps/v1', 'ReplicaSet', 'web-1', { spec }, ownedBy('Deployment', 'web'))),
      stored(podOf('lost', { nodeName: 'a' }, inSet)),
      ['nodes', 'pods'].map((resource) => caughtUp(`s kube-controller-manager ${resource}`)),
      [millis, stored(podOf('extra', {}, { ...inSet, annotations }), 'ADDED', request)],
    );
  };

  it('accepts an extra pod only after 5 s of suspicion of a minority, and within the surge', () => {
    expect(create(5100, 'a')).toBeUndefined();
    expect(create(4000, 'a')).toContain('has not lasted for 5 s');
    expect(create(5100, 'b')).toContain('is not suspect');
    expect(create(5100, 'ab')).toContain('most nodes');
    expect(create(5100, 'a', 0)).toContain('a maxSurge of 0');
  });
});

it('a server and an agent on one machine lose their power and links together', () => {
  const world = new World({ seed: 1, engine });
  const servers = ['s', 't', 'u'].map((name) => world.addHost(name));
  const [agent, [server]] = [world.addHost('a'), servers];
  agent.shareMachine(server);
  for (const host of world.hosts) host.boot();
  const sampler = new ContactSampler(world, { servers, agents: [agent], store: { leader: () => undefined } });
  const after = (change) => {
    change();
    // A host that has just booted is impaired for one sample.
    const [, sample] = [1, 2].map(() => sampler.sample(new ClusterState(), timingOf.default));
    return `${sample.servers.get('s')} ${sample.agents.get('a')}`;
  };
  const { paths } = selectPaths({ host: 'a' }, { world, hosts: () => [agent] });
  expect(paths.map((path) => path.from.name + path.to.name)).toEqual(['st', 'su', 'ts', 'us']);
  expect(after(() => server.crash())).toBe('silent silent');
  expect(after(() => server.restart())).toBe('sound sound');
  expect(after(() => world.partition([agent]))).toBe('silent silent');
  expect(after(() => world.healAll())).toBe('sound sound');
  expect(after(() => server.kill())).toBe('silent sound');
  expect(after(() => agent.stop())).toBe('silent excused');
});

it('a scenario reports where suspicion and the eviction delay cannot apply', () => {
  const parse = (cluster, objects = []) =>
    parseScenario(
      JSON.stringify({ name: 'a', cluster, objects, expect: {}, duration: '1s' }),
      'a.yaml',
      () => '',
    );
  const hosts = { servers: 1, agents: 1 };
  expect(parse({ ...hosts, suspicion: true, provider: 'managed' }).error[0]).toContain(
    "drydock's own components",
  );
  expect(parse({ ...hosts, suspicion: true, 'control-plane': 'lean' }).error[0]).toContain('relies on Raft');
  const settings = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'drydock-failover', namespace: 'kube-system' },
  };
  expect(parse(hosts, [settings]).value.notices.join()).toContain('drydock-failover has no effect');
});
