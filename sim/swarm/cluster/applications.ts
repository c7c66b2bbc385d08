import type { RandomStreams } from '../../engine/core/random-streams.ts';
import { variedPicker } from '../weights.ts';
import { manifest, type Application, type ApplicationContext, type ClusterShape } from './application.ts';
import { cronJob, job } from './batch.ts';
import { autoscaler, disruptionBudget, generateLoad, isScalable, service } from './companions.ts';
import { configuration } from './configuration.ts';
import { preemptors, volumeUsers } from './contenders.ts';
import { diskUsers, hasDisks } from './disk-users.ts';
import { count, type Features } from './features.ts';
import { gang, hasQueuePolicy } from './gangs.ts';
import { deletedNamespace, ownerGraph, quota } from './housekeeping.ts';
import { sharedOwner, withLifecycle } from './objects.ts';
import { hasFullNodes, hasPriorities, priorities } from './pod-template.ts';
import { barePod, daemonSet, deployment, replicaSet, replicationController } from './replicated.ts';
import { statefulSet } from './stateful-set.ts';

type Generator = (context: ApplicationContext) => Application;

/** The applications with pods. Those with more features have a higher weight. */
const kinds: readonly { readonly prefix: string; readonly generate: Generator; readonly weight: number }[] = [
  { prefix: 'web', generate: deployment, weight: 9 },
  { prefix: 'db', generate: statefulSet, weight: 8 },
  { prefix: 'job', generate: job, weight: 7 },
  { prefix: 'daemon', generate: daemonSet, weight: 3 },
  { prefix: 'set', generate: replicaSet, weight: 1.5 },
  { prefix: 'rc', generate: replicationController, weight: 1 },
  { prefix: 'cron', generate: cronJob, weight: 3.5 },
  { prefix: 'pod', generate: barePod, weight: 3 },
];

/** Generates a seed's applications, in the order in which their objects must be created. */
export function generateApplications(
  streams: RandomStreams,
  features: Features,
  shape: ClusterShape,
): readonly Application[] {
  const random = streams.stream('swarm/applications');
  const neighbours: string[] = [];
  const contextOf = (name: string, namespace?: string): ApplicationContext => ({
    random: streams.stream(`swarm/application/${name}`),
    features,
    shape,
    name,
    namespace,
    neighbours: namespace === undefined ? [...neighbours] : [],
  });
  const applications: Application[] = [
    { objects: [manifest('v1 Namespace', sharedOwner)], operations: {}, writers: [] },
  ];
  const add = (generate: Generator, name: string): void =>
    void applications.push(withLifecycle(contextOf(name), generate(contextOf(name))));
  if (hasPriorities(features)) applications.push(priorityClasses);
  add(configuration, 'config');
  if (features.has('quota', 0.25)) add(quota, 'limits');
  const pickKind = variedPicker(random, kinds);
  const hasGangs = hasQueuePolicy(features) || features.has('gangs', hasFullNodes(features) ? 0.25 : 0.05);
  const hasLocalVolumes = features.has('local volumes', 0.3);
  // These replace other applications, so that all seeds have about the same number of pods.
  const replaced = 2 * Number(hasGangs) + Number(hasLocalVolumes);
  for (let i = Math.max(2, count(random, 4, 6) - replaced); i > 0; i--) {
    const { prefix, generate } = pickKind();
    const name = `${prefix}${i}`;
    const namespace = i === 1 && features.has('namespace', 0.2) ? 'team' : undefined;
    const application = withCompanions(contextOf(name, namespace), generate);
    if (namespace === undefined) neighbours.push(name);
    else applications.push(deletedNamespace(contextOf(namespace), application.objects));
    applications.push(application);
  }
  if (hasGangs) for (const name of ['gang1', 'gang2']) add(gang, name);
  if (hasFullNodes(features) && hasPriorities(features)) add(preemptors, 'urgent');
  if (hasLocalVolumes) add(volumeUsers, 'local');
  if (hasDisks(features)) add(diskUsers, 'disk');
  // Applications without pods cost little CPU time.
  if (features.has('owner graph', 0.8)) add(ownerGraph, 'owner');
  if (features.has('namespace without pods', 0.6)) {
    const contents = [manifest('v1 ConfigMap', { name: 'settings', namespace: 'scratch' })];
    const namespace = deletedNamespace(contextOf('scratch'), contents);
    applications.push({ ...namespace, objects: [...namespace.objects, ...contents], settleMillis: 1500 });
  }
  return applications;
}

const priorityClasses: Application = {
  objects: Object.entries(priorities).map(([name, fields]) =>
    manifest('scheduling.k8s.io/v1 PriorityClass', { name }, fields),
  ),
  operations: {},
  writers: [],
};

/** Merges the companions into the application, so that its operations also aim faults at their controllers. */
function withCompanions(context: ApplicationContext, generate: Generator): Application {
  const { random, features } = context;
  const application = generate(context);
  const owner = application.objects[0]!;
  const isBatch = owner.apiVersion.startsWith('batch/');
  const isAutoscaled = isScalable(owner) && features.has('autoscalers', 0.25) && random.chance(0.5);
  const parts = [
    application,
    ...(!isBatch && features.has('services', 0.85) && random.chance(0.6) ? [service(context)] : []),
    ...(!isBatch && features.has('budgets', 0.85) && random.chance(isScalable(owner) ? 0.5 : 0.15)
      ? [disruptionBudget(context)]
      : []),
    ...(isAutoscaled ? [autoscaler(context, owner)] : []),
  ];
  return withLifecycle(context, {
    ...application,
    ...(isAutoscaled && {
      behaviours: application.behaviours!.map((each) => ({ ...each, cpu: generateLoad(random) })),
    }),
    objects: parts.flatMap(({ objects }) => objects),
    writers: parts.flatMap(({ writers }) => writers),
    operations: Object.fromEntries(parts.flatMap(({ operations }) => Object.entries(operations))),
  });
}
