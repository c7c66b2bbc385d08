import { componentCheckers } from '../../checks/checkers/component-checkers.ts';
import type { CheckerName } from '../../checks/checkers/registry.ts';
import { isLeanLimit } from '../../cluster/limits.ts';
import { RandomStreams, type RandomStream } from '../../engine/core/random-streams.ts';
import { canBeLean } from '../../scenario/lean-control-plane.ts';
import type { RawScenario } from '../../scenario/raw-scenario.ts';
import { topics } from '../../scenario/workloads/api-topics/topics.ts';
import { generateEnvironment } from '../environment.ts';
import { inNamespace, type Fields, type Manifest } from './application.ts';
import { generateApplications } from './applications.ts';
import { hasDisks } from './disk-users.ts';
import { hasServerFaults } from './faults.ts';
import { count, Features, sometimes } from './features.ts';
import { generatePolicy } from './policies.ts';
import { generateNodeGroups, generateShape, nodeOperations } from './nodes.ts';
import { hasProbes, initImage } from './pod-template.ts';
import { brokenTag } from './running.ts';
import { faultsEndMillis, generateTimeline } from './timeline.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

/** Checked in addition to the checkers that every cluster run has. */
const always: readonly CheckerName[] = [
  'election-safety',
  'api-consistent',
  'no-lost-update',
  ...(Object.keys(componentCheckers) as CheckerName[]),
];

/**
 * Generates a seed's cluster scenario: nodes, applications, operations on them, and faults that are aimed at the
 * operations. Pods cost most of the CPU time, so one run has many applications with few pods each.
 */
export function generateClusterScenario(seed: number): RawScenario {
  const streams = new RandomStreams(seed);
  const features = new Features(streams);
  const random = streams.stream('swarm/cluster');
  const shape = generateShape(random, features);
  const applications = [
    ...generateApplications(streams, features, shape),
    nodeOperations(streams.stream('swarm/nodes'), shape),
  ];
  // The kinds that a quota limits, and the accounts of pods, come first, because their rejection would fail the scenario.
  const rankOf = ({ kind }: Manifest): number =>
    Number(!['Pod', 'ConfigMap', 'ServiceAccount'].includes(kind));
  const objects = applications.flatMap((each) => each.objects).toSorted((a, b) => rankOf(a) - rankOf(b));
  const demand = applications.reduce((sum, each) => sum + (each.demand ?? 0), 0);
  const timeline = generateTimeline(streams, features, shape, applications);
  const hasBrokenImage = JSON.stringify(timeline).includes(`:${brokenTag}"`);
  const upgrades = timeline.some((each) => 'upgrade' in each);
  const fail = hasProbes(features) ? { readiness: 'always' } : { pull: 'always' };
  const environment = generateEnvironment(streams);
  const policy = generatePolicy(streams.stream('swarm/policy'), features);
  const scenario = {
    name: `swarm-${seed}`,
    cluster: {
      servers: shape.servers.length,
      ...(shape.joiningServer !== undefined && { spares: 1 }),
      agents: generateNodeGroups(random, features, shape, demand),
      timing: 'fast-failover',
      ...(upgrades && { release: 'older' }),
      ...(shape.servers.length > 1 &&
        features.has('snapshots', 0.3) && { 'snapshot-entries': 200, 'catch-up-entries': 20 }),
      ...(policy !== undefined && { policy }),
      ...(hasDisks(features) && { provider: 'disks' }),
      ...(features.has('audit', 0.15) && { audit: true }),
      // Encryption would keep a single server from being lean.
      ...(shape.servers.length > 1 &&
        !upgrades &&
        features.has('encryption', 0.5) && { 'secrets-encryption': true }),
      ...(shape.servers.length > 1 && features.has('suspicion', 0.5) && { suspicion: true }),
      ...environment,
      // At its production interval, an autoscaler would act only once before the faults end.
      ...(objects.some(({ kind }) => kind === 'HorizontalPodAutoscaler') && {
        limits: { 'controllers.autoscaler-millis': 2000, ...environment.limits },
      }),
    },
    behaviours: [
      ...(hasBrokenImage ? [{ image: `*:${brokenTag}`, fail }] : []),
      ...(JSON.stringify(objects).includes(initImage)
        ? [
            {
              image: initImage,
              stop: '0s..1s',
              ...sometimes(random, 0.4, { exit: { after: '100ms..2s', times: 1 } }),
            },
          ]
        : []),
      ...applications.flatMap(({ behaviours = [] }) => behaviours),
    ],
    objects,
    workload: generateWorkloads(streams.stream('swarm/cluster workloads'), features, objects),
    timeline,
    expect: { always, liveness: '20s' },
    duration: formatMillis(faultsEndMillis),
  };
  const full = scenario as unknown as RawScenario;
  // A lean server can crash too, but it has no log to recover from.
  return hasServerFaults(features) && features.has('store on disk', 0.2) ? full : leanIfPossible(full);
}

function leanIfPossible(full: RawScenario): RawScenario {
  const limits = Object.entries(full.cluster.limits ?? {}).filter(([name]) => isLeanLimit(name));
  const lean: RawScenario = {
    ...full,
    cluster: {
      ...full.cluster,
      'control-plane': 'lean',
      ...(full.cluster.limits && { limits: Object.fromEntries(limits) }),
    },
    expect: { ...full.expect, always: always.filter((name) => name !== 'election-safety') },
  };
  return canBeLean(lean) ? lean : full;
}

function generateWorkloads(random: RandomStream, features: Features, objects: readonly Manifest[]): Fields {
  const services = objects
    .filter(
      ({ kind, spec }) =>
        kind === 'Service' && !['clusterIP', 'externalName'].some((key) => key in (spec as Fields)),
    )
    .map(({ metadata }) => ({ name: metadata.name, ...inNamespace(metadata.namespace), every: '500ms' }));
  return {
    ...(features.has('api clients', 0.75) && {
      api: {
        writers: count(random, 1, 2),
        readers: 1,
        contenders: 2,
        observers: true,
        pause: '400ms',
        topics: Object.keys(topics).filter((name) => features.has(`topic ${name}`, 0.35)),
        ...(features.has('api race', 0.5) && {
          race: { clients: 3, admission: features.has('admission', 0.5) },
        }),
      },
    }),
    ...(features.has('compaction', 0.4) && {
      compact: { every: formatMillis(random.between(300, 3000)), keep: random.integer(50) },
    }),
    ...(services.length > 0 && features.has('service clients', 0.3) && { service: services }),
  };
}
