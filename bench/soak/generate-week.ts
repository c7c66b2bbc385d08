import { networkParts } from '../../sim/engine/fault-target.ts';
import { RandomStreams, type RandomStream } from '../../sim/engine/core/random-streams.ts';
import type { RawScenario } from '../../sim/scenario/raw-scenario.ts';
import type { RawStep } from '../../sim/scenario/read-timeline.ts';

const servers = ['server-1', 'server-2', 'server-3'];
const agents = ['agent-1', 'agent-2'];
const replicas = 4;
/** The approximate duration of an event, including the pause after it. */
const eventSeconds = 30;

/** Generates the steps of one event. The first step runs once all pods are running. */
type EventGenerator = (random: RandomStream, name: string) => readonly [first: RawStep, ...RawStep[]];

const events: Readonly<Record<string, EventGenerator>> = {
  upgrade: () => [
    { upgrade: 'server-1' },
    ...['server-2', 'server-3', ...agents].map((host) => ({ at: '+10s', upgrade: host })),
  ],
  drain: (random) => {
    const node = random.pick(agents);
    return [{ drain: node }, { at: '+12s', uncordon: node }];
  },
  'leader killed': (_random, name) => [
    { kill: 'leader', as: name },
    { at: '+6s', restart: name },
  ],
  'disk full': (random) => {
    const host = random.pick([...servers, ...agents]);
    return [
      { disk: { host, full: true } },
      { at: '+10s', disk: { host, full: false } },
      { at: '+1s', restart: host },
    ];
  },
  // Components check for new certificates every ten seconds.
  certificates: () => [{ renew: 'servers' }, { at: '+12s', upgrade: 'follower[0]' }],
  reboot: (random, name) => [
    { crash: { host: random.pick([...servers, ...agents]), silently: random.chance(0.5) }, as: name },
    { at: `+${4 + random.integer(12)}s`, restart: name },
  ],
  'network flushed': (random) => {
    const host = random.pick(agents);
    return [
      { 'flush-network': { host, what: 'nftables' } },
      ...networkParts.slice(1).map((what) => ({ at: '+3s', 'flush-network': { host, what } })),
    ];
  },
  'agent address': (random, name) => {
    const host = random.pick(agents);
    if (random.chance(0.5)) return [{ 'change-address': host }];
    return [
      { crash: host, as: name },
      { at: '+1s', 'change-address': name },
      { at: '+4s', restart: name },
    ];
  },
  'server address': (random) => [{ 'change-address': random.pick(servers) }],
  'certificates expired': (random) => [{ 'expire-certificates': random.pick(agents) }],
  'leader cut off': () => [{ cut: 'leader' }, { at: '+8s', heal: 'all' }],
};

/**
 * Generates a scenario with a week's worth of operational events on three servers and two nodes. All kinds of
 * event are equally frequent, and the seed determines their order. Each waits until the workload is running
 * again.
 */
export function generateWeek(seed: number, minutes: number): RawScenario {
  const random = new RandomStreams(seed).stream('week');
  const timeline: RawStep[] = [];
  let left: string[] = [];
  for (let count = 1; count <= Math.max(1, (minutes * 60) / eventSeconds); count++) {
    if (left.length === 0) left = Object.keys(events);
    const [kind] = left.splice(random.integer(left.length), 1) as [string];
    const [first, ...others] = events[kind]!(random, `event-${count}`);
    timeline.push(
      { when: { 'pods-running': { count: replicas, labels: { app: 'hello' } } }, within: '3m', ...first },
      ...others,
      // Let the cluster settle, and leave no node cordoned.
      { at: '+15s', uncordon: 'agents' },
    );
  }
  return {
    name: 'week',
    about:
      'Upgrades, drains, crashes, full disks, certificate renewals and expiry, address changes and flushed rules in sequence, while clients write.',
    modes: ['sim', 'real'],
    cluster: { servers: servers.length, agents: agents.length, timing: 'fast-failover' },
    objects: [{ file: 'manifests/hello.yaml' }],
    workload: {
      kv: { clients: 3, keys: 5, watchers: 1, pause: '100ms', client: 'grpc' },
      api: { writers: 2, readers: 1, pause: '500ms' },
    },
    timeline: [{ when: { leader: 'present' }, scale: { rc: 'hello', replicas } }, ...timeline],
    expect: {
      always: [
        'election-safety',
        'no-lost-ack',
        'linearizable',
        'watch-guarantees',
        'hash-kv-equal',
        'no-double-bind',
        'no-overcommit',
        'no-hot-loop',
        'api-consistent',
        'no-lost-update',
      ],
      bounds: { 'write-gap': '30s' },
      finally: [{ converged: true }, { 'pods-running': { count: replicas, labels: { app: 'hello' } } }],
      within: '3m',
    },
    duration: `${minutes}m`,
  };
}
