/** The StorageClasses of a managed cluster. */

import { storageClasses } from '../../src/api/kinds/storageclasses.ts';
import { isDefaultClass } from '../../src/api/meta/default-class.ts';
import { localPathProvisioner } from '../../src/api/storage/binding.ts';
import type { Manifest } from './manifest.ts';

/** Provisions a disk, or a file share for a claim that many nodes may mount. */
const cloudProvisioner = 'cloud.drydock.dev';
const defaultAnnotation = 'storageclass.kubernetes.io/is-default-class';

/**
 * Returns the storage that the name of a provisioner or class stands for. `block` supports only disks, and `any`
 * whatever a claim requests.
 */
export function storageTypeOf(name: string): 'local' | 'file' | 'block' | 'any' {
  if (/local|hostpath|lvm|no-provisioner/.test(name)) return 'local';
  if (/efs|nfs|file|cephfs|smb|fsx|gluster|fuse/.test(name)) return 'file';
  return /\b(ebs|pd|disk|cinder|dobs|gp[23])\b/.test(name) ? 'block' : 'any';
}

/** Returns the fields of a class that the manifests name but do not define. */
export function classFieldsFor(name: string): object {
  const type = storageTypeOf(name);
  const prefix = { file: 'file.', block: 'disk.', any: '' };
  return {
    provisioner: type === 'local' ? localPathProvisioner : prefix[type] + cloudProvisioner,
    volumeBindingMode: 'WaitForFirstConsumer',
  };
}

/** Returns the classes that make disks the default instead of local paths, unless `manifests` have a default. */
export function defaultClassesFor(manifests: readonly Manifest[]): readonly Manifest[] {
  const hasDefault = manifests.some(({ object }) => isDefaultClass(object));
  return [...(hasDefault ? [] : ['cloud']), 'local-path'].map((name) => ({
    object: {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name, annotations: { [defaultAnnotation]: String(name === 'cloud') } },
      ...classFieldsFor(name),
    },
    resource: storageClasses,
    location: 'cluster.provider',
  }));
}
