import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { ObjectHistory, Track } from '../../../cluster/object-history.ts';

/** Returns the versions of an object that were current at `revision` or later, oldest first. */
export function versionsSince<T extends ApiObject>(
  track: Track<T> | undefined,
  revision: number,
): readonly T[] {
  if (track === undefined) return [];
  const first = track.findLastIndex((version) => version.revision <= revision);
  return track.slice(Math.max(0, first)).flatMap(({ object, isRemoval }) => (isRemoval ? [] : [object]));
}

/** Returns those versions for every built-in object that has had this kind and name. */
export function namesakesSince<T extends ApiObject>(
  history: ObjectHistory,
  {
    kind,
    namespace,
    name,
  }: { readonly kind: string; readonly namespace?: string | undefined; readonly name: string },
  revision: number,
): readonly T[] {
  return [...history.ofKind(kind)].flatMap((track) => {
    const { apiVersion, metadata } = track[0]!.object;
    const isNamesake = apiVersion === 'v1' && metadata.name === name && metadata.namespace === namespace;
    return isNamesake ? versionsSince(track as Track<T>, revision) : [];
  });
}
