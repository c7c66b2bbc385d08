/** Converts the pods of a dump to jobs. */

import type { ClusterDump } from '../../../../sim/manifests/dumps/cluster-dump.ts';
import { admitPod } from '../../../../sim/manifests/dumps/pods.ts';
import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { gangLabels, gangOf } from '../../../../src/scheduler/cycle/gang.ts';
import { elasticFactsOf } from '../../../../src/scheduler/jobs/admission/elastic-facts.ts';
import { jobAnnotations } from '../../../../src/scheduler/jobs/annotations.ts';
import type { Elasticity } from '../../../../src/scheduler/jobs/elastic/elasticity.ts';
import { demandKeyOf } from '../../../../src/scheduler/jobs/pod-sets.ts';
import { gpuAnnotations } from '../../../../src/scheduler/state/gpus.ts';
import { PodViews, type PodShape, type PodView } from '../../../../src/scheduler/state/pod-view.ts';
import type { PodUsage } from '../../usage/model.ts';
import { pullsForm, pullsKey } from '../../../../src/scheduler/state/pulls.ts';
import { parseTraffic, trafficAnnotations } from '../../../../src/scheduler/state/traffic.ts';
import type { Reading } from '../format.ts';
import { parseDate } from '../input/dates.ts';
import { RowError } from '../input/row.ts';
import { traceMetadata } from '../objects.ts';
import type { DumpedObject, DumpedObjects, Membership } from './kubectl-workloads.ts';

const views = new PodViews();

interface DumpedPod {
  readonly pod: Pod;
  readonly view: PodView;
  readonly hasFailed: boolean;
  readonly topology: Membership['topology'];
}

export interface DumpedJob {
  readonly origin: string;
  readonly name: string;
  readonly isGroup: boolean;
  readonly tenant: string;
  readonly shape: PodShape;
  readonly pods: DumpedPod[];
  readonly hasEnded: boolean;
  /** Whether the job starts on the nodes that its pods have in the dump. */
  readonly isKept?: true;
  /** Whether it belongs to a service, which decides when it begins and ends. */
  readonly isReplica?: boolean;
  readonly elastic: Elasticity | undefined;
  readonly membership: Membership;
  readonly startMillis: number | undefined;
  readonly createdMillis: number | undefined;
  readonly runMillis: number | undefined;
  readonly estimateMillis: number | undefined;
  readonly changes: readonly string[];
}

export function jobOf(given: Pod, origin: string, dump: ClusterDump, objects: DumpedObjects): DumpedJob {
  const { pod, changes: unresolved } = admitPod(given, dump);
  const { metadata, status } = pod;
  const { annotations = {} } = metadata;
  const view = views.of(pod);
  const { shape } = view;
  const { namespace, labels, schedulerName } = shape;
  const { elastic, problem } = elasticFactsOf(pod, view);
  const membership = objects.membershipOf(pod);
  const groupName =
    annotations[jobAnnotations.name] ?? gangOf(shape)?.key.slice(namespace.length + 1) ?? membership.group;
  const estimateMillis = annotatedMillis(annotations, jobAnnotations.estimate);
  const knownMillis = annotatedMillis(annotations, jobAnnotations.run) ?? recordedRunMillis(pod);
  const changes = [
    ...[problem ?? [], parseTraffic(metadata).problem ?? []].flat(),
    ...membership.unusedConstraints.map((key) => `its placement constraint ${key} is left out`),
    ...(membership.topology && !groupName
      ? ['it is in no gang, so its required topology groups no pods']
      : []),
    ...(pullsKey in annotations && !shape.pulls ? [`${pullsKey} is left out: expected ${pullsForm}`] : []),
    ...unresolved,
    ...(schedulerName === 'default-scheduler' ? [] : [`the policy schedules it instead of ${schedulerName}`]),
    ...('kueue.x-k8s.io/priority-class' in labels ? ['its priority class of Kueue is left out'] : []),
    ...(shape.schedulingGates.length > 0 ? ['its scheduling gates are left out'] : []),
    ...(knownMillis === undefined && estimateMillis !== undefined ? ['its run time is its estimate'] : []),
  ];
  return {
    origin,
    name: groupName ?? String(metadata.name ?? ''),
    isGroup: groupName !== undefined,
    tenant: annotations[jobAnnotations.tenant] ?? membership.queue ?? namespace,
    membership,
    startMillis: timeOf(status?.startTime),
    shape,
    pods: [{ pod, view, hasFailed: status?.phase === 'Failed', topology: membership.topology }],
    hasEnded: isPodTerminal(pod),
    elastic,
    createdMillis: timeOf(objects.submissionOf(pod)),
    runMillis: knownMillis ?? estimateMillis,
    estimateMillis,
    changes,
  };
}

/** A pod of a Job stands for all that run one after another in its place. */
export function withTimesOf({ kind, spec, status }: DumpedObject, job: DumpedJob): DumpedJob {
  if (kind !== 'Job') return job;
  const failure = status?.conditions?.find((each) => each.type === 'Failed' && each.status === 'True');
  const [startMillis, endMillis] = [
    status?.startTime,
    status?.completionTime ?? failure?.lastTransitionTime,
  ].map(timeOf);
  const rounds = Math.ceil((spec.completions ?? 1) / (spec.parallelism ?? 1));
  return {
    ...job,
    startMillis,
    hasEnded: endMillis !== undefined,
    runMillis:
      startMillis !== undefined && endMillis !== undefined
        ? Math.max(0, endMillis - startMillis)
        : job.runMillis && job.runMillis * rounds,
    estimateMillis: job.estimateMillis && job.estimateMillis * rounds,
    changes: rounds > 1 ? [...job.changes, 'its consecutive completions run as one pod'] : job.changes,
  };
}

function annotatedMillis(annotations: Readonly<Record<string, string>>, key: string): number | undefined {
  const text = annotations[key];
  if (text === undefined) return undefined;
  if (text.trim() !== '' && Number(text) >= 0 && Number(text) < Infinity) return Number(text) * 1000;
  throw new RowError(`${key} is ${JSON.stringify(text)}, not a number of seconds`);
}

function timeOf(text: string | null | undefined): number | undefined {
  if (!text) return undefined;
  const date = /^\d{4}-/.test(text) ? parseDate(text, () => 'dmy') : undefined;
  if (date === undefined) throw new RowError(`${JSON.stringify(text)} is not an RFC 3339 time`);
  return date.wallMillis - (date.offsetMillis ?? 0);
}

/** Returns the time for which a finished or deleted pod held its node, or undefined for any other pod. */
function recordedRunMillis({ metadata, status }: Pod): number | undefined {
  if (status?.phase !== 'Succeeded' && status?.phase !== 'Failed') {
    const deleted = timeOf(metadata.deletionTimestamp);
    return deleted && Math.max(0, deleted - (timeOf(status?.startTime) ?? deleted));
  }
  const runs = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])].flatMap(
    ({ state }) => state?.terminated ?? [],
  );
  const start =
    timeOf(status.startTime) ?? Math.min(...runs.flatMap(({ startedAt }) => timeOf(startedAt) ?? []));
  // A pod that the kubelet rejected or evicted may have no container times.
  return Math.max(0, Math.max(...runs.flatMap(({ finishedAt }) => timeOf(finishedAt) ?? [])) - start);
}

/** A job begins with its first pod and lasts as long as its longest. */
export function merged(a: DumpedJob, b: DumpedJob): DumpedJob {
  const changes =
    a.shape.priority === b.shape.priority ? [] : ["its pods' priorities differ, so all get the first"];
  const either = (pick: (x: number, y: number) => number, x?: number, y?: number): number | undefined =>
    x === undefined || y === undefined ? (x ?? y) : pick(x, y);
  a.pods.push(...b.pods);
  return {
    ...a,
    hasEnded: a.hasEnded && b.hasEnded,
    startMillis: either(Math.max, a.startMillis, b.startMillis),
    createdMillis: either(Math.min, a.createdMillis, b.createdMillis),
    runMillis:
      a.runMillis === undefined || b.runMillis === undefined ? undefined : Math.max(a.runMillis, b.runMillis),
    estimateMillis: either(Math.max, a.estimateMillis, b.estimateMillis),
    changes: [...new Set([...a.changes, ...b.changes, ...changes])],
  };
}

/** Returns the pods that the job needs, the largest first. */
function neededPods({ shape: first, pods, membership }: DumpedJob): readonly DumpedPod[] {
  // A failed pod in a gang that has other pods was replaced, unless the gang needs it.
  const healthy = pods.filter(({ hasFailed }) => !hasFailed);
  const count =
    healthy.length === 0
      ? pods.length
      : Math.max(healthy.length, gangOf(first)?.podCountMin ?? membership.podCountMin ?? 1);
  const gpusOf = ({ gpu }: PodShape): number => (gpu === undefined ? 0 : gpu.count * gpu.milli);
  return [...healthy, ...pods.filter(({ hasFailed }) => hasFailed)]
    .slice(0, Math.min(count, membership.podCountMax || Infinity))
    .toSorted(
      ({ view: { shape: a } }, { view: { shape: b } }) =>
        gpusOf(b) - gpusOf(a) ||
        b.requests.milliCpu - a.requests.milliCpu ||
        b.requests.memoryBytes - a.requests.memoryBytes,
    );
}

export function addJob(
  { intake }: Reading,
  job: DumpedJob,
  submitMillis: number,
  usageOf: (pod: Pod) => PodUsage | undefined,
): void {
  const { name, tenant, elastic, runMillis = Infinity, estimateMillis } = job;
  const { ledger } = intake;
  const needed = neededPods(job);
  for (const reason of job.changes) ledger.change(reason);
  if (needed.length < job.pods.length)
    ledger.change(
      job.pods.some(({ hasFailed }) => hasFailed)
        ? 'its failed pods are left out'
        : 'its pods beyond the parallelism of its Job are left out',
    );
  const { podCountMin = needed.length } = job.membership;
  if (podCountMin > needed.length) ledger.change('the dump has fewer of its pods than its group requires');
  if (podCountMin < needed.length)
    ledger.change('all its pods start together, although its group requires fewer');
  for (const { view } of needed) intake.site.requested(view.shape);
  if (job.createdMillis === undefined && !job.isReplica)
    ledger.change('it has no creation time, so it is submitted first');
  if (runMillis === Infinity && !job.isReplica) ledger.change('its run time is unknown, so it runs forever');
  for (const { view } of needed) if (view.shape.traffic) intake.traffic.addStated(view.shape.traffic);
  const confined = needed.filter(({ topology }) => topology !== undefined);
  if (new Set(confined.map(({ view, topology }) => topology + demandKeyOf(view.shape))).size > 1)
    ledger.change(
      'several of its pod sets require a topology, so all of them share the domain of the largest',
    );
  const byDemand = new Map<string, Pod>();
  const templates = needed.map((each) => {
    const topology = each.topology && confined[0]!.topology;
    const key = topology + gangMemberKeyOf(each.view);
    if (!byDemand.has(key)) {
      const template = templateOf({ ...each, topology }, job.shape.priority);
      const { shape, claims } = views.of(template);
      byDemand.set(
        key,
        intake.sharedPod(JSON.stringify([shape, claims]), () => template),
      );
    }
    return byDemand.get(key)!;
  });
  const pods = byDemand.size > 1 ? templates : undefined;
  const boundTo =
    job.isKept && needed.map(({ view }) => ({ nodeName: view.nodeName!, devices: view.devices }));
  // An elastic job may have been resized before the dump.
  const podCount = (pods ?? boundTo)?.length ?? elastic?.podCountRequested ?? needed.length;
  intake.add(
    {
      name,
      tenant,
      submitMillis,
      startMillis: job.startMillis,
      podCount,
      pods,
      boundTo,
      usage: needed.map(({ pod }) => usageOf(pod)),
      elastic,
      runMillis,
      estimateMillis,
    },
    templates[0]!,
    job.origin,
  );
}

/** The pods of a gang share a template unless they differ in their needs, or in labels that they select by. */
function gangMemberKeyOf({ shape, claims }: PodView): string {
  const { affinity, topologySpreadConstraints: spread, labels, hostPorts, disks } = shape;
  const selectsPods = (affinity.podAffinity ?? affinity.podAntiAffinity ?? spread[0]) !== undefined;
  return (
    demandKeyOf(shape) +
    JSON.stringify([claims, hostPorts, disks, spread, selectsPods && labels, shape.traffic])
  );
}

const gangKeys = Object.keys(gangLabels('', 0));

/** Returns the pod without its identity and its node, and without what its job states. */
function templateOf({ pod, view, topology }: DumpedPod, priority: number): Pod {
  const { namespace, labels, gpu, traffic, pulls } = view.shape;
  const { nodeName: _node, schedulingGates: _gates, schedulerName: _scheduler, ...spec } = pod.spec;
  const annotations = {
    ...(gpu !== undefined && gpu.byDevicePlugin !== true && gpuAnnotations(gpu)),
    ...(traffic && trafficAnnotations(traffic)),
    ...(pulls && { [pullsKey]: pod.metadata.annotations![pullsKey]! }),
    ...(topology && { [jobAnnotations.topology]: topology }),
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      ...traceMetadata('job'),
      namespace,
      labels: Object.fromEntries(Object.entries(labels).filter(([key]) => !gangKeys.includes(key))),
      ownerReferences: pod.metadata.ownerReferences ?? [],
      ...(Object.keys(annotations).length > 0 && { annotations }),
    },
    spec: { ...spec, priority },
  };
}
