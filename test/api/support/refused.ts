import { structNamed } from '../../../src/api/schema/library.ts';
import type { Struct } from '../../../src/api/schema/schema.ts';
import { honoured } from './honoured.ts';

const volumeTypes = `awsElasticBlockStore azureDisk azureFile cephfs cinder fc flexVolume flocker
  gcePersistentDisk gitRepo glusterfs iscsi photonPersistentDisk portworxVolume quobyte rbd scaleIO storageos
  vsphereVolume`.split(/\s+/);

/** Values with which a pod must not start, by struct and field. */
const blocking: Record<string, readonly unknown[]> = {
  'PodSpec.resourceClaims': [{ name: 'gpu', resourceClaimName: 'gpu' }],
  'EmptyDirVolumeSource.medium': ['HugePages', 'HugePages-2Mi'],
};

/** The other values that must cause a warning. */
const reported: Record<string, readonly unknown[]> = {
  ...Object.fromEntries(volumeTypes.map((type) => [`Volume.${type}`, [{}]])),
  'PodSpec.schedulingGroup': [{ podGroupName: 'g' }],
  'PodSecurityContext.seLinuxChangePolicy': ['Recursive'],
  'PodSecurityContext.windowsOptions': [{ runAsUserName: 'u' }],
  'SecurityContext.windowsOptions': [{ runAsUserName: 'u' }],
  'ResourceRequirements.claims': [{ name: 'gpu' }],
  'LifecycleHandler.tcpSocket': [{ port: 80 }],
  'HostPathVolumeSource.path': ['pod-resources/', 'pod-resources'].map((name) => `/var/lib/kubelet/${name}`),
  'VolumeProjection.clusterTrustBundle': [{ name: 'b', path: 'p' }],
  'VolumeProjection.podCertificate': [{ signerName: 'example.com/s' }],
  'VolumeResourceRequirements.limits': [{ storage: '1Gi' }],
  'ServicePort.protocol': ['SCTP'],
};

export const refusedKeys = new Set([...Object.keys(blocking), ...Object.keys(reported)]);
export const honouredKeys = new Set(
  honoured.flatMap(([struct, fields]) => fields.split(' ').map((field) => `${struct}.${field}`)),
);

/** Lists every field of a kind's spec in the schema, except those inside a field that is not honoured. */
export function fieldsOf(kind: string) {
  return [...walk(structNamed(`v1.${kind}Spec`), 'spec', (spec) => spec)];
}

/** Returns a spec for each refused value at each place where the schema allows its field. */
export function refusalsOf(kind: string) {
  return fieldsOf(kind).flatMap(({ key, path, specWith }) =>
    [blocking, reported].flatMap((values) =>
      (values[key] ?? []).map((value) => ({ key, path, spec: specWith(value), blocks: values === blocking })),
    ),
  );
}

function* walk(struct: Struct, at: string, wrap: (value: unknown) => unknown) {
  const owner = struct.name.split('.').at(-1)!.replace('EphemeralContainer', 'Container');
  // Validation rejects all metadata of a claim template except labels and annotations.
  if (owner === 'ObjectMeta') return;
  for (const { name, type } of struct.fields) {
    const isList = type.kind === 'list';
    const [key, path] = [`${owner}.${name}`, `${at}.${name}${isList ? '[0]' : ''}`];
    const specWith = (value: unknown) => wrap({ [name]: isList ? [value] : value });
    yield { key, path, specWith };
    const held = 'element' in type ? type.element : type;
    if (held.kind === 'struct' && honouredKeys.has(key)) yield* walk(held.struct, path, specWith);
  }
}
