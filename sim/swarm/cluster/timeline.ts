import { actions } from '../../actions/registry.ts';
import type { RandomStream, RandomStreams } from '../../core/random-streams.ts';
import type { RawStep } from '../../scenario/read-timeline.ts';
import { step } from '../fault.ts';
import { swarmFaults } from '../registry.ts';
import type { Actions, Application, ClusterShape, Fields } from './application.ts';
import { agentFaults, perturbations, serverFaults, type ClusterFault } from './faults.ts';
import { count, type Features } from './features.ts';

/** Operations start in this period. By its start, the first pods are usually running. */
const operationsMillis = { from: 4000, until: 18_000 };
/** All operations and faults end at this time. Later recoveries are moved to it. */
export const faultsEndMillis = 22_000;
/** How long an operation is retried, for example an eviction that a disruption budget rejects. */
const operationTimeout = '6s';

type TimedStep = readonly [atMillis: number, action: Fields];

/** Generates the operations, the faults that are aimed at them, and the steps that end all faults. */
export function generateTimeline(
  streams: RandomStreams,
  features: Features,
  shape: ClusterShape,
  applications: readonly Application[],
): readonly RawStep[] {
  const random = streams.stream('swarm/operations');
  const active = applications.filter(({ operations }) => Object.keys(operations).length > 0);
  const operations = Array.from({ length: count(random, 10, 20) }, () => {
    const { writers, operations: choices } = random.pick(active);
    const atMillis = random.between(operationsMillis.from, operationsMillis.until);
    return { atMillis, writers, generate: random.pick(features.subset('operation', 0.6, choices)) };
  }).toSorted((a, b) => a.atMillis - b.atMillis);
  // The join replaces an operation, so that faults are aimed at it too.
  const join = shape.joiningAgent;
  if (join !== undefined) random.pick(operations).generate = () => [[0, { join }]];
  const faults = chooseFaults(streams.stream('swarm/fault kinds'), features);
  const lastOperations = [...new Map(operations.map((each) => [each.writers, each])).values()];
  const faultRandom = streams.stream('swarm/faults');
  // Faults come first, so that a perturbation is armed before the operation with the same time.
  const timed: TimedStep[] = [
    ...faults.flatMap((fault, i) => {
      // Later operations hide a missed reconcile, so the last ones get more faults.
      const { atMillis, writers } = faultRandom.pick(faultRandom.chance(0.3) ? lastOperations : operations);
      return shifted(atMillis, fault({ random: faultRandom, shape, writers, name: `fault-${i + 1}` }));
    }),
    ...operations.flatMap(({ atMillis, generate }) => shifted(atMillis, generate()).map(inBackground)),
    ...applications.flatMap(({ finalActions = [] }) =>
      finalActions.map((action) => inBackground([faultsEndMillis, action])),
    ),
  ];
  const steps = [
    ...timed.map(([atMillis, action]) => step(atMillis, action)),
    ...generateStoreFaults(streams.stream('swarm/store faults'), features, shape),
    step(faultsEndMillis, { mend: 'all' }),
    step(faultsEndMillis, { heal: 'all' }),
  ];
  return steps.toSorted((a, b) => millisOf(a) - millisOf(b));
}

/** Checkers must allow for more while hosts fail, so about half of the seeds have no such fault. */
function chooseFaults(random: RandomStream, features: Features): readonly ClusterFault[] {
  const some = (
    group: string,
    share: number,
    most: number,
    kinds: Record<string, ClusterFault>,
  ): ClusterFault[] => {
    if (!features.has(group, share)) return [];
    const enabled = features.subset(group, 0.4, kinds);
    return Array.from({ length: count(random, Math.ceil(most / 3), most) }, () => random.pick(enabled));
  };
  return [
    ...some('perturbations', 0.7, 15, perturbations),
    ...some('agent faults', 0.35, 3, agentFaults),
    ...some('server faults', 0.35, 2, serverFaults),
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
