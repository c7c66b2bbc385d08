/** Finds what a cluster lacks room for although its pods are placed and no node is lost. */

import { mapOf, textOf } from '../../src/api/formats/json.ts';
import { podTotals } from '../../src/api/pods/totals.ts';
import { sum } from '../../src/base/lists.ts';
import { amountsOf } from '../../src/scheduler/state/amounts.ts';
import { countMoreReplicas, nextReplica } from './addition.ts';
import type { Run } from './arrange.ts';
import type { PlanPod } from './inventory.ts';
import { findOverloads } from './load.ts';
import { isVirtual, nameOf } from './nodes.ts';
import type { Placement } from './placement.ts';
import type { Shortfall } from './plan-types.ts';
import { findStalledRollouts } from './rollouts.ts';

type Outcomes = readonly { readonly shortfalls: readonly Shortfall[] }[];

export function* findShortfalls(run: Run, placement: Placement): Generator<Shortfall> {
  for (const [name, reason] of findStalledRollouts(run, placement))
    yield { kind: 'rollout', name, amount: 1, reason };
  for (const { node, resource, percent } of findOverloads(run.inventory, placement, 100))
    yield {
      kind: 'overload',
      name: `${resource} of ${nameOf(node)}`,
      amount: percent,
      reason: `${percent}% is in use`,
    };
  for (const [name, node] of placement.nodes) {
    const limits = sum(placement.podsOn(node).map(memoryLimitOf));
    const amount = Math.ceil((100 * limits) / Math.max(1, placement.viewOf(node).allocatable.memoryBytes));
    if (amount > 100 && !isVirtual(node))
      yield { kind: 'overcommit', name, amount, reason: `memory limits add up to ${amount}%` };
  }
  yield* findCappedAutoscalers(run, placement);
}

/** Returns the worst of each shortfall that exceeds the present one. */
export function findNewShortfalls(row: Outcomes, present: Outcomes): readonly Shortfall[] {
  const worstOf = (outcomes: Outcomes): ReadonlyMap<string, Shortfall> =>
    new Map(
      outcomes
        .flatMap(({ shortfalls }) => shortfalls)
        .toSorted((a, b) => a.amount - b.amount)
        .map((each) => [`${each.kind} ${each.name}`, each]),
    );
  const known = worstOf(present);
  return [...worstOf(row)].flatMap(([key, each]) =>
    each.amount > (known.get(key)?.amount ?? 0) ? each : [],
  );
}

/** A pod without a limit counts with its request. */
function memoryLimitOf({ object, view }: PlanPod): number {
  const { memoryBytes } = amountsOf(podTotals(mapOf(object.spec), 'limits'));
  return Math.max(memoryBytes, view.shape.requests.memoryBytes);
}

/** Scales one workload at a time. Autoscalers are not decoded, because these fields are the same in every version. */
function* findCappedAutoscalers({ inventory }: Run, placement: Placement): Generator<Shortfall> {
  const replicas = Map.groupBy(inventory.pods, ({ application }) => application.name);
  for (const { object, isDeleted } of inventory.dump.entries) {
    if (object.kind !== 'HorizontalPodAutoscaler' || isDeleted) continue;
    const { name, namespace = 'default' } = object.metadata;
    const spec = mapOf(mapOf(object)['spec']);
    const [target, wanted] = [mapOf(spec['scaleTargetRef']), Number(spec['maxReplicas'])];
    const application = `${textOf(target['kind'])} ${namespace}/${textOf(target['name'])}`;
    const pods = replicas.get(application);
    if (pods === undefined || !Number.isInteger(wanted)) {
      inventory.warn(
        `autoscaler ${namespace}/${name} is not checked: it needs maxReplicas, and a pod of ${application}`,
      );
      continue;
    }
    const placed = pods.filter((pod) => placement.nodeOf(pod) !== undefined).length;
    const more = countMoreReplicas(placement, nextReplica(pods.at(-1)!, inventory.dump), wanted - placed);
    const amount = wanted - placed - more.replicas;
    const reason = `${wanted - amount} of ${wanted} replicas fit`;
    if (amount > 0) yield { kind: 'autoscaler', name: `${namespace}/${name}`, amount, reason };
  }
}
