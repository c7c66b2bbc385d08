import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { isMirror } from '../../../api/pods/annotations.ts';
import type { Pod } from '../../../api/types/pod.ts';

interface Reference {
  readonly resource: string;
  readonly name: string;
}

/** Returns the objects in a pod's namespace that its node may read because of it. */
export function referencesOf(pod: Pod): readonly Reference[] {
  // The node creates mirror pods itself, so they must not grant it any access.
  return isMirror(pod) ? [] : namedObjects(pod);
}

/** Returns the objects that a pod references in its namespace. */
export function namedObjects(pod: Pod): readonly Reference[] {
  const { spec, status } = pod as unknown as Readonly<Record<string, JsonMap>>;
  const found = new Map<string, Reference>();
  const add = (resource: string, given: unknown): void => {
    const name = textOf(given);
    if (name !== '') found.set(`${resource} ${name}`, { resource, name });
  };
  const { serviceAccountName, imagePullSecrets, volumes, resourceClaims } = mapOf(spec);
  add('serviceaccounts', serviceAccountName);
  for (const secret of maps(imagePullSecrets)) add('secrets', secret['name']);
  for (const source of environmentSources(mapOf(spec))) {
    for (const ref of ['secretRef', 'secretKeyRef']) add('secrets', mapOf(source[ref])['name']);
    for (const ref of ['configMapRef', 'configMapKeyRef']) add('configmaps', mapOf(source[ref])['name']);
  }
  for (const volume of maps(volumes)) {
    const sources = maps(mapOf(volume['projected'])['sources']);
    for (const { name } of volumeSecrets(volume)) add('secrets', name);
    for (const { secret } of sources) add('secrets', mapOf(secret)['name']);
    for (const { configMap } of [volume, ...sources]) add('configmaps', mapOf(configMap)['name']);
    const ephemeralClaim =
      volume['ephemeral'] === undefined ? '' : `${pod.metadata.name}-${textOf(volume['name'])}`;
    add('persistentvolumeclaims', mapOf(volume['persistentVolumeClaim'])['claimName'] ?? ephemeralClaim);
  }
  const { resourceClaimStatuses, extendedResourceClaimStatus } = mapOf(status);
  for (const claim of [...maps(resourceClaims), ...maps(resourceClaimStatuses)]) {
    add('resourceclaims', claim['resourceClaimName']);
  }
  add('resourceclaims', mapOf(extendedResourceClaimStatus)['resourceClaimName']);
  return [...found.values()];
}

/**
 * Returns the secrets needed to mount a pod's volume or a PersistentVolume's spec. A secret without a
 * namespace is in the pod's.
 */
export function volumeSecrets(
  source: JsonMap,
): readonly { readonly name: string; readonly namespace?: string }[] {
  const { secret, azureFile, csi } = source;
  const { secretName, secretNamespace } = mapOf(azureFile);
  const refs = [
    { name: mapOf(secret)['secretName'] },
    { name: secretName, namespace: secretNamespace },
    ...['nodePublishSecretRef', 'nodeStageSecretRef', 'nodeExpandSecretRef'].map((ref) =>
      mapOf(mapOf(csi)[ref]),
    ),
    ...Object.values(source).map((one) => mapOf(mapOf(one)['secretRef'])),
  ];
  return refs
    .filter(({ name }) => textOf(name) !== '')
    .map(({ name, namespace }) => ({
      name: textOf(name),
      ...(textOf(namespace) !== '' && { namespace: textOf(namespace) }),
    }));
}

/** Returns the `envFrom` and `valueFrom` sources of all containers. */
function environmentSources(spec: JsonMap): readonly JsonMap[] {
  const containers = ['initContainers', 'containers', 'ephemeralContainers'].flatMap((list) =>
    maps(spec[list]),
  );
  return containers.flatMap(({ env, envFrom }) => [
    ...maps(envFrom),
    ...maps(env).map(({ valueFrom }) => mapOf(valueFrom)),
  ]);
}

function maps(list: unknown): readonly JsonMap[] {
  return listOf(list).map(mapOf);
}
