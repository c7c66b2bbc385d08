import type { ClusterDump } from './cluster-dump.ts';
import type { Workload } from './pods.ts';
import { mapOf } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';

/** The pods of one Deployment or other controller. A pod without a controller is an application of its own. */
export interface Application {
  /** Such as `Deployment shop/web`. */
  readonly name: string;
  readonly kind: string;
  /** Undefined if the dump lacks the controller. */
  readonly spec: Workload['spec'] | undefined;
  /** The pods of a Job that have failed. */
  readonly failures?: number;
}

export function applicationName({ kind, metadata }: Pick<ApiObject, 'kind' | 'metadata'>): string {
  return `${kind} ${metadata.namespace}/${metadata.name}`;
}

export function findApplication(pod: Pod, dump: ClusterDump): Application {
  const { namespace, labels } = pod.metadata;
  let { kind, name } = controllerOf(pod) ?? { kind: 'Pod', name: pod.metadata.name };
  const owner = kind === 'Pod' ? undefined : dump.find<Workload>(kind, name, namespace);
  const parent = owner && controllerOf(owner);
  const hashSuffix = `-${labels?.['pod-template-hash']}`;
  // During a rollout, an application has several ReplicaSets.
  if (kind.startsWith('Replica') && parent !== undefined) ({ kind, name } = parent);
  else if (kind === 'ReplicaSet' && name.endsWith(hashSuffix))
    [kind, name] = ['Deployment', name.slice(0, -hashSuffix.length)];
  const workload = kind === 'Pod' ? undefined : dump.find<Workload>(kind, name, namespace);
  return {
    name: applicationName({ kind, metadata: { ...pod.metadata, name } }),
    kind,
    spec: workload?.spec,
    ...(kind === 'Job' && { failures: Number(mapOf(mapOf(workload)['status'])['failed'] ?? 0) }),
  };
}
