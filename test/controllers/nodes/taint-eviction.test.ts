import { describe, expect, it, onTestFinished } from 'vitest';

import { parseFailoverSettings } from '../../../src/api/nodes/failover-settings.ts';
import { taintEviction } from '../../../src/controllers/nodes/taint-eviction.ts';
import { findMovablePods } from '../../../src/scheduler/driver/dry-run.ts';
import { defaultPolicy } from '../../../src/scheduler/policies/registry.ts';
import { meta, node, ownedByWeb, pod, replicationController } from '../builders.ts';
import { ControllerHarness } from '../controller-harness.ts';

const key = 'node.kubernetes.io/unreachable';
const unreachable = ['NoSchedule', 'NoExecute'].map((effect) => ({ key, effect }));
const tolerating = (tolerationSeconds) => [
  { key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds },
];
const withClaim = { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'db-data' } }] };
const wholeNode = { containers: [{ name: 'main', image: 'web', resources: { requests: { cpu: '1' } } }] };

/** The pod `db` is on the unreachable node n1, and another pod fills n2. The profile's delay is 2 s. */
function setup(spec = {}, { metadata = {}, searchMillis = 0 } = {}) {
  const harness = new ControllerHarness({
    ...taintEviction,
    start: (context) =>
      taintEviction.start({
        ...context,
        async findMovablePods(name, cluster) {
          await context.platform.clock.sleep(searchMillis);
          return findMovablePods(context.platform, context.client, name, cluster, defaultPolicy);
        },
      }),
  });
  onTestFinished(() => harness.stop());
  const { server, platform } = harness;
  const setNode = (name, taints) =>
    server.put('/api/v1/nodes', {
      ...node(name),
      metadata: { ...node(name).metadata, labels: { host: name } },
      spec: { taints },
      status: { allocatable: { cpu: '1', memory: '1Gi', pods: '10' } },
    });
  setNode('n1', unreachable);
  setNode('n2', []);
  const nodeSelectorTerms = [{ matchExpressions: [{ key: 'host', operator: 'In', values: ['n1'] }] }];
  server.put('/api/v1/persistentvolumes', {
    kind: 'PersistentVolume',
    metadata: { name: 'local' },
    spec: { nodeAffinity: { required: { nodeSelectorTerms } } },
  });
  server.put('/api/v1/persistentvolumeclaims', {
    kind: 'PersistentVolumeClaim',
    metadata: meta('db-data', { annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } }),
    spec: { volumeName: 'local' },
    status: { phase: 'Bound' },
  });
  server.put('/api/v1/pods', pod('other', { node: 'n2', spec: wholeNode }));
  server.put(
    '/api/v1/pods',
    pod('db', { node: 'n1', metadata, spec: { tolerations: tolerating(300), ...spec } }),
  );
  const setDelay = (delay) =>
    server.put('/api/v1/configmaps', {
      kind: 'ConfigMap',
      metadata: meta('drydock-failover', { namespace: 'kube-system' }),
      data: { 'eviction-delay': delay },
    });
  const isEvictedAfter = async (seconds) => {
    await platform.clock.advance(seconds * 1000);
    return server.get('/api/v1/namespaces/default/pods/db').metadata.deletionTimestamp !== undefined;
  };
  const expectEvictionAfter = async (seconds) =>
    expect([await isEvictedAfter(seconds - 1), await isEvictedAfter(2)]).toEqual([false, true]);
  return { server, setNode, setDelay, isEvictedAfter, expectEvictionAfter };
}

describe('the eviction delay', () => {
  it.each([
    ['30s', 30],
    ['10m', 600],
    ['soon', 2],
  ])('%s evicts after %d s', async (delay, seconds) => {
    const { setDelay, expectEvictionAfter } = setup();
    setDelay(delay);
    await expectEvictionAfter(seconds);
  });

  it('can change while a pod waits', async () => {
    const { setDelay, isEvictedAfter, expectEvictionAfter } = setup();
    setDelay('5m');
    expect(await isEvictedAfter(20)).toBe(false);
    setDelay('30s');
    await expectEvictionAfter(10);
  });

  it('does not shorten the toleration after a planned stop, even once the kubelet renews again', async () => {
    const { server, setDelay, isEvictedAfter, expectEvictionAfter } = setup();
    const metadata = meta('n1', {
      namespace: 'kube-node-lease',
      annotations: { 'drydock.dev/planned-stop': 'stop' },
    });
    const renew = (renewTime) =>
      server.put('/apis/coordination.k8s.io/v1/leases', { kind: 'Lease', metadata, spec: { renewTime } });
    setDelay('30s');
    renew('stop');
    expect(await isEvictedAfter(100)).toBe(false);
    renew('later');
    await expectEvictionAfter(200);
  });

  it.each([
    ...['', '30', '-1s', '25h'].map((text) => ({ 'eviction-delay': text })),
    { evictionDelay: '30s' },
  ])('reports %j', (data) =>
    expect(parseFailoverSettings(data)).toEqual({
      isSuspicionOff: false,
      problems: [expect.stringContaining('eviction-delay')],
    }),
  );
});

describe('a pod on a lost node', () => {
  const apart = [{ labelSelector: { matchLabels: { app: 'web' } }, topologyKey: 'host' }];

  it.each([
    ['a local volume', 300, withClaim],
    ['a selector for that node', 300, { nodeSelector: { host: 'n1' } }],
    [
      'anti-affinity',
      300,
      { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: apart } } },
    ],
    ['no room elsewhere', 300, wholeNode],
    ['room after a preemption', 2, { ...wholeNode, priority: 10 }],
    ['an ephemeral volume', 2, { volumes: [{ name: 'data', ephemeral: {} }] }],
    ['a local volume and its own toleration', 20, { ...withClaim, tolerations: tolerating(20) }],
  ])('with %s is evicted after %d s', (_name, seconds, spec) => setup(spec).expectEvictionAfter(seconds));

  it('starts its toleration again if the node returns briefly while no worker can handle it', async () => {
    const { setNode, setDelay, isEvictedAfter } = setup({}, { searchMillis: 5000 });
    setDelay('30s');
    expect(await isEvictedAfter(32)).toBe(false);
    setNode('n1', []);
    expect(await isEvictedAfter(2)).toBe(false);
    setNode('n1', unreachable);
    expect([await isEvictedAfter(29), await isEvictedAfter(15)]).toEqual([false, true]);
  });

  it('waits if its template names the node', async () => {
    const { server, expectEvictionAfter } = setup({}, { metadata: ownedByWeb });
    const spec = { template: { spec: { nodeName: 'n1' } } };
    server.put('/api/v1/replicationcontrollers', replicationController(1, { spec }));
    await expectEvictionAfter(300);
  });

  it('is evicted once another node can run it', async () => {
    const { setNode, isEvictedAfter } = setup(wholeNode);
    expect(await isEvictedAfter(30)).toBe(false);
    setNode('n3', []);
    expect(await isEvictedAfter(11)).toBe(true);
  });

  it('stays if the node returns during the search for another one', async () => {
    const { setNode, isEvictedAfter } = setup({}, { searchMillis: 5000 });
    expect(await isEvictedAfter(4)).toBe(false);
    setNode('n1', []);
    expect(await isEvictedAfter(30)).toBe(false);
  });
});
