/**
 * Finds the services among the workloads of a dump, and makes the trace's jobs their first replicas.
 *
 * Invariants:
 * - A workload without a demand over time and without the annotation for rollouts stays a set of plain jobs.
 * - All services of a trace end at one time.
 */

import type { Demand } from '../../../sim/cluster/load/demand.ts';
import type { ClusterDump } from '../../../sim/manifests/dumps/cluster-dump.ts';
import type { Deployment } from '../../../src/api/types/apps.ts';
import type { HorizontalPodAutoscaler } from '../../../src/api/types/autoscaling.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { UserError } from '../../../src/base/user-error.ts';
import type { ObjectInput } from '../../../src/scheduler/core.ts';
import { parseDuration } from '../traces/input/durations.ts';
import { RowError } from '../traces/input/row.ts';
import type { Options } from '../traces/options.ts';
import type { DraftJob } from '../traces/selection.ts';
import { parseAmount, parseUseInterval, valuesIn } from '../usage/inputs.ts';
import { cpuTargetsOf } from './autoscaler.ts';
import { serviceAnnotations, type Service } from './service.ts';

export const serviceOptions = ['duration', 'use-interval'];

const hashLabel = 'pod-template-hash';
/** An assumption. It is above 0, so that a rollout or a move takes time. */
const readyMillisDefault = 5000;
/**
 * Without `duration`, services run this long after their last rollout has begun. It is a Deployment's default
 * progress deadline.
 */
const lastRolloutMillis = 600_000;
/**
 * For services from which no length follows. It spans many syncs and stabilization windows of an autoscaler.
 */
const durationMillisDefault = 3_600_000;
/** A longer run would take hours. */
const durationMillisMax = 366 * 86_400_000;

/** A service before its replicas are known. */
export interface StatedService extends Pick<
  Service,
  'name' | 'namespace' | 'strategy' | 'autoscaler' | 'readyMillis' | 'requestCpuMillis'
> {
  /** As `ownerKeyOf` returns it for its pods. */
  readonly key: string;
  readonly workload: Deployment;
  /** The CPUs of all replicas in each interval. With `isPerReplica`, those of each of the first replicas. */
  readonly cpus: readonly number[];
  readonly isPerReplica: boolean;
  readonly rolloutsMillis: readonly number[];
}

/** @throws UserError */
export function parseServiceDuration(options: Options): number | undefined {
  if (!options.has('duration')) return undefined;
  const millis = millisOf(options.text('duration')!);
  if (millis >= 1000 && millis <= durationMillisMax) return millis;
  throw options.invalid('duration', 'a duration from 1s to 366d, such as 6h');
}

function millisOf(text: string): number {
  return /^[\d.]+$/.test(text) ? 1000 * Number(text) : parseDuration(text, () => 's');
}

/** @throws UserError if an annotation is invalid */
export function findServices(dump: ClusterDump, warn: (line: string) => void): readonly StatedService[] {
  const autoscalers = new Map<string, HorizontalPodAutoscaler>();
  for (const { object, isDeleted } of dump.entries) {
    const { kind, name } = (object as Partial<HorizontalPodAutoscaler>).spec?.scaleTargetRef ?? {};
    if (object.kind === 'HorizontalPodAutoscaler' && !isDeleted)
      autoscalers.set(
        `${kind}/${object.metadata.namespace ?? 'default'}/${name}`,
        object as HorizontalPodAutoscaler,
      );
  }
  return ['Deployment', 'StatefulSet'].flatMap((kind) =>
    dump.list<Deployment>(kind).flatMap((workload) => {
      const { name, namespace = 'default' } = workload.metadata;
      try {
        return readService(workload, autoscalers.get(`${kind}/${namespace}/${name}`), warn) ?? [];
      } catch (error) {
        if (!(error instanceof RowError)) throw error;
        throw new UserError(`cannot use the service ${name}: ${error.message}`, { exitCode: 2 });
      }
    }),
  );
}

function readService(
  workload: Deployment,
  autoscaler: HorizontalPodAutoscaler | undefined,
  warn: (line: string) => void,
): StatedService | undefined {
  const { kind, metadata, spec } = workload;
  const { name, namespace = 'default' } = metadata;
  const stated = { ...spec.template.metadata?.annotations, ...metadata.annotations };
  const used = autoscaler === undefined ? [] : valuesIn(stated['drydock.dev/cpu-use']);
  const own = valuesIn(stated[serviceAnnotations.demand]);
  const values = own.length > 0 || used.length < 2 ? own : used;
  if (autoscaler !== undefined && values.length === 0)
    warn(`the autoscaler of ${name} has nothing to follow: add the annotation ${serviceAnnotations.demand}`);
  if (values.length === 0 && !(serviceAnnotations.rollouts in stated)) return undefined;
  if ('volumeClaimTemplates' in spec)
    throw new RowError('a replay cannot create the claims of new replicas; remove its annotations');
  const durationOf = (key: string, text: string): number => {
    if (millisOf(text) >= 0) return millisOf(text);
    throw new RowError(`${key} has ${JSON.stringify(text)}, not a duration such as 10m`);
  };
  if (autoscaler !== undefined) {
    const { minReplicas = 1, maxReplicas, metrics = [] } = autoscaler.spec;
    if (!(
      Number.isInteger(minReplicas) &&
      Number.isInteger(maxReplicas) &&
      minReplicas >= 1 &&
      maxReplicas >= minReplicas
    ))
      throw new RowError('its autoscaler needs 1 <= minReplicas <= maxReplicas');
    if (cpuTargetsOf(autoscaler).length < metrics.length)
      warn(`the autoscaler of ${name} follows only CPU, so its other metrics are left out`);
  }
  const ready = stated[serviceAnnotations.ready];
  const requestCpu = stated[serviceAnnotations.requestCpu];
  const requestCpuMillis =
    requestCpu === undefined ? undefined : durationOf(serviceAnnotations.requestCpu, requestCpu);
  if (requestCpuMillis === 0 || (requestCpuMillis !== undefined && values.length === 0))
    throw new RowError('request-cpu needs a time above 0, and a demand');
  return {
    requestCpuMillis,
    name,
    namespace,
    key: `${kind}/${namespace}/${name}`,
    workload,
    strategy:
      kind === 'Deployment'
        ? spec.strategy
        : { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } },
    autoscaler: values.length === 0 ? undefined : autoscaler,
    cpus: values.map((text) => parseAmount('cpu-use', text, 'its demand') / 1000),
    isPerReplica: values !== own,
    rolloutsMillis: valuesIn(stated[serviceAnnotations.rollouts])
      .map((text) => durationOf(serviceAnnotations.rollouts, text))
      .toSorted((a, b) => a - b),
    readyMillis: ready === undefined ? readyMillisDefault : durationOf(serviceAnnotations.ready, ready),
  };
}

/** Returns the `Kind/namespace/name` of the workload that owns a pod. */
export function ownerKeyOf({ metadata: { namespace, ownerReferences } }: Pod): string {
  const { kind, name = '' } = ownerReferences?.[0] ?? {};
  return kind === 'ReplicaSet'
    ? `Deployment/${namespace}/${name.replace(/-[^-]+$/, '')}`
    : `${kind}/${namespace}/${name}`;
}

/** Marks the jobs that are replicas. Returns the services, and the selectors of their later revisions. @throws UserError */
export function attachServices(
  stated: readonly StatedService[],
  jobs: readonly DraftJob[],
  options: Options,
  warn: (line: string) => void,
): { readonly services: readonly Service[]; readonly owners: readonly ObjectInput[] } {
  if (stated.length === 0) return { services: [], owners: [] };
  if (options.has('resample')) throw options.invalid('resample', 'a trace without services');
  options.matched('duration');
  const byOwner = Map.groupBy(
    jobs.filter(({ podCount }) => podCount === 1),
    ({ pod }) => ownerKeyOf(pod),
  );
  const intervalMillis = parseUseInterval(options);
  const running = stated.flatMap((one) => {
    const replicas = byOwner.get(one.key) ?? [];
    if (replicas.length === 0) warn(`the service ${one.name} has no replica, so it is left out`);
    return replicas.length === 0 ? [] : { ...one, replicas };
  });
  const naturalMillis = running.reduce(
    (most, { cpus, rolloutsMillis, replicas: [first] }) =>
      Math.max(
        most,
        cpus.length > 1 ? cpus.length * intervalMillis : 0,
        (rolloutsMillis.at(-1) ?? -Infinity) + lastRolloutMillis,
        first!.runMillis < Infinity ? first!.runMillis : 0,
      ),
    0,
  );
  const durationMillis = parseServiceDuration(options) ?? (naturalMillis || durationMillisDefault);
  const fromMillis = running[0]?.replicas[0]!.submitMillis ?? 0;
  const owners: ObjectInput[] = [];
  const services = running.map(
    ({ workload, cpus, isPerReplica, rolloutsMillis, replicas, ...rest }, index): Service => {
      if (cpus.length > 1) options.matched('use-interval');
      if (rolloutsMillis.some((millis) => millis >= durationMillis))
        warn(`a rollout of ${rest.name} is after the end of the run: raise duration`);
      for (const job of replicas) {
        Object.assign(job, {
          service: index,
          runMillis: Infinity,
          estimateMillis: durationMillis,
          leavesAtMillis: fromMillis + durationMillis,
        });
        if (cpus.length > 0) delete job.usage;
      }
      const { pod } = replicas.at(-1)!;
      const demand: Demand = cpus.map((perSecond, i) => ({
        fromMillis: i * intervalMillis,
        perSecond: perSecond * (isPerReplica ? replicas.length : 1),
      }));
      const later = rolloutsMillis.map((atMillis, i) => ({
        atMillis,
        pod: revisionOf(pod, workload, `r${i + 1}`, owners),
      }));
      return {
        ...rest,
        demand,
        revisions: [{ atMillis: 0, pod }, ...later],
        replicas: replicas.length,
        fromMillis,
        untilMillis: fromMillis + durationMillis,
      };
    },
  );
  return { services, owners };
}

/** Returns the template with another hash, also in the selectors into which `matchLabelKeys` has put it. */
function revisionOf(
  pod: Pod,
  { kind, metadata: { name, namespace = 'default' }, spec }: Deployment,
  hash: string,
  owners: ObjectInput[],
): Pod {
  if (kind !== 'Deployment') return { ...pod };
  const old = pod.metadata.labels?.[hashLabel];
  const copy = JSON.parse(JSON.stringify(pod), (_, value: { key?: unknown } | null) =>
    value?.key === hashLabel && old !== undefined ? { ...value, values: [hash] } : value,
  ) as Pod;
  const owner = {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    name: `${name}-${hash}`,
    uid: `${name}-${hash}`,
    controller: true,
  };
  const value = { ...spec.selector, matchLabels: { ...spec.selector.matchLabels, [hashLabel]: hash } };
  owners.push({ type: 'object', kind: 'owners', name: `ReplicaSet/${namespace}/${owner.name}`, value });
  return {
    ...copy,
    metadata: {
      ...copy.metadata,
      labels: { ...copy.metadata.labels, [hashLabel]: hash },
      ownerReferences: [owner],
    },
  };
}
