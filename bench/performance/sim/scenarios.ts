import { storeCheckers, type CheckerName } from '../../../sim/checks/checkers/registry.ts';
import type { RawScenario } from '../../../sim/scenario/raw-scenario.ts';
import type { RawObject } from '../../../sim/manifests/object-catalog.ts';

/** Checkers for the cluster layers above the store. */
const clusterCheckers: readonly CheckerName[] = [
  'no-double-bind',
  'no-overcommit',
  'at-most-one-running',
  'no-hot-loop',
  'no-zombie-writes',
  'caches-forward',
];

/** Returns a ReplicationController whose pods run until they are terminated. */
function workload(name: string, replicas: number): RawObject {
  const controller = {
    apiVersion: 'v1',
    kind: 'ReplicationController',
    metadata: { name, namespace: 'default', labels: { app: name } },
    spec: {
      replicas,
      selector: { app: name },
      template: {
        metadata: { labels: { app: name } },
        spec: {
          containers: [
            {
              name: 'main',
              image: 'host',
              command: ['pause'],
              resources: { requests: { cpu: '10m', memory: '32Mi' } },
            },
          ],
        },
      },
    },
  };
  return controller;
}

/** Five store members with etcd's default timing, under process, network, disk and clock faults. */
export const storeOnly: RawScenario = {
  name: 'bench-store',
  cluster: {
    store: 5,
    tick: '100ms',
    'election-ticks': 10,
    'snapshot-entries': 200,
    'catch-up-entries': 100,
  },
  workload: {
    kv: { clients: 3, keys: 5, pause: '300ms', mix: { get: 4, put: 3, cas: 1, delete: 1, txn: 1, stale: 1 } },
    watch: { watchers: 1 },
    lease: { holders: 1 },
    compact: { every: '5s', keep: 20 },
  },
  timeline: [
    { when: { leader: 'present' }, crash: 'leader', as: 'first' },
    { at: '+8s', restart: 'first' },
    { at: '+5s', partition: { kind: 'halves' } },
    { at: '+6s', heal: 'all' },
    { at: '+3s', network: { host: 'servers', loss: '5%' } },
    { at: '+8s', 'clear-faults': 'all' },
    { at: '+1s', heal: 'all' },
    { at: '+3s', pause: { host: 'leader', for: '4s' }, else: 'skip' },
    { at: '+8s', disk: { host: 'leader', 'slow-sync': '500ms' }, as: 'slow', else: 'skip' },
    { at: '+8s', 'clear-faults': 'all' },
    { at: '+2s', kill: 'follower[0]', as: 'killed' },
    { at: '+3s', restart: 'killed' },
    { at: '+3s', cut: { from: 'server-1', to: 'server-2' } },
    { at: '+6s', heal: 'all' },
    { at: '+2s', clock: { host: 'leader', jump: '+30s' }, else: 'skip' },
    { at: '+4s', crash: 'follower[1]', as: 'second' },
    { at: '+6s', restart: 'second' },
  ],
  expect: { always: storeCheckers, finally: [{ converged: true }], within: '30s' },
  duration: '100s',
};

/**
 * A full cluster under load and faults. `timing` selects the Kubernetes defaults, or the fast profile that
 * the files in scenarios/ use.
 */
export const fullStack = (timing: 'default' | 'fast'): RawScenario => ({
  name: 'bench-full-stack',
  cluster: { servers: 3, agents: 10, timing },
  objects: [workload('work', 20)],
  workload: { kv: { clients: 2, keys: 3, pause: '500ms', watchers: 1 } },
  timeline: [
    { when: { 'pods-running': { count: 20, labels: { app: 'work' } } }, crash: 'leader', as: 'first' },
    { at: '+8s', restart: 'first' },
    { at: '+5s', scale: { rc: 'work', replicas: 30 } },
    { at: '+5s', crash: 'agent-1' },
    { at: '+15s', restart: 'agent-1' },
    { at: '+5s', cut: 'follower[0]' },
    { at: '+8s', heal: 'all' },
    { at: '+2s', scale: { rc: 'work', replicas: 20 } },
  ],
  expect: {
    always: [...storeCheckers, ...clusterCheckers],
    finally: [{ 'pods-running': { count: 20, labels: { app: 'work' } } }],
    within: '60s',
  },
  duration: '60s',
});

/**
 * A large cluster with the Kubernetes default timing, in which each node renews its lease every ten seconds.
 * Once all pods run, the scenario scales one controller and crashes a node. `pods` must be a multiple of 500.
 */
export function largeCluster(agents: number, pods: number): RawScenario {
  const running = { 'pods-running': { count: pods } };
  return {
    name: 'bench-large',
    cluster: { servers: 3, agents, timing: 'default', tick: '100ms' },
    objects: Array.from({ length: pods / 500 }, (_, i) => workload(`work-${i + 1}`, 500)),
    timeline: [
      { when: running, within: '20m', scale: { rc: 'work-1', replicas: 400 } },
      { at: '+20s', crash: 'agent-1', as: 'lost' },
      { at: '+10s', scale: { rc: 'work-1', replicas: 500 } },
      { at: '+20s', restart: 'lost' },
    ],
    expect: { always: [...storeCheckers, ...clusterCheckers], finally: [running], within: '5m' },
    duration: '60s',
  };
}

const web = { app: 'web' };

const webDeployment = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web', namespace: 'default' },
  spec: {
    replicas: 6,
    selector: { matchLabels: web },
    template: {
      metadata: { labels: web },
      spec: { containers: [{ name: 'main', image: 'web:1', ports: [{ containerPort: 8080 }] }] },
    },
  },
};

/**
 * A typical cluster seed of 30 simulated seconds: the cluster starts, a Deployment of six pods rolls out and is
 * restarted, and the Raft leader loses power during that rollout. The default checkers run.
 */
export const clusterRollout: RawScenario = {
  name: 'bench-cluster-rollout',
  cluster: { servers: 3, agents: 3 },
  objects: [webDeployment],
  timeline: [
    { when: { 'pods-running': { count: 6, labels: web } }, rollout: { restart: { deployment: 'web' } } },
    { at: '+1s', crash: 'leader', as: 'lost' },
    { at: '+5s', restart: 'lost' },
  ],
  expect: { finally: [{ 'pods-running': { count: 6, labels: web } }], within: '60s' },
  duration: '30s',
};
