import type { RandomStreams } from '../../core/random-streams.ts';
import { manifest, type Application, type ApplicationContext, type ClusterShape } from './application.ts';
import { cronJob, job } from './batch.ts';
import { autoscaler, disruptionBudget, isScalable, service } from './companions.ts';
import { count, type Features } from './features.ts';
import { deletedNamespace, ownerGraph, quota } from './housekeeping.ts';
import { priorities } from './pod-template.ts';
import {
  barePod,
  daemonSet,
  deployment,
  replicaSet,
  replicationController,
  statefulSet,
} from './replicated.ts';

type Generator = (context: ApplicationContext) => Application;

/** The applications with pods: the prefix of their names, their generator, and their weight. */
const kinds: readonly (readonly [string, Generator, number])[] = [
  ['web', deployment, 5],
  ['db', statefulSet, 4],
  ['job', job, 3],
  ['daemon', daemonSet, 2],
  ['set', replicaSet, 1],
  ['rc', replicationController, 1],
  ['cron', cronJob, 1],
  ['pod', barePod, 1],
];
const weightedKinds = kinds.flatMap((kind) => Array.from({ length: kind[2] }, () => kind));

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
  const applications: Application[] = [];
  if (features.has('priorities', 0.3)) applications.push(priorityClasses);
  if (features.has('quota', 0.15)) applications.push(quota(contextOf('limits')));
  for (let i = count(random, 3, 5); i > 0; i--) {
    const [prefix, generate] = random.pick(weightedKinds);
    const name = `${prefix}${i}`;
    const namespace = i === 1 && features.has('namespace', 0.2) ? 'team' : undefined;
    const application = withCompanions(contextOf(name, namespace), generate);
    if (namespace === undefined) neighbours.push(name);
    else applications.push(deletedNamespace(contextOf(namespace), application.objects));
    applications.push(application);
  }
  if (features.has('owner graph', 0.3)) applications.push(ownerGraph(contextOf('owner')));
  return applications;
}

const priorityClasses: Application = {
  objects: Object.entries(priorities).map(([name, value]) =>
    manifest('scheduling.k8s.io/v1 PriorityClass', { name }, { value }),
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
  const isAutoscaled = isScalable(owner) && features.has('autoscalers', 0.15) && random.chance(0.5);
  const parts = [
    application,
    ...(!isBatch && features.has('services', 0.7) && random.chance(0.6) ? [service(context)] : []),
    ...(!isBatch && features.has('budgets', 0.5) && random.chance(0.7)
      ? [disruptionBudget(context, owner)]
      : []),
    ...(isAutoscaled ? [autoscaler(context, owner)] : []),
  ];
  return {
    ...application,
    ...(isAutoscaled && { behaviours: application.behaviours!.map((each) => ({ ...each, cpu: '100m' })) }),
    objects: parts.flatMap(({ objects }) => objects),
    writers: parts.flatMap(({ writers }) => writers),
    operations: Object.fromEntries(parts.flatMap(({ operations }) => Object.entries(operations))),
  };
}
