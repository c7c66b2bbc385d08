/** Does for the pods of a dump what controllers and admission plugins do before a scheduler sees a pod. */

import { storageClassOf } from '../../../src/api/kinds/volumes.ts';
import { mapOf } from '../../../src/api/formats/json.ts';
import { pods as podResource } from '../../../src/api/kinds/pods.ts';
import { systemClasses } from '../../../src/api/kinds/priorityclasses.ts';
import { withKeysInSelectors } from '../../../src/api/pods/label-keys.ts';
import { claimsOf } from '../../../src/api/storage/binding.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { RuntimeClass } from '../../../src/api/types/node.ts';
import type { Pod, PodSpec } from '../../../src/api/types/pod.ts';
import type { PersistentVolumeClaim, StorageClass } from '../../../src/api/types/storage.ts';
import { UserError } from '../../../src/base/user-error.ts';
import type { ClusterDump } from './cluster-dump.ts';
import { decodeObject } from './decode-object.ts';

const replicasMax = 150_000;
const workloadKinds = new Set(['Deployment', 'ReplicaSet', 'ReplicationController', 'StatefulSet', 'Job']);
const systemPriorities = new Map(Object.entries(systemClasses));
/** Stands for the hash in the name of the ReplicaSet that a Deployment would create. */
const templateHash = 'new';

interface Replicated {
  readonly replicas?: number;
  readonly template?: { readonly metadata?: Partial<Pod['metadata']>; readonly spec: PodSpec };
}

/** The fields from which pods are created, of all kinds together. A Job of Volcano has `tasks`. */
export interface Workload extends ApiObject {
  readonly spec: Replicated & {
    readonly parallelism?: number;
    readonly completions?: number;
    readonly tasks?: readonly Replicated[];
    readonly volumeClaimTemplates?: readonly PersistentVolumeClaim[];
  };
}

interface PriorityClass extends ApiObject, Pick<PodSpec, 'preemptionPolicy'> {
  readonly value: number;
  readonly globalDefault?: boolean;
}

export function isWorkload(object: ApiObject): object is Workload {
  return workloadKinds.has(object.kind);
}

/** Returns the pending pods that a workload runs at one time. @throws UserError */
export function podsOfWorkload({ kind, metadata, spec }: Workload): readonly Pod[] {
  const parallel = Math.min(spec.parallelism ?? 1, spec.completions ?? Infinity);
  const { namespace = 'default', creationTimestamp } = metadata;
  const owner =
    kind === 'Deployment'
      ? { kind: 'ReplicaSet', name: `${metadata.name}-${templateHash}` }
      : { kind, name: metadata.name };
  const invalid = (cause: string): UserError =>
    new UserError(`${kind} ${metadata.name}: ${cause}`, { exitCode: 2 });
  const pods: Pod[] = [];
  for (const { template, replicas = parallel } of spec.tasks ?? [spec]) {
    if (template === undefined) throw invalid('it has no pod template');
    if (!Number.isInteger(replicas) || replicas < 0 || pods.length + replicas > replicasMax)
      throw invalid(`it has ${JSON.stringify(replicas)} replicas, not 0 to ${replicasMax}`);
    const common = {
      namespace,
      creationTimestamp,
      labels: {
        ...template.metadata?.labels,
        ...(kind === 'Deployment' && { 'pod-template-hash': templateHash }),
        ...(kind === 'Job' && { 'job-name': owner.name, 'batch.kubernetes.io/job-name': owner.name }),
      },
      annotations: { ...metadata.annotations, ...template.metadata?.annotations },
      ownerReferences: [
        { ...owner, apiVersion: kind === 'Job' ? 'batch/v1' : 'apps/v1', uid: owner.name, controller: true },
      ],
    };
    const decoded = decodeObject({ kind: 'Pod', metadata: common, spec: template.spec }, podResource);
    if (!decoded.ok) throw invalid(decoded.error);
    const pod = withKeysInSelectors(mapOf(decoded.value.object)) as unknown as Pod;
    for (let i = 0; i < replicas; i++) {
      const name = `${metadata.name}-${pods.length}`;
      const claimed = spec.volumeClaimTemplates?.map(({ metadata: claim }) =>
        claimVolume(claim.name, `${claim.name}-${name}`),
      );
      pods.push({
        ...pod,
        metadata: { ...pod.metadata, name, uid: `${kind}/${namespace}/${name}` },
        ...(claimed && { spec: { ...pod.spec, volumes: [...claimed, ...(pod.spec.volumes ?? [])] } }),
      });
    }
  }
  return pods;
}

/** Resolves the pod's references to other objects. `changes` describes each one that cannot be honored. */
export function admitPod(
  pod: Pod,
  dump: ClusterDump,
): { readonly pod: Pod; readonly changes: readonly string[] } {
  const changes: string[] = [];
  const { spec } = pod;
  if (spec.resourceClaims !== undefined) changes.push('its device claims are left out');
  const resolved = {
    ...(spec.priority === undefined && resolvePriority(spec, dump, changes)),
    ...(spec.runtimeClassName && resolveRuntimeClass(spec, dump, changes)),
    ...(spec.volumes && { volumes: resolveVolumes(pod, dump, changes) }),
  };
  return { pod: { ...pod, spec: { ...spec, ...resolved } }, changes: [...new Set(changes)] };
}

function resolvePriority(
  { priorityClassName: name }: PodSpec,
  dump: ClusterDump,
  changes: string[],
): Partial<PodSpec> {
  const found = dump
    .list<PriorityClass>('PriorityClass')
    .find(({ metadata, globalDefault }) => (name ? metadata.name === name : globalDefault));
  const priority = found?.value ?? systemPriorities.get(name ?? '');
  if (priority !== undefined)
    return { priority, ...(found?.preemptionPolicy === 'Never' && { preemptionPolicy: 'Never' }) };
  if (name)
    changes.push('its priority is 0, because the dump lacks its priority class; add those of kubectl get pc');
  return {};
}

function resolveRuntimeClass(spec: PodSpec, dump: ClusterDump, changes: string[]): Partial<PodSpec> {
  const found = dump.find<RuntimeClass>('RuntimeClass', spec.runtimeClassName);
  // Admission gives every pod a priority, so a pod that has one already has the fields of its class.
  if (found === undefined && spec.priority === undefined)
    changes.push('its runtime class is left out, because the dump lacks it');
  return {
    overhead: spec.overhead ?? found?.overhead?.podFixed ?? {},
    nodeSelector: { ...found?.scheduling?.nodeSelector, ...spec.nodeSelector },
    tolerations: [...(spec.tolerations ?? []), ...(found?.scheduling?.tolerations ?? [])],
  };
}

type Volumes = NonNullable<PodSpec['volumes']>;

/** Leaves out the claims for which the dump lacks an object, because the pod would fit no node. */
function resolveVolumes({ metadata, spec }: Pod, dump: ClusterDump, changes: string[]): Volumes {
  return spec.volumes!.flatMap((volume) => {
    const [name] = claimsOf({ metadata, spec: { ...spec, volumes: [volume] } });
    if (name === undefined) return volume;
    if (volume['ephemeral'] !== undefined && spec.nodeName !== undefined) {
      changes.push('its ephemeral volumes are left out, because a replacement of the pod gets new ones');
      return [];
    }
    const claim = dump.find<PersistentVolumeClaim>('PersistentVolumeClaim', name, metadata.namespace);
    const { volumeName } = claim?.spec ?? {};
    const mode = dump.find<StorageClass>('StorageClass', storageClassOf(claim))?.volumeBindingMode;
    if (volumeName ? dump.find('PersistentVolume', volumeName) === undefined : mode === undefined) {
      changes.push(
        'its volumes are left out, because the dump lacks their objects; add those of kubectl get pvc,pv,storageclasses -A',
      );
      return [];
    }
    if (!volumeName && mode !== 'WaitForFirstConsumer') {
      changes.push('its volumes are left out, because a provisioner has yet to choose their location');
      return [];
    }
    if (!volumeName) changes.push('its unbound claims restrict its nodes, but stay unbound');
    return claimVolume(volume.name, name);
  });
}

function claimVolume(name: string, claimName: string): Volumes[number] {
  return { name, persistentVolumeClaim: { claimName } };
}
