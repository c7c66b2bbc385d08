import type { Pod } from '../api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../api/types/storage.ts';
import type { Volume } from '../api/types/volumes.ts';

/** Returns the key of the claim behind a pod's volume, or undefined if it has none. */
export function claimKeyOf(
  { metadata }: Pod,
  { name, persistentVolumeClaim, ephemeral }: Volume,
): string | undefined {
  const claim = ephemeral === undefined ? persistentVolumeClaim?.claimName : `${metadata.name}-${name}`;
  return claim === undefined ? undefined : `${metadata.namespace}/${claim}`;
}

/** Returns the pods that use each claim, by the claim's key. */
export function podsByClaim(pods: readonly Pod[]): ReadonlyMap<string, readonly Pod[]> {
  const byClaim = new Map<string, Pod[]>();
  for (const pod of pods) {
    for (const key of new Set((pod.spec.volumes ?? []).flatMap((volume) => claimKeyOf(pod, volume) ?? []))) {
      if (byClaim.get(key)?.push(pod) === undefined) byClaim.set(key, [pod]);
    }
  }
  return byClaim;
}

/** Returns the type of a pod's volume and the name of its source, such as `secret tls`. */
export function volumeSourceText(volume: Volume): string {
  const type = Object.keys(volume).find((field) => field !== 'name') ?? '';
  const { configMap, secret, hostPath, image } = volume;
  return `${type} ${configMap?.name ?? secret?.secretName ?? hostPath?.path ?? image?.reference ?? ''}`.trim();
}

/** Returns the size of a claim's volume, or the requested size before it is bound. */
export function claimSizeOf({ spec, status }: PersistentVolumeClaim): string {
  return status?.capacity?.['storage'] ?? spec.resources?.requests?.['storage'] ?? '';
}

/** Returns where a volume's data is, such as `h2:/var/lib/drydock/volumes/data`. */
export function locationOf({ spec }: PersistentVolume): string {
  const nodes = (spec.nodeAffinity?.required?.nodeSelectorTerms ?? [])
    .flatMap(({ matchExpressions = [], matchFields = [] }) => [...matchExpressions, ...matchFields])
    .filter(
      ({ key, operator }) => operator === 'In' && ['kubernetes.io/hostname', 'metadata.name'].includes(key),
    )
    .flatMap(({ values = [] }) => values);
  const source = spec.local?.path ?? spec.hostPath?.path ?? spec.csi?.driver ?? '';
  return [nodes.join(', '), source].filter((text) => text !== '').join(':');
}
