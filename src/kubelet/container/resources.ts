import { mapOf } from '../../api/formats/json.ts';
import { quantityMilliValue, quantityValue, mustParseQuantity } from '../../api/formats/quantity.ts';
import { isSidecar } from '../../api/pods/all-containers.ts';
import { containerTotals, podTotals } from '../../api/pods/totals.ts';
import type { ResourceList } from '../../api/types/node.ts';
import type { Container, Pod, PodSpec } from '../../api/types/pod.ts';
import { uidSegmentOf } from '../pod/paths.ts';
import { qosClassOf } from '../pod/status.ts';
import type { GroupResources } from '../runtime/isolation/cgroups.ts';
import type { ContainerResources } from '../runtime/runtime.ts';

/** The cgroup that holds the pods of each QoS class. */
export const qosCgroups = {
  Guaranteed: '/kubepods',
  Burstable: '/kubepods/burstable',
  BestEffort: '/kubepods/besteffort',
} as const;

const sharesPerCore = 1024;
const sharesMin = 2;
const sharesMax = 262_144;
/** CFS quota per millicore, for a period of 100 ms. */
const quotaMicrosPerMilli = 100;
const quotaMicrosMin = 1_000;
/** Values of oom_score_adj, which ranges from -1000 (never killed) to 1000 (killed first). */
const oomScore = { guaranteed: -997, bestEffort: 1000, burstableMin: 3, burstableMax: 999 } as const;
/** The priority of the system-node-critical class. */
const nodeCriticalPriority = 2_000_001_000;

/**
 * Returns the cgroup settings for the container's requests and limits. Unset values fall back to the
 * pod-level resources.
 */
export function containerResourcesOf(
  pod: Pod,
  container: Container,
  capacity: ResourceList,
): ContainerResources {
  const { requests = {}, limits: own = {} } = container.resources ?? {};
  const limits = { ...pod.spec.resources?.limits, ...own };
  const cpuMillis = milliOf(requests['cpu'] ?? own['cpu'] ?? pod.spec.resources?.requests?.['cpu']) ?? 0;
  const limitMillis = milliOf(limits['cpu']) ?? 0;
  const memoryLimitBytes = bytesOf(limits['memory']) ?? 0;
  return {
    cpuShares: cpuSharesOf(cpuMillis),
    ...(limitMillis > 0 && { cpuQuotaMicros: cpuQuotaOf(limitMillis) }),
    ...(memoryLimitBytes > 0 && { memoryLimitBytes }),
    oomScoreAdjust: oomScoreOf(pod, protectedBytesOf(pod.spec, container), capacity),
  };
}

/** A resource is limited only if the pod, or each of its containers, has a limit for it. */
export function isPodLimited(spec: PodSpec, name: string): boolean {
  const hasLimit = ({ resources }: Container | PodSpec): boolean =>
    (milliOf(resources?.limits?.[name]) ?? 0) > 0;
  return spec.resources?.limits?.[name] === undefined
    ? [...(spec.initContainers ?? []), ...spec.containers].every(hasLimit)
    : hasLimit(spec);
}

/** Returns the settings of a pod's cgroup. */
export function podResourcesOf(spec: PodSpec): GroupResources {
  const totals = podTotals(mapOf(spec), 'limits');
  const [cpu, memory] = ['cpu', 'memory'].map((name) =>
    isPodLimited(spec, name) ? totals.get(name) : undefined,
  );
  return {
    cpuShares: cpuSharesOf(cpuRequestMillisOf(spec)),
    cpuQuotaMicros: cpu && cpuQuotaOf(quantityMilliValue(cpu)),
    memoryLimitBytes: memory && quantityValue(memory),
  };
}

export function cpuRequestMillisOf(spec: PodSpec): number {
  const request = podTotals(mapOf(spec), 'requests').get('cpu');
  return request === undefined ? 0 : quantityMilliValue(request);
}

export function cpuSharesOf(requestMillis: number): number {
  return Math.min(sharesMax, Math.max(sharesMin, Math.floor((requestMillis * sharesPerCore) / 1000)));
}

export function cpuQuotaOf(limitMillis: number): number {
  return Math.max(quotaMicrosMin, limitMillis * quotaMicrosPerMilli);
}

/**
 * Returns the memory request that counts for a container's OOM score. A sidecar is not killed before all regular
 * containers, and the part of the pod's request that no container claims is shared equally.
 */
function protectedBytesOf(spec: PodSpec, container: Container): number {
  const { containers, initContainers = [] } = spec;
  const requestOf = ({ resources }: Container | PodSpec): number =>
    bytesOf(resources?.requests?.['memory'] ?? resources?.limits?.['memory']) ?? 0;
  const hasFloor = initContainers.some((each) => each.name === container.name && isSidecar(each));
  const ownBytes = Math.max(requestOf(container), hasFloor ? Math.min(...containers.map(requestOf)) : 0);
  const claimed = containerTotals(mapOf(spec), 'requests').get('memory');
  const spareBytes = Math.max(0, requestOf(spec) - (claimed === undefined ? 0 : quantityValue(claimed)));
  return ownBytes + Math.floor(spareBytes / (containers.length + initContainers.length));
}

/**
 * Returns oom_score_adj. A larger memory request lowers the score, and BestEffort containers are always
 * killed first.
 */
function oomScoreOf(pod: Pod, requestBytes: number, capacity: ResourceList): number {
  const isCritical = (pod.spec.priority ?? 0) >= nodeCriticalPriority;
  const qosClass = qosClassOf(pod);
  if (isCritical || qosClass === 'Guaranteed') return oomScore.guaranteed;
  if (qosClass === 'BestEffort') return oomScore.bestEffort;
  const score = 1000 - Math.floor((1000 * requestBytes) / (bytesOf(capacity['memory']) ?? Infinity));
  return Math.min(oomScore.burstableMax, Math.max(oomScore.burstableMin, score));
}

/**
 * Returns the pod's cgroup path. Pods are grouped by QoS class so that each class can be limited as a whole.
 */
export function cgroupParentOf(pod: Pod): string {
  return `${qosCgroups[qosClassOf(pod)]}/pod${uidSegmentOf(pod)}`;
}

export function milliOf(amount: string | undefined): number | undefined {
  return amount === undefined ? undefined : quantityMilliValue(mustParseQuantity(amount));
}

export function bytesOf(amount: string | undefined): number | undefined {
  return amount === undefined ? undefined : quantityValue(mustParseQuantity(amount));
}
