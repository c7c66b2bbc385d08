import { isPodTerminating } from '../../../src/api/pods/state.ts';
import type { ApiObject, Condition } from '../../../src/api/types/meta.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import * as resources from '../../../src/client/resources.ts';
import { isKind, type ClusterState } from '../../cluster/cluster-state.ts';
import { isReallyRunning, reportsRunning, whyNotRunning } from '../../cluster/pod-problems.ts';
import type { RecordedObject } from './recording.ts';

export type ObjectSummary = Pick<RecordedObject, 'state' | 'health'>;

/** The fields that workloads, Jobs, budgets and claims have in their spec and status. */
interface Counted extends ApiObject {
  readonly spec?: { readonly replicas?: number };
  readonly status?: {
    readonly phase?: string;
    readonly conditions?: readonly Condition[];
    readonly readyReplicas?: number;
    readonly desiredNumberScheduled?: number;
    readonly numberReady?: number;
    readonly active?: number;
    readonly succeeded?: number;
    readonly failed?: number;
    readonly expectedPods?: number;
    readonly currentHealthy?: number;
    readonly disruptionsAllowed?: number;
  };
}

/** Describes an existing object in a few words, for the viewer's timeline. */
export function summarize(object: ApiObject, state: ClusterState): ObjectSummary {
  if (isKind(object, resources.pods)) return summarizePod(object as Pod, state);
  if (isKind(object, resources.nodes)) return summarizeNode(object as Node);
  return summarizeOther(object);
}

function summarizePod(pod: Pod, state: ClusterState): ObjectSummary {
  const place = pod.spec.nodeName === undefined ? '' : ` on ${pod.spec.nodeName}`;
  if (isPodTerminating(pod)) return { state: `Terminating${place}`, health: 'idle' };
  if (pod.status?.phase === 'Succeeded') return { state: `Succeeded${place}`, health: 'idle' };
  const problem = whyNotRunning(pod, state);
  if (problem === undefined) return { state: `Ready${place}`, health: 'healthy' };
  const hasFailed = pod.status?.phase === 'Failed' || (reportsRunning(pod) && !isReallyRunning(pod, state));
  return { state: problem, health: hasFailed ? 'failed' : 'waiting' };
}

function summarizeNode({ spec, status }: Node): ObjectSummary {
  if (!isTrue(status?.conditions, 'Ready')) return { state: 'NotReady', health: 'failed' };
  const pressures = ['MemoryPressure', 'DiskPressure', 'PIDPressure'].filter((type) =>
    isTrue(status?.conditions, type),
  );
  if (pressures.length > 0) return { state: pressures.join(', '), health: 'failed' };
  return spec?.unschedulable === true
    ? { state: 'Ready, cordoned', health: 'waiting' }
    : { state: 'Ready', health: 'healthy' };
}

function summarizeOther({ kind, metadata, spec, status = {} }: Counted): ObjectSummary {
  if (metadata.deletionTimestamp !== undefined) return { state: 'Terminating', health: 'idle' };
  const wanted = spec?.replicas ?? status.desiredNumberScheduled;
  if (typeof wanted === 'number') {
    const ready = status.readyReplicas ?? status.numberReady ?? 0;
    return {
      state: `${ready} of ${wanted} ready`,
      health: wanted === 0 ? 'idle' : ready >= wanted ? 'healthy' : 'waiting',
    };
  }
  if (kind === 'Job') {
    const { active = 0, succeeded = 0, failed = 0, conditions } = status;
    const health = isTrue(conditions, 'Failed')
      ? 'failed'
      : isTrue(conditions, 'Complete')
        ? 'idle'
        : 'healthy';
    return { state: `${active} active, ${succeeded} succeeded, ${failed} failed`, health };
  }
  const { disruptionsAllowed: allowed, phase } = status;
  if (status.expectedPods === 0 && status.currentHealthy === 0)
    return { state: 'selects no pod', health: 'waiting' };
  if (allowed !== undefined)
    return { state: `${allowed} disruptions allowed`, health: allowed > 0 ? 'healthy' : 'waiting' };
  if (typeof phase === 'string') return { state: phase, health: phase === 'Pending' ? 'waiting' : 'healthy' };
  return { state: `generation ${metadata.generation ?? 1}`, health: 'healthy' };
}

function isTrue(conditions: readonly Condition[] | undefined, type: string): boolean {
  return conditions?.some((one) => one.type === type && one.status === 'True') === true;
}
