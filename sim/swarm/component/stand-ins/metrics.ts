import { listOf, mapOf } from '../../../../src/api/formats/json.ts';
import {
  mustParseQuantity,
  quantityMilliValue,
  type Quantity,
} from '../../../../src/api/formats/quantity.ts';
import { formatTime } from '../../../../src/api/formats/time.ts';
import { parseLabelSelector } from '../../../../src/api/meta/selector.ts';
import { isApiError } from '../../../../src/api/meta/status.ts';
import { isPodReady, readyCondition } from '../../../../src/api/pods/state.ts';
import { amountsOf } from '../../../../src/api/pods/totals.ts';
import type { HorizontalPodAutoscaler, MetricSpec } from '../../../../src/api/types/autoscaling.ts';
import type { Scale } from '../../../../src/api/types/core.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { horizontalPodAutoscalers, podMetrics, pods } from '../../../../src/client/resources.ts';
import { isTerminating, sumOf } from '../../../checks/checkers/workloads/objects.ts';
import { worldStartMillis } from '../../../engine/core/clock.ts';
import type { Instance } from '../instance.ts';
import { variantOf } from '../reconcilers/reconciler.ts';
import type { Run } from '../run.ts';

/** What an autoscaler has read in one period. */
export interface Evaluation {
  readonly instance: Instance;
  readonly term: number;
  readonly autoscaler: HorizontalPodAutoscaler;
  /** By metric, the proposed replicas, or NaN after a failure. */
  readonly proposals: number[];
  atMillis: number;
  scale?: Scale;
  targets?: readonly Pod[];
  /** The recommendation, if the metrics allow one. */
  wanted?: number;
}

/** The second pod uses half as much as the first, and other pods have no metrics. */
const measured = ['p', 'q'];
/** How long the requests of an evaluation can overlap with those of another autoscaler. It covers two timeouts. */
const evaluationMillisMax = 120_000;
const milli = (text: string) => quantityMilliValue(mustParseQuantity(text));

/** Serves the metrics APIs, and computes what each evaluation must recommend. */
export function serveMetrics(run: Run) {
  const { api, calls, world } = run;
  const loads = [2, 3];
  const respond = (metric: number, names: readonly string[]) => () => ({
    metadata: {},
    items: names.map((name, i) => {
      const [value, timestamp] = [`${loads[metric]! / (i + 1)}`, formatTime(api.wallMillis() + 1000)];
      const containers = [{ name: 'main', usage: { cpu: value, memory: value } }];
      return { value, timestamp, window: '0s', containers, metadata: { name }, describedObject: { name } };
    }),
  });
  api.handlers.set('/apis/external.metrics.k8s.io', respond(0, ['total']));
  api.handlers.set(`/apis/custom.metrics.k8s.io/v1beta${1 + (variantOf(run) % 2)}`, respond(1, measured));
  api.handlers.set(podMetrics.group, respond(1, measured));
  const all: Evaluation[] = [];
  const namespaceOf = (key: string) => key.replace(/.*?\/namespaces\//, '').split('/')[0];
  const isIn = (key: string) => (one: ApiObject) => one.metadata.namespace === namespaceOf(key);
  const evaluationsIn = (key: string): Evaluation[] => {
    const own = all.filter((one) => isIn(key)(one.autoscaler));
    const recent = own.filter(({ atMillis }) => atMillis > own.at(-1)!.atMillis - evaluationMillisMax);
    const isShared = new Set(recent.map((one) => keyOf(one.autoscaler))).size > 1;
    return run.exemptions.grant('exempt-several-autoscalers', namespaceOf(key)!, isShared) ? [] : own;
  };
  calls.onSend.add(({ instance, subresource, verb, key }) => {
    if (subresource !== 'scale' || verb !== 'get') return;
    for (const autoscaler of instance.seen.cached(horizontalPodAutoscalers).filter(isIn(key)))
      all.push({
        instance,
        term: instance.seen.informers.length,
        autoscaler,
        proposals: [],
        atMillis: world.now,
      });
  });
  calls.onOutcome.add(({ instance, subresource, verb, key, ref, outcome }) => {
    const last = evaluationsIn(key).findLast((one) => one.instance === instance);
    if (last && subresource === 'scale' && verb === 'get' && outcome?.result) {
      const scale = outcome.result as Scale;
      const selector = parseLabelSelector(scale.status?.selector ?? '');
      const targets = instance.seen
        .cached(pods)
        .filter((pod) => isIn(key)(pod) && selector.ok && selector.value(pod.metadata.labels));
      Object.assign(last, { scale, targets, atMillis: world.now });
    }
    const isFallback = key.includes('v1beta2') && isApiError(outcome?.error, 'NotFound');
    if (!last?.scale || isFallback || !(ref?.group ?? key).includes('metrics.k8s.io')) return;
    const { metrics = [] } = last.autoscaler.spec;
    // An object of an unknown kind fails without a request.
    const sent = metrics.filter(
      ({ object }) =>
        !object ||
        (object.describedObject.apiVersion === 'apps/v1' &&
          /^(Deployment|ReplicaSet|StatefulSet)$/.test(object.describedObject.kind)),
    );
    const value = 1000 * Number(mapOf(listOf(mapOf(outcome?.result)['items'])[0])['value']);
    if (last.proposals.push(propose(last, sent[last.proposals.length]!, value)) < sent.length) return;
    const known = last.proposals.filter(Number.isFinite);
    if (known.length === metrics.length || Math.max(...known) >= last.scale.spec.replicas!)
      last.wanted = Math.max(...known);
  });
  return { loads, evaluationsIn };
}

/** Returns the replicas for a metric whose first series has `value`, as Kubernetes documents it. */
function propose(
  { autoscaler, scale, targets = [], atMillis }: Evaluation,
  metric: MetricSpec,
  value: number,
) {
  const { scaleUp, scaleDown } = autoscaler.spec.behavior ?? {};
  const isTolerated = (ratio: number) =>
    ratio <= 1 + milli(scaleUp?.tolerance ?? '0.1') / 1000 &&
    ratio >= 1 - milli(scaleDown?.tolerance ?? '0.1') / 1000;
  const [current, running] = [scale!.spec.replicas!, scale!.status?.replicas ?? 0];
  const [total, resource] = [metric.external ?? metric.object, metric.resource ?? metric.containerResource];
  const {
    averageValue,
    averageUtilization = NaN,
    value: totalValue,
  } = (total ?? resource ?? metric.pods)!.target;
  const goal = milli(averageValue ?? totalValue ?? '0');
  if (total && averageValue) return isTolerated(value / (goal * running)) ? running : Math.ceil(value / goal);
  if (total && isTolerated(value / goal)) return current;
  if (targets.length === 0 || (metric.containerResource?.container ?? 'main') !== 'main') return NaN;
  if (total)
    return Math.ceil(
      (value / goal) * targets.filter((pod) => pod.status?.phase === 'Running' && isPodReady(pod)).length,
    );
  const requests = new Map(
    targets.map((pod) => [pod.metadata.name, averageValue ? goal : requestOf(pod, metric)]),
  );
  const usage = new Map(
    measured
      .filter((name) => averageValue ?? requests.has(name))
      .map((name) => [name, name === 'p' ? value : value / 2]),
  );
  const groups = new Map(
    targets.map((pod) => [pod.metadata.name, groupOf(pod, resource?.name === 'cpu', atMillis)]),
  );
  for (const [name, group] of groups) if (group !== 'ready') usage.delete(name);
  const ratioOf = (): number => {
    const [used, requested] = [
      sumOf([...usage.values()], Number),
      sumOf([...usage.keys()], (name) => requests.get(name)!),
    ];
    return averageValue
      ? Math.trunc(used / usage.size) / goal
      : Math.trunc((100 * used) / requested) / averageUtilization;
  };
  const first = ratioOf();
  if (![first, ...requests.values()].every(Number.isFinite)) return NaN;
  const assumed = [...groups].filter(
    ([, group]) => group === 'missing' || (group === 'unready' && first > 1),
  );
  for (const [name] of first === 1 ? [] : assumed)
    usage.set(
      name,
      first > 1 ? 0 : Math.trunc((requests.get(name)! * Math.max(100, averageUtilization || 0)) / 100),
    );
  const ratio = ratioOf();
  if (isTolerated(ratio) || first > 1 !== ratio > 1) return current;
  if (assumed.length === 0)
    return Math.ceil(ratio * measured.filter((name) => groups.get(name) === 'ready').length);
  const count = assumed.length + measured.filter((name) => (groups.get(name) ?? 'ready') === 'ready').length;
  return Math[ratio > 1 ? 'max' : 'min'](current, Math.ceil(ratio * count));
}

function groupOf(pod: Pod, isCpu: boolean, atMillis: number): string {
  if (isTerminating(pod) || ['Failed', 'Succeeded'].includes(pod.status?.phase ?? '')) return 'ignored';
  if (pod.status?.phase === 'Pending') return 'unready';
  if (!measured.includes(pod.metadata.name)) return 'missing';
  const [ready, startMillis] = [readyCondition(pod), Date.parse(pod.status?.startTime ?? '')];
  const wasReady = Date.parse(ready?.lastTransitionTime ?? '') >= startMillis + 30_000;
  const isWarm = wasReady && worldStartMillis + atMillis >= startMillis + 300_000;
  return !isCpu || (ready && startMillis && (ready.status !== 'False' || isWarm)) ? 'ready' : 'unready';
}

function requestOf({ spec }: Pod, { resource, containerResource }: MetricSpec): number {
  const { name } = (resource ?? containerResource)!;
  const total = resource && amountsOf(spec, 'requests').get(name);
  const running = [
    ...spec.containers,
    ...(spec.initContainers ?? []).filter((one) => one.restartPolicy === 'Always'),
  ];
  const amounts = running
    .filter((one) => resource ?? one.name === 'main')
    .map((one) => one.resources?.requests?.[name]);
  if (total) return quantityMilliValue(total as Quantity);
  return amounts.length === 0 ? NaN : sumOf(amounts, (text) => (text ? milli(text) : NaN));
}
