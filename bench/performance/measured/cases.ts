/** The applications in applications/, and five faults of each. They were chosen before the first run. */

export interface MeasuredCase {
  /** The name of the manifests and of the image. */
  readonly name: string;
  /** Debian's packages for the image. */
  readonly packages: readonly string[];
  readonly client: { readonly name: string; readonly path: string };
  /** The first step of each runs when the application has settled, and the second 10 s later. */
  readonly faults: Readonly<Record<string, readonly [fault: object, end?: object]>>;
}

const stopped = (workload: object): readonly [object, object] => [
  { scale: { ...workload, replicas: 0 } },
  { scale: { ...workload, replicas: 1 } },
];

const selecting = (app: string): object => ({ mode: 'all', selector: { labelSelectors: { app } } });

const networkChaos = (from: string, to: string, spec: object): readonly [object] => [
  {
    chaos: {
      apiVersion: 'chaos-mesh.org/v1alpha1',
      kind: 'NetworkChaos',
      metadata: { name: 'experiment' },
      spec: { ...selecting(from), target: selecting(to), duration: '10s', ...spec },
    },
  },
];

export const cases: readonly MeasuredCase[] = [
  {
    name: 'shop',
    packages: ['nginx', 'nodejs', 'node-pg', 'redis-server', 'postgresql'],
    client: { name: 'web', path: '/api' },
    faults: {
      'no database': stopped({ sts: 'db' }),
      'no cache': stopped({ deployment: 'cache' }),
      'one API killed': [{ 'kill-containers': { pods: { app: 'api' }, count: 1 } }],
      'API rollout': [{ rollout: { restart: { deployment: 'api' } } }],
      'slow database': networkChaos('api', 'db', { action: 'delay', delay: { latency: '2s' } }),
    },
  },
  {
    name: 'notes',
    packages: ['php-cli', 'php-sqlite3', 'memcached'],
    client: { name: 'notes', path: '/' },
    faults: {
      'full volume': [{ volume: { pod: 'notes-0', full: true } }, { 'clear-faults': 'all' }],
      'pod deleted': [{ delete: { pod: 'notes-0' } }],
      'no sessions': stopped({ deployment: 'sessions' }),
      'node cut off': [{ cut: { pod: 'notes-0' } }, { heal: 'all' }],
      'latency of 20 ms': [{ network: { host: { pod: 'notes-0' }, latency: '20ms' } }, { heal: 'all' }],
    },
  },
  {
    name: 'counter',
    packages: ['haproxy', 'gunicorn', 'python3-flask', 'python3-redis', 'redis-server'],
    client: { name: 'proxy', path: '/' },
    faults: {
      'all applications killed': [{ 'kill-containers': { pods: { app: 'app' } } }],
      'application rollout': [{ rollout: { restart: { deployment: 'app' } } }],
      "Redis' node drained": [{ drain: { pods: { app: 'store' } } }],
      'Redis partitioned': networkChaos('app', 'store', { action: 'partition' }),
      "Redis' node crashed": [{ crash: { pods: { app: 'store' } }, as: 'lost' }, { restart: 'lost' }],
    },
  },
];
