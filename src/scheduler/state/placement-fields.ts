/**
 * Says which fields of a pod, a node or a volume may decide where a pod can run, although drydock does not model them.
 *
 * Invariants:
 * - A field is harmless only if `placementFields` lists it, so a field of a later version is not.
 * - A listed field covers all fields within it, unless the table also has the type of its value.
 */

import { isMap, mapOf, textOf } from '../../api/formats/json.ts';
import { safeSysctls } from '../../api/pod-security/baseline.ts';
import { structNamed } from '../../api/schema/library.ts';
import type { FieldType } from '../../api/schema/schema.ts';

interface Classes {
  /** The fields by which the scheduler or a plan places pods. */
  readonly modelled?: string;
  /** The fields that mean the same on every node. */
  readonly irrelevant?: string;
  /** The fields that are harmless with some values only. */
  readonly usual?: Readonly<Record<string, (value: unknown) => boolean>>;
}

const networkFileSystems = 'nfs cephfs glusterfs azureFile quobyte';
/** The sources of a volume that have the address of their server, which may be a node. */
const sourcesWithServer = ['nfs', 'cephfs', 'quobyte', 'iscsi', 'rbd'];
const securityFields = 'seLinuxOptions windowsOptions runAsUser runAsGroup runAsNonRoot';
/** A profile of this type is a file on the node. */
const isBuiltInProfile = (profile: unknown): boolean => mapOf(profile)['type'] !== 'Localhost';
const profiles = { seccompProfile: isBuiltInProfile, appArmorProfile: isBuiltInProfile };

export const placementFields: Readonly<Record<string, Classes>> = {
  'v1.PodSpec': {
    modelled: `volumes initContainers containers restartPolicy nodeSelector nodeName hostNetwork affinity tolerations
      priorityClassName priority runtimeClassName preemptionPolicy overhead topologySpreadConstraints os
      schedulingGates resources securityContext`,
    irrelevant: `ephemeralContainers terminationGracePeriodSeconds activeDeadlineSeconds dnsPolicy serviceAccountName
      serviceAccount automountServiceAccountToken hostPID hostIPC shareProcessNamespace imagePullSecrets hostname
      subdomain hostAliases dnsConfig readinessGates enableServiceLinks setHostnameAsFQDN hostnameOverride`,
    usual: { schedulerName: (name) => name === 'default-scheduler', hostUsers: (value) => value === true },
  },
  'v1.Container': {
    modelled: 'image ports resources restartPolicy securityContext',
    irrelevant: `name command args workingDir envFrom env resizePolicy volumeMounts volumeDevices livenessProbe
      readinessProbe startupProbe lifecycle terminationMessagePath terminationMessagePolicy stdin stdinOnce tty`,
    usual: { imagePullPolicy: (policy) => policy !== 'Never' },
  },
  'v1.ResourceRequirements': { modelled: 'limits requests' },
  'v1.PodSecurityContext': {
    irrelevant: `${securityFields} supplementalGroups fsGroup fsGroupChangePolicy seLinuxChangePolicy`,
    usual: {
      ...profiles,
      supplementalGroupsPolicy: (policy) => policy === 'Merge',
      sysctls: (sysctl) => safeSysctls.some(([name]) => name === textOf(mapOf(sysctl)['name'])),
    },
  },
  'v1.SecurityContext': {
    irrelevant: `${securityFields} capabilities privileged readOnlyRootFilesystem allowPrivilegeEscalation procMount`,
    usual: profiles,
  },
  'v1.Volume': {
    modelled: `persistentVolumeClaim csi ${networkFileSystems}`,
    irrelevant: 'name emptyDir gitRepo secret downwardAPI configMap projected image',
  },
  'v1.PersistentVolumeSpec': {
    modelled: `capacity local csi accessModes claimRef storageClassName nodeAffinity volumeMode ${networkFileSystems}`,
    irrelevant: 'persistentVolumeReclaimPolicy mountOptions volumeAttributesClassName',
  },
  'v1.NodeSpec': {
    modelled: 'unschedulable taints podCIDR',
    irrelevant: 'podCIDRs providerID configSource externalID',
  },
  // Only pods with fields that are not modelled depend on `features` and `declaredFeatures`.
  'v1.NodeStatus': {
    modelled: 'allocatable conditions addresses nodeInfo images runtimeHandlers',
    irrelevant:
      'capacity phase daemonEndpoints volumesInUse volumesAttached config features declaredFeatures',
  },
};

/** On an object of a dump, lists the paths of the fields that the schema lacks, separated by spaces. */
export const unknownFieldsAnnotation = 'drydock.dev/unknown-fields';

const wordsOf = (text = ''): readonly string[] => text.split(/\s+/);
const listed = new Map(
  Object.entries(placementFields).map(([type, { modelled, irrelevant }]) => [
    type,
    new Set([...wordsOf(modelled), ...wordsOf(irrelevant)]),
  ]),
);
const irrelevantNames = new Set(
  Object.values(placementFields).flatMap(({ irrelevant }) => wordsOf(irrelevant)),
);

interface Described {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
  readonly spec: unknown;
}

/** Returns paths such as `spec.containers.resources.claims`. */
export function findUnmodelledFields(
  kind: 'Pod' | 'Node' | 'PersistentVolume',
  { metadata, spec }: Described,
): readonly string[] {
  const unknown = (metadata.annotations?.[unknownFieldsAnnotation]?.split(' ') ?? []).filter((path) =>
    path.split('.').every((name) => !irrelevantNames.has(name)),
  );
  return [...new Set([...unlistedIn(spec, `v1.${kind}Spec`, 'spec'), ...unknown])];
}

/** Reports whether the source of a volume names its server. */
export function isRemote(volume: object): boolean {
  const { volumeAttributes } = mapOf(mapOf(volume)['csi']);
  return (
    sourcesWithServer.some((key) => key in volume) ||
    'server' in mapOf(volumeAttributes) ||
    'source' in mapOf(volumeAttributes)
  );
}

/** Appends the paths to `found`, and returns it. */
function unlistedIn(value: unknown, type: string, path: string, found: string[] = []): string[] {
  const [fields, names, struct] = [mapOf(value), listed.get(type)!, structNamed(type)];
  for (const name in fields) {
    const field = struct.byName.get(name);
    const inner = field && structNameOf(field.type);
    const hasFields = inner !== undefined && listed.has(inner);
    if (names.has(name) && !hasFields) continue;
    const [given, isUsual] = [fields[name], placementFields[type]!.usual?.[name]];
    for (const item of Array.isArray(given) ? given : [given]) {
      if (!isSet(item)) continue;
      if (!names.has(name) && !isUsual?.(item)) found.push(`${path}.${name}`);
      else if (hasFields) unlistedIn(item, inner, `${path}.${name}`, found);
    }
  }
  return found;
}

function structNameOf(type: FieldType): string | undefined {
  if (type.kind === 'list') return structNameOf(type.element);
  return type.kind === 'struct' ? type.struct.name : undefined;
}

function isSet(value: unknown): boolean {
  return isMap(value) ? Object.keys(value).length > 0 : (value ?? '') !== '';
}
