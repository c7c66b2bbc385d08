import { actions } from '../../scenario/action-registry.ts';
import type { RandomStream, RandomStreams } from '../../engine/core/random-streams.ts';
import type { RawStep } from '../../scenario/read-timeline.ts';
import { swarmFaults } from '../registry.ts';
import { pickWeighted, variedPicker } from '../weights.ts';
import { podWriters, type Actions, type Application, type ClusterShape, type Fields } from './application.ts';
import { agentFaults, backendFaults, hasServerFaults, serverFaults } from './faults.ts';
import { count, type Features } from './features.ts';
import {
  closingAbsence,
  closingOutages,
  hideFirstAction,
  isReplacement,
  perturbations,
  slowInformers,
  writeRaces,
  type ClusterFault,
  type FaultContext,
} from './perturbations.ts';
import { step } from '../fault.ts';
import { formatMillis } from '../../scenario/scenario-text.ts';

/** Operations start in this period. By its start, the first pods are usually running. */
const operationsMillis = { from: 3500, until: 19_000 };
const settleMillisDefault = 3500;
/** All operations and faults end at this time. Later recoveries are moved to it. */
export const faultsEndMillis = 22_000;
/** How long an operation is retried, for example an eviction that a disruption budget rejects. */
const operationTimeout = '6s';

type TimedStep = readonly [atMillis: number, action: Fields];

/** An operation with its time. */
interface Planned extends Pick<FaultContext, 'actions' | 'writers' | 'pods'> {
  readonly atMillis: number;
}

/** Generates the operations, the faults that are aimed at them, and the steps that end all faults. */
export function generateTimeline(
  streams: RandomStreams,
  features: Features,
  shape: ClusterShape,
  applications: readonly Application[],
): readonly RawStep[] {
  const random = streams.stream('swarm/operations');
  const joins = [shape.joiningAgent, shape.joiningServer].filter((host) => host !== undefined);
  const operations: readonly Planned[] = [
    ...applications.flatMap((application) => planLifecycle(random, application)),
    ...joins.map((join) => ({
      atMillis: random.between(operationsMillis.from, operationsMillis.until),
      actions: [[0, { join }]] as const,
      writers: podWriters,
      pods: undefined,
    })),
  ];
  // Faults come first, so that a perturbation is armed before the operation with the same time.
  const timed = [
    ...aimFaults(streams.stream('swarm/faults'), features, shape, operations),
    ...operations.flatMap((each) => shifted(each.atMillis, each.actions)),
    ...applications.flatMap(({ initialActions = [], finalActions = [] }) => [
      ...initialActions.map((action): TimedStep => [0, action]),
      ...finalActions.map((action): TimedStep => [faultsEndMillis, action]),
    ]),
  ].map(inBackground);
  const steps = [
    ...timed.map(([atMillis, action]) => step(atMillis, action)),
    ...generateStoreFaults(streams.stream('swarm/store faults'), features, shape),
    step(faultsEndMillis, { 'clear-faults': 'all' }),
    step(faultsEndMillis, { heal: 'all' }),
  ];
  return steps.map(withTimelyEnd).toSorted((a, b) => millisOf(a) - millisOf(b));
}

/**
 * Plans an application's operations one after another. Most start after the previous one has settled, so that a
 * rollout gets to its end. Some lifecycles end early, because a later operation would hide a missed reconcile.
 */
function planLifecycle(random: RandomStream, application: Application): readonly Planned[] {
  const { operations, firstOperation, pods, settleMillis = settleMillisDefault } = application;
  if (Object.keys(operations).length === 0) return [];
  const pick = variedPicker(random, Object.values(operations));
  const planned: Planned[] = [];
  let atMillis = operationsMillis.from + random.between(0, settleMillis);
  while (atMillis < operationsMillis.until) {
    const { generate, writers = application.writers } = (planned.length === 0 && firstOperation) || pick();
    const generated = generate();
    planned.push({ atMillis, actions: generated, writers, pods });
    if (random.chance(0.2)) break;
    const lastMillis = Math.max(0, ...generated.map(([millis]) => millis));
    atMillis +=
      lastMillis +
      settleMillis * (random.chance(0.25) ? random.between(0.05, 0.5) : random.between(0.5, 1.5));
  }
  return planned;
}

/** Checkers must allow for more while requests and hosts fail, so each group of faults is absent from some seeds. */
function aimFaults(
  random: RandomStream,
  features: Features,
  shape: ClusterShape,
  operations: readonly Planned[],
): readonly TimedStep[] {
  let faults = 0;
  const aim = ({ atMillis, ...target }: Planned, generate: ClusterFault['generate']): readonly TimedStep[] =>
    shifted(atMillis, generate({ ...target, random, shape, name: `fault-${++faults}` }));
  // A later operation would replace the pods that a fault has left in a wrong state.
  const last = [...new Map(operations.filter(({ pods }) => pods).map((each) => [each.pods, each])).values()];
  // Faults of agents, backends and servers then hit the same operations, instead of being spread over the run.
  const shared = features.has('overlapping faults', 0.25)
    ? [random.pick(last), random.pick(operations)]
    : undefined;
  const hostFaults = (
    kinds: Readonly<Record<string, ClusterFault>>,
    most: number,
    lastShare: number,
  ): readonly TimedStep[] => {
    const pick = variedPicker(random, Object.values(kinds));
    return Array.from({ length: count(random, 1, most) }, () =>
      aim(random.pick(shared ?? (random.chance(lastShare) ? last : operations)), pick().generate),
    ).flat();
  };
  const writers = operations.flatMap((each) => each.writers);
  const perturbedShare = random.pick([0, 0.2, 0.4, 0.4, 0.6, 0.8]);
  return [
    ...operations.flatMap((each) => [
      ...(random.chance(perturbedShare)
        ? aim(each, pickWeighted(random, Object.values(perturbations)).generate)
        : []),
      ...(random.chance(perturbedShare * (isReplacement(each.actions) ? 1.2 : 0.5))
        ? aim(each, hideFirstAction)
        : []),
    ]),
    ...(features.has('slow informers', 0.6)
      ? shifted(
          operationsMillis.from,
          slowInformers(random, writers, faultsEndMillis - operationsMillis.from),
        )
      : []),
    ...(features.has('closing outages', 0.6) ? closingOutages(random, writers, faultsEndMillis) : []),
    ...(features.has('agent faults', 0.8) ? hostFaults(agentFaults, 5, 0.7) : []),
    ...(features.has('backend faults', 0.75) ? hostFaults(backendFaults, 6, 0.6) : []),
    ...(hasServerFaults(features) ? hostFaults(serverFaults, 2, 0.3) : []),
    ...(features.has('write races', 0.65) ? writeRaces(random, 1000, faultsEndMillis - 1000) : []),
    ...(features.has('closing absence', 0.25) ? closingAbsence(random, shape, faultsEndMillis) : []),
  ];
}

/** Adds a few faults of the store swarm. The liveness check restarts the servers that they leave down. */
function generateStoreFaults(
  random: RandomStream,
  features: Features,
  { servers }: ClusterShape,
): readonly RawStep[] {
  if (servers.length === 1 || !features.has('store faults', 0.25)) return [];
  const kinds = swarmFaults.filter(({ destroysData }) => destroysData !== true);
  return Array.from({ length: count(random, 1, 3) }, () => {
    const atMillis = random.between(operationsMillis.from, operationsMillis.until);
    return random.pick(kinds).generate({ random, servers, atMillis });
  })
    .flat()
    .filter((each) => millisOf(each) < faultsEndMillis);
}

/** Shortens a pause that would outlast the other faults, because no step can end it. */
function withTimelyEnd(each: RawStep): RawStep {
  const pause = each['pause'] as { readonly for: string } | undefined;
  const leftMillis = Math.max(1, faultsEndMillis - 1 - millisOf(each));
  if (pause === undefined || Number.parseFloat(pause.for) <= leftMillis) return each;
  return { ...each, pause: { ...pause, for: formatMillis(leftMillis) } };
}

function shifted(atMillis: number, relative: Actions): readonly TimedStep[] {
  return relative.map(([afterMillis, action]) => [Math.min(faultsEndMillis, atMillis + afterMillis), action]);
}

/** Lets the timeline continue during an operation, so that an unavailable API delays no recovery. */
function inBackground([atMillis, action]: TimedStep): TimedStep {
  const usesApi = actions.some(({ name, isOperation }) => isOperation === true && name in action);
  return [atMillis, { ...action, ...(usesApi && { wait: false, timeout: operationTimeout }) }];
}

function millisOf({ at }: RawStep): number {
  return Number.parseFloat(at!);
}
