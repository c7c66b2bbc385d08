import { listOf, mapOf } from '../formats/json.ts';
import { fieldRule, hasFields } from './field-rule.ts';
import type { FieldRule } from './field-rule.ts';

const unmountableTypes = `awsElasticBlockStore azureDisk azureFile cephfs cinder fc flexVolume flocker
  gcePersistentDisk gitRepo glusterfs iscsi photonPersistentDisk portworxVolume quobyte rbd scaleIO storageos
  vsphereVolume`.split(/\s+/);

/** The rules for a pod's volume and for the spec of a PersistentVolume. */
export const volumeSourceRules: readonly FieldRule[] = unmountableTypes.map((type) =>
  fieldRule(type, `drydock nodes cannot mount ${type} volumes`),
);

export const persistentVolumeRules: readonly FieldRule[] = [
  ...volumeSourceRules,
  {
    path: [],
    message: 'mountOptions other than ro are ignored, because drydock nodes bind-mount local volumes',
    when: (spec) =>
      listOf(mapOf(spec)['mountOptions']).some((option) => option !== 'ro') && 'local' in mapOf(spec),
  },
];

export const claimRules: readonly FieldRule[] = [
  fieldRule('resources.limits', 'ignored, because drydock does not limit the size of a volume', hasFields),
];
