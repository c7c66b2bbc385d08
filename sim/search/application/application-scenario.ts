import { RandomStreams, type RandomStream } from '../../engine/core/random-streams.ts';
import type { RawCluster, RawScenario } from '../../scenario/raw-scenario.ts';
import type { RawStep } from '../../scenario/read-timeline.ts';
import type { Application, FaultKind, TestSettings } from './application.ts';

/** What one seed does to the application. */
export interface Trial {
  readonly kind: FaultKind;
  /** Seeds alternate between power loss and network partitions, after each pass over the kinds. */
  readonly isPartition: boolean;
}

/** The name of the final expectation. */
export const recoveryName = 'recovery';

/** A container without a behaviour takes this long to listen, because a real one does not start at once. */
export const startDefault = '2s';

/** How long a lost node or zone stays down. It covers detection, eviction and a leader election. */
export const downtimes = {
  fast: { 'node-loss': '12s', 'zone-loss': '20s' },
  default: { 'node-loss': '6.5m', 'zone-loss': '7m' },
} as const;

/** One run fails or drains at most this many nodes or zones, so that its length is bounded. */
const targetsMax = 9;
const servers = 3;

/** Holds when all nodes are ready and every workload has its current pods running, and no others. */
const settled = [
  "nodes.all(n, n.hasCondition('Ready'))",
  '(deployments + replicasets + statefulsets + replicationcontrollers).all(w, w.spec.?paused.orValue(false) || w.status.?observedGeneration.orValue(0) == w.metadata.generation && w.status.?availableReplicas.orValue(0) == w.spec.replicas)',
  'deployments.all(d, d.spec.?paused.orValue(false) || d.status.?updatedReplicas.orValue(0) == d.spec.replicas)',
  'daemonsets.all(d, d.status.?observedGeneration.orValue(0) == d.metadata.generation && d.status.?numberAvailable.orValue(0) == d.status.desiredNumberScheduled)',
  "pods.all(p, p.spec.restartPolicy != 'Always' || p.status.phase == 'Failed' || !has(p.metadata.deletionTimestamp) && p.hasCondition('Ready') && p.isServing())",
].join(' && ');

export function trialOf({ faults }: TestSettings, seed: number): Trial {
  // Seed 1 is the first of a pass.
  const index = (seed + 2 * faults.length - 1) % (2 * faults.length);
  return { kind: faults[index % faults.length]!, isPartition: index >= faults.length };
}

export function trialText({ kind, isPartition }: Trial): string {
  const fails = isPartition ? 'is cut off' : 'loses power';
  return {
    'node-loss': `each node ${fails} in turn`,
    'zone-loss': `each zone ${fails} in turn`,
    drain: 'each node is drained in turn',
    rollout: 'every workload is restarted',
    'control-plane': `the leading server ${fails} during a rollout, and then all servers lose power`,
  }[kind];
}

export function applicationScenario(application: Application, seed: number): RawScenario {
  const { settings, nodeGroups, services } = application;
  const { failover, outageMax, availabilityMin, wait } = settings;
  const trial = trialOf(settings, seed);
  const bounds = {
    'longest-outage': outageMax,
    ...(availabilityMin !== undefined && { availability: availabilityMin }),
  };
  return {
    name: `application-${trial.kind}`,
    about: `The application stays available while ${trialText(trial)}.`,
    cluster: {
      servers: serversFor(trial, zonesOf(application)),
      ...(isLean(application, trial) && { 'control-plane': 'lean' }),
      agents: nodeGroups,
      ...(failover === 'default' && { timing: failover }),
    },
    objects: application.objects,
    behaviours: [...settings.behaviours, { image: '*', start: startDefault }],
    ...(services.length > 0 && { workload: { service: services } }),
    timeline: stepsOf(trial, application, new RandomStreams(seed).stream('application')),
    expect: {
      ...(services.length > 0 && { bounds }),
      finally: [{ name: recoveryName, cel: settled, stays: '2s' }],
      within: wait,
    },
    duration: '1s',
  };
}

/** Reports whether the trial has a lean control plane. The trials in which a server fails have several servers. */
export function isLean(application: Application, trial: Trial): boolean {
  return application.settings.controlPlane === 'lean' && serversFor(trial, zonesOf(application)) === 1;
}

function serversFor({ kind }: Trial, zones: readonly string[]): NonNullable<RawCluster['servers']> {
  if (kind === 'control-plane') return servers;
  // One server is cheaper to simulate. With too few zones, the loss of one could take the servers' quorum.
  if (kind !== 'zone-loss' || zones.length < servers) return 1;
  return zones.slice(0, servers).map((zone) => ({ count: 1, zone }));
}

function stepsOf(
  { kind, isPartition }: Trial,
  application: Application,
  random: RandomStream,
): readonly RawStep[] {
  const { settings, nodeGroups, restartable, drainSecondsMax } = application;
  const nodeCount = nodeGroups.reduce((sum, { count }) => sum + count, 0);
  const nodes = Array.from({ length: nodeCount }, (_, i) => `agent-${i + 1}`);
  const between = (least: number, most: number): string => `+${least + random.integer(most - least)}ms`;
  // The pause lets the proxies catch up, and varies the fault's position between heartbeats.
  const whenSettled = (first: RawStep, ...rest: readonly RawStep[]): readonly RawStep[] => [
    { when: { cel: settled }, within: settings.wait, heal: 'all' },
    { at: between(1000, 2000), ...first },
    ...rest,
  ];
  const fail = (target: unknown, downtime: string, at?: string): readonly [RawStep, RawStep] => [
    { ...(at !== undefined && { at }), [isPartition ? 'cut' : 'crash']: target },
    { at: `+${downtime}`, ...(isPartition ? { heal: 'all' } : { restart: target }) },
  ];
  const [firstRestart = { heal: 'all' }, ...restarts] = restartable.map((workload, i): RawStep => ({
    ...(i > 0 && { at: '+0s' }),
    rollout: { restart: workload },
  }));
  switch (kind) {
    case 'node-loss':
    case 'zone-loss': {
      const targets: readonly unknown[] =
        kind === 'node-loss' ? nodes : zonesOf(application).map((zone) => ({ zone }));
      return sample(targets, random).flatMap((target) =>
        whenSettled(...fail(target, downtimes[settings.failover][kind])),
      );
    }
    case 'drain':
      return sample(nodes, random).flatMap((node) =>
        whenSettled(
          { drain: node, timeout: `${drainSecondsMax}s`, else: 'skip' },
          { at: '+3s', uncordon: node },
        ),
      );
    case 'rollout':
      return whenSettled(firstRestart, ...restarts);
    case 'control-plane': {
      const leader = ['leader', 'controller-leader', 'scheduler-leader'][random.integer(3)];
      const [loss] = fail(leader, '10s', between(200, 3000));
      const [, recovery] = fail('lost', '10s');
      return [
        ...whenSettled(firstRestart, ...restarts, { ...loss, as: 'lost' }, recovery),
        ...whenSettled({ crash: 'servers' }, { at: '+10s', restart: 'servers' }),
        // The stored status is still that from before the fault, so the controllers get time to change it.
        { at: '+10s', heal: 'all' },
      ];
    }
  }
}

export function zonesOf({ nodeGroups }: Pick<Application, 'nodeGroups'>): readonly string[] {
  return [...new Set(nodeGroups.map(({ zone }) => zone))];
}

/** Returns up to `targetsMax` items in random order. */
function sample<T>(items: readonly T[], random: RandomStream): readonly T[] {
  const left = [...items];
  return Array.from(
    { length: Math.min(items.length, targetsMax) },
    () => left.splice(random.integer(left.length), 1)[0]!,
  );
}
