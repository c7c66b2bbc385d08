import {
  claimsOf,
  localPathProvisioner,
  nodePathOf,
  provisionedByAnnotation,
  selectedNodeAnnotation,
  usedAnnotation,
} from '../../api/storage/binding.ts';
import { allContainers } from '../../api/pods/all-containers.ts';
import { hostImage } from '../../api/pods/host-image.ts';
import { isPodTerminal } from '../../api/pods/state.ts';
import { cleanerCommand, cleanerNamespace } from '../../api/storage/cleaner-pod.ts';
import type { NewObject } from '../../api/types/meta.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../api/types/storage.ts';
import { controllerReference } from '../ownership.ts';

const hostnameLabel = 'kubernetes.io/hostname';
export const localPathDirectoryDefault = '/var/lib/drydock/volumes';
const cleanerImageAnnotation = 'drydock.dev/cleaner-image';
/**
 * Node label. With the value `process`, the node's containers see the host's files and cannot have mounts.
 */
const isolationLabel = 'drydock.dev/isolation';

/**
 * Returns the requested volume type in lower case. The annotations are those of k3s's provisioner. The default is
 * `local`, because backup tools such as Velero skip `hostPath` volumes.
 */
function volumeTypeOf(claim: PersistentVolumeClaim, { metadata }: StorageClass): string {
  const type = claim.metadata.annotations?.['volumeType'] ?? metadata.annotations?.['defaultVolumeType'];
  return type?.toLowerCase() ?? 'local';
}

function sharedModeOf({ spec }: PersistentVolumeClaim): string | undefined {
  return spec.accessModes?.find((mode) => mode !== 'ReadWriteOnce' && mode !== 'ReadWriteOncePod');
}

/** Reports whether every node has the volume's directory. */
export function isOnAllNodes({ spec }: PersistentVolume): boolean {
  return spec.nodeAffinity?.required?.nodeSelectorTerms[0]?.matchExpressions?.[0]?.operator === 'Exists';
}

/**
 * Returns why a local directory cannot satisfy the claim, or undefined if it can. `sharedDirectory` is the same
 * directory on all nodes.
 */
export function validateLocalClaim(
  claim: PersistentVolumeClaim,
  storageClass: StorageClass,
  sharedDirectory?: string,
): string | undefined {
  const { spec } = claim;
  if (storageClass.volumeBindingMode !== 'WaitForFirstConsumer')
    return `local volumes exist on one node: the class must use volumeBindingMode WaitForFirstConsumer`;
  if (spec.volumeMode === 'Block') return 'local volumes are not block devices: use volumeMode Filesystem';
  const shared = sharedModeOf(claim);
  const path = storageClass.parameters?.['path'] ?? localPathDirectoryDefault;
  if (shared !== undefined && path !== sharedDirectory)
    return `local volumes exist on one node: ${shared} is not supported, use ReadWriteOnce`;
  if (spec.selector !== undefined) return 'a claim with a selector can only bind to an existing volume';
  const source = spec.dataSourceRef ?? spec.dataSource;
  if (source !== undefined)
    return `local volumes start empty: the data source ${source.kind} "${source.name}" is not supported, copy the data with a pod`;
  if ((spec.volumeAttributesClassName ?? '') !== '')
    return 'local volumes have no attributes: remove volumeAttributesClassName';
  const type = volumeTypeOf(claim, storageClass);
  if (type !== 'local' && type !== 'hostpath')
    return `invalid volume type "${type}" in the claim's annotation volumeType or the class's defaultVolumeType: expected local or hostPath`;
  return undefined;
}

/** Returns the volume for a claim. It is named after the claim's uid, which makes creation idempotent. */
export function volumeFor(
  claim: PersistentVolumeClaim,
  storageClass: StorageClass,
  node: Node,
): NewObject<PersistentVolume> & { readonly metadata: { readonly name: string } } {
  const { uid, name, namespace = '' } = claim.metadata;
  const { parameters = {}, reclaimPolicy = 'Delete' } = storageClass;
  const volumeName = `pvc-${uid}`;
  const path = `${parameters['path'] ?? localPathDirectoryDefault}/${volumeName}`;
  const hostname = node.metadata.labels?.[hostnameLabel] ?? node.metadata.name;
  const match =
    sharedModeOf(claim) === undefined
      ? { operator: 'In' as const, values: [hostname] }
      : { operator: 'Exists' as const };
  const term = { matchExpressions: [{ key: hostnameLabel, ...match }] };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: {
      name: volumeName,
      annotations: {
        [provisionedByAnnotation]: localPathProvisioner,
        [selectedNodeAnnotation]: node.metadata.name,
        [usedAnnotation]: 'false',
        ...(parameters['cleanerImage'] !== undefined && {
          [cleanerImageAnnotation]: parameters['cleanerImage'],
        }),
      },
    },
    spec: {
      accessModes: claim.spec.accessModes ?? ['ReadWriteOnce'],
      capacity: claim.spec.resources?.requests ?? {},
      claimRef: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name, uid },
      persistentVolumeReclaimPolicy: reclaimPolicy,
      storageClassName: storageClass.metadata.name,
      volumeMode: 'Filesystem',
      ...(volumeTypeOf(claim, storageClass) === 'local'
        ? { local: { path } }
        : { hostPath: { path, type: 'DirectoryOrCreate' } }),
      nodeAffinity: { required: { nodeSelectorTerms: [term] } },
    },
  };
}

/** Reports whether a volume has been used, given the pods that name its claim. */
export function hasBeenUsed(
  { metadata: { annotations = {} }, spec }: PersistentVolume,
  pods: readonly Pod[],
): boolean {
  // A pod that has terminated may have used an earlier claim of the same name.
  const current = pods.filter((pod) => !isPodTerminal(pod));
  // An earlier release provisioned this volume, which it did only for a pod, and that pod has ended.
  if (current.length === 0) return annotations[usedAnnotation] === undefined;
  return current.some((pod) => hasStarted(pod) && mountedClaimsOf(pod).includes(spec.claimRef?.name ?? ''));
}

function hasStarted({ status }: Pod): boolean {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return containers.some(({ containerID = '' }) => containerID !== '');
}

/** The kubelet does not set up a volume that no container mounts. */
function mountedClaimsOf({ metadata, spec }: Pod): readonly string[] {
  const mounts = allContainers(spec).flatMap(({ volumeMounts = [] }) => volumeMounts);
  const volumes = (spec.volumes ?? []).filter(({ name }) => mounts.some((mount) => mount.name === name));
  return claimsOf({ metadata, spec: { ...spec, volumes } });
}

/**
 * Returns the pod that deletes the volume's directory. The volume owns it, so it is deleted with the volume.
 */
export function cleanerFor(volume: PersistentVolume, name: string, node: Node): NewObject<Pod> {
  const path = nodePathOf(volume) ?? '';
  const directory = path.slice(0, path.lastIndexOf('/'));
  const mounts = node.metadata.labels?.[isolationLabel] !== 'process';
  const image = volume.metadata.annotations?.[cleanerImageAnnotation] ?? hostImage;
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: cleanerNamespace, ownerReferences: [controllerReference(volume)] },
    spec: {
      nodeName: node.metadata.name,
      restartPolicy: 'OnFailure',
      // A node that is full or short of disk space admits only critical pods.
      priorityClassName: 'system-node-critical',
      automountServiceAccountToken: false,
      tolerations: [{ operator: 'Exists' }],
      containers: [
        {
          name: 'remove',
          image,
          command: cleanerCommand(path),
          ...(mounts && { volumeMounts: [{ name: 'volumes', mountPath: directory }] }),
        },
      ],
      ...(mounts && { volumes: [{ name: 'volumes', hostPath: { path: directory } }] }),
    },
  };
}
