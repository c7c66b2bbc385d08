import type { Deployment } from '../../../../src/api/types/apps.ts';
import type { HorizontalPodAutoscaler } from '../../../../src/api/types/autoscaling.ts';
import { horizontalPodAutoscalers } from '../../../../src/client/resources.ts';
import { objectLabel } from '../../../cluster/cluster-state.ts';
import type { Track } from '../../../cluster/object-history.ts';
import { isFrom, unlessAny, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

const account = 'horizontal-pod-autoscaler';
const defaultUpPolicies = [
  { type: 'Pods', value: 4 },
  { type: 'Percent', value: 100 },
];

/** Checks that an autoscaler keeps to its bounds, its scaling policies and its stabilization window. */
export class AutoscalerRules extends WorkloadChecker {
  readonly name = 'autoscaler-rules';

  protected check(write: Write): Problem {
    const { object, previous, request, view } = write as Write<Deployment>;
    if (request.subresource !== 'scale' || !isFrom(request, account)) return undefined;
    const [from, to] = [previous?.spec.replicas, object.spec.replicas];
    if (from === undefined || to === undefined || from === to) return undefined;
    this.exercised = true;
    const autoscalers = view
      .tracks(horizontalPodAutoscalers)
      .flatMap((track) => view.versionsOf(horizontalPodAutoscalers, track))
      .filter((one) => one !== undefined)
      .filter(
        ({ metadata, spec }) =>
          metadata.namespace === object.metadata.namespace &&
          spec.scaleTargetRef.name === object.metadata.name,
      );
    const problem = unlessAny(
      autoscalers,
      (one) => checkStep(one, from, to, write),
      'no autoscaler targets it',
    );
    return problem && `scaled ${objectLabel(object)} from ${from} to ${to}, but ${problem}`;
  }
}

function checkStep(autoscaler: HorizontalPodAutoscaler, from: number, to: number, write: Write): Problem {
  const { minReplicas = 1, maxReplicas, behavior } = autoscaler.spec;
  if (from === 0 && minReplicas > 0) return 'a target without replicas is not autoscaled';
  if (to < minReplicas || to > maxReplicas) return `its bounds are ${minReplicas} and ${maxReplicas}`;
  if (from < minReplicas || from > maxReplicas) return undefined;
  const isUp = to > from;
  const rules = isUp ? behavior?.scaleUp : behavior?.scaleDown;
  if (rules?.selectPolicy === 'Disabled') return 'scaling in that direction is disabled';
  // A policy refers to the count at the start of its period, so earlier steps in the other direction extend it.
  const start = stepsOfTarget(write)
    .filter((step) => step > 0 !== isUp)
    .reduce((count, step) => count - step, from);
  const allowed = (rules?.policies ?? (isUp ? defaultUpPolicies : [])).map(({ type, value }) =>
    type === 'Pods' ? value : Math.ceil((Math.abs(start) * value) / 100),
  );
  const stepMax = Math[rules?.selectPolicy === 'Min' ? 'min' : 'max'](...allowed);
  if (allowed.length > 0 && (isUp ? to - start : start - to) > stepMax)
    return `its policies allow a step of ${stepMax}`;
  return isUp ? undefined : checkWindow(autoscaler, from, write);
}

/** Returns the changes of the replica count. An autoscaler keeps its history when its target is recreated. */
function stepsOfTarget({ object: target, state }: Write): readonly number[] {
  return ([...state.history.ofKind(target.kind)] as Track<Deployment>[])
    .filter((track) => objectLabel(track[0]!.object) === objectLabel(target))
    .flatMap((track) =>
      track.slice(1).map(({ object }, i) => object.spec.replicas! - track[i]!.object.spec.replicas!),
    );
}

/** The count that an autoscaler has scaled up to is a recommendation, which holds for the stabilization window. */
function checkWindow(
  { metadata, spec }: HorizontalPodAutoscaler,
  from: number,
  { object, request, view, state }: Write,
): Problem {
  const windowSeconds = spec.behavior?.scaleDown?.stabilizationWindowSeconds ?? 0;
  const track = state.history.track<Deployment>(object.metadata.uid)!.slice(0, -1);
  const index = track.findLastIndex((version) => version.object.spec.replicas !== from);
  const [before, raised] = [track[index]?.object.spec.replicas ?? 0, track[index + 1]!];
  if (before < (spec.minReplicas ?? 1) || before > from || !view.wasAcknowledged(raised)) return undefined;
  const { decidedAfterMillis } = raised.request!;
  const changed = state.history.track<HorizontalPodAutoscaler>(metadata.uid)!;
  const isSameTerm = (view.lastList('horizontalpodautoscalers')?.atMillis ?? Infinity) < decidedAfterMillis;
  const isSameSpec =
    changed[0]!.atMillis < decidedAfterMillis &&
    changed.every((one) => JSON.stringify(one.object.spec) === JSON.stringify(spec));
  if (!isSameTerm || !isSameSpec) return undefined;
  return request.sentAtMillis - decidedAfterMillis + request.clockErrorMillis < 999 * windowSeconds
    ? `it had scaled up within its stabilization window of ${windowSeconds} s`
    : undefined;
}
