import { equalJson } from '../../../../src/api/formats/json.ts';
import type { Deployment } from '../../../../src/api/types/apps.ts';
import type { HorizontalPodAutoscaler } from '../../../../src/api/types/autoscaling.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import { horizontalPodAutoscalers } from '../../../../src/client/resources.ts';
import { objectLabel } from '../../../cluster/cluster-state.ts';
import type { Track } from '../../../cluster/object-history.ts';
import { AuthorView } from './author-view.ts';
import { replicasOf, sumOf } from './objects.ts';
import { isFrom, unlessAny, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

const account = 'horizontal-pod-autoscaler';
const defaultUpPolicies = [
  { type: 'Pods', value: 4, periodSeconds: 15 },
  { type: 'Percent', value: 100, periodSeconds: 15 },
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
    const autoscalers = autoscalersOf(object, view);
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
  if (isUp && behavior === undefined)
    return to > Math.max(2 * from, 4)
      ? 'a step without a behavior goes at most to twice the count or to 4'
      : undefined;
  const rules = isUp ? behavior?.scaleUp : behavior?.scaleDown;
  if (rules?.selectPolicy === 'Disabled') return 'scaling in that direction is disabled';
  const { sentAtMillis, decidedAfterMillis, clockErrorMillis, guest } = write.request;
  const steps = earlierSteps(autoscaler, write);
  const mustRemember = ({ request, isKnown }: (typeof steps)[number], seconds = 0): boolean =>
    isKnown && sentAtMillis - request.decidedAfterMillis + clockErrorMillis < 999 * seconds;
  const allowed = (rules?.policies ?? (isUp ? defaultUpPolicies : [])).map(
    ({ type, value, periodSeconds }) => {
      // A policy refers to the count at the start of its period. In case of doubt, a step counts only if it allows more.
      const recent = steps.filter((step) =>
        step.by > 0 === isUp
          ? guest === undefined && mustRemember(step, periodSeconds)
          : decidedAfterMillis - (step.request.outcome?.atMillis ?? Infinity) - clockErrorMillis <
            2000 * periodSeconds,
      );
      const start = from - sumOf(recent, ({ by }) => by);
      // Kubernetes rounds a floating-point product up.
      const step = type === 'Pods' ? value : Math.ceil(Math.abs(start) * (1 + value / 100)) - Math.abs(start);
      return step + (isUp ? start - from : from - start);
    },
  );
  const stepMax = Math[rules?.selectPolicy === 'Min' ? 'min' : 'max'](...allowed);
  if (allowed.length > 0 && Math.abs(to - from) > stepMax) return `its policies allow a step of ${stepMax}`;
  // The count that an autoscaler has scaled up to is a recommendation, which holds for the stabilization window.
  const seconds = rules?.stabilizationWindowSeconds;
  const raises = steps.filter(({ before, by }) => by > 0 && before >= minReplicas && before + by > to);
  if (isUp || !raises.some((step) => mustRemember(step, seconds))) return undefined;
  return `it had scaled up within its stabilization window of ${seconds} s`;
}

/** Returns the controller's steps in the namespace. An autoscaler keeps its history when it gets another target. */
function earlierSteps({ metadata, spec }: HorizontalPodAutoscaler, { object: target, view, state }: Write) {
  const termStartMillis = view.lastList('horizontalpodautoscalers')?.atMillis ?? Infinity;
  const isSame = (one: HorizontalPodAutoscaler) =>
    one.metadata.uid === metadata.uid && equalJson(one.spec, spec);
  const isUnchanged = state.history
    .track<HorizontalPodAutoscaler>(metadata.uid)!
    .every((one) => isSame(one.object));
  return ([...state.history.ofKind(target.kind)] as Track<Deployment>[]).flatMap((track) =>
    track.slice(1).flatMap((version, i) => {
      const { object, request } = version;
      if (object === target || object.metadata.namespace !== metadata.namespace) return [];
      if (request === undefined || !isFrom(request, account)) return [];
      const authors = autoscalersOf(object, new AuthorView(state.history, request));
      const isOwn = isUnchanged && authors.length > 0 && authors.every(isSame);
      const isKnown = isOwn && termStartMillis <= request.decidedAfterMillis && view.wasAcknowledged(version);
      const before = replicasOf(track[i]!.object);
      return { request, isKnown, before, by: replicasOf(object) - before };
    }),
  );
}

function autoscalersOf({ metadata: { namespace, name } }: ApiObject, view: AuthorView) {
  const seen = view.lists(horizontalPodAutoscalers).flat();
  return seen.filter((one) => one.metadata.namespace === namespace && one.spec.scaleTargetRef.name === name);
}
