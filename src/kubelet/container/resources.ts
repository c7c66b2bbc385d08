import { quantityMilliValue, quantityValue, mustParseQuantity } from '../../api/formats/quantity.ts';
import type { Container, Pod, ResourceList } from '../../api/types/core.ts';
import { uidSegmentOf } from '../pod/paths.ts';
import { qosClassOf } from '../pod/status.ts';
import type { ContainerResources } from '../runtime/runtime.ts';

const sharesPerCore = 1024;
const sharesMin = 2;
const sharesMax = 262_144;
/** Of each core in each 100 ms. */
const quotaMicrosPerMilli = 100;
const quotaMicrosMin = 1_000;
/** What the kernel's killer of processes goes by: −1000 never, 1000 first. */
const oomScore = { guaranteed: -997, bestEffort: 1000, burstableMin: 3, burstableMax: 999 } as const;
/** Pods from this priority on are the node's own (system-node-critical). */
const nodeCriticalPriority = 2_000_001_000;

/** What the container's cgroup gets for its requests and limits; where it has none, for its pod's. */
export function containerResourcesOf(
  pod: Pod,
  { resources = {} }: Pick<Container, 'resources'>,
  capacity: ResourceList,
): ContainerResources {
  const { requests = {}, limits: own = {} } = resources;
  const limits = { ...pod.spec.resources?.limits, ...own };
  const cpuMillis = milliOf(requests['cpu'] ?? own['cpu'] ?? pod.spec.resources?.requests?.['cpu']) ?? 0;
  const limitMillis = milliOf(limits['cpu']) ?? 0;
  const memoryLimitBytes = bytesOf(limits['memory']) ?? 0;
  return {
    cpuShares: Math.min(sharesMax, Math.max(sharesMin, Math.floor((cpuMillis * sharesPerCore) / 1000))),
    ...(limitMillis > 0 && { cpuQuotaMicros: Math.max(quotaMicrosMin, limitMillis * quotaMicrosPerMilli) }),
    ...(memoryLimitBytes > 0 && { memoryLimitBytes }),
    oomScoreAdjust: oomScoreOf(pod, bytesOf(requests['memory'] ?? own['memory']) ?? 0, capacity),
  };
}

/** Who asks for more memory is killed later, and nobody before those that ask for nothing. */
function oomScoreOf(pod: Pod, requestBytes: number, capacity: ResourceList): number {
  const isCritical = (pod.spec.priority ?? 0) >= nodeCriticalPriority;
  const qosClass = qosClassOf(pod);
  if (isCritical || qosClass === 'Guaranteed') return oomScore.guaranteed;
  if (qosClass === 'BestEffort') return oomScore.bestEffort;
  const score = 1000 - Math.floor((1000 * requestBytes) / (bytesOf(capacity['memory']) ?? Infinity));
  return Math.min(oomScore.burstableMax, Math.max(oomScore.burstableMin, score));
}

/** Where a pod's cgroups are: below those of its class, so that a class can be held down as a whole. */
export function cgroupParentOf(pod: Pod): string {
  const qosClass = qosClassOf(pod);
  const folder = qosClass === 'Guaranteed' ? '' : `/${qosClass.toLowerCase()}`;
  return `/kubepods${folder}/pod${uidSegmentOf(pod)}`;
}

function milliOf(amount: string | undefined): number | undefined {
  return amount === undefined ? undefined : quantityMilliValue(mustParseQuantity(amount));
}

function bytesOf(amount: string | undefined): number | undefined {
  return amount === undefined ? undefined : quantityValue(mustParseQuantity(amount));
}
