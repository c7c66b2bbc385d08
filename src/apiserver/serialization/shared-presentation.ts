import { partialMetadata, type MetaVersion } from '../../api/meta/table.ts';
import { concatBytes, decodeUtf8 } from '../../base/bytes.ts';
import { encodedBytesOf, JsonValues } from '../../base/json-values.ts';
import type { Sliced } from '../../base/sliced.ts';
import type { SeenEvent } from '../watch/cache-event.ts';
import type { EncodedObject } from './encoded-object.ts';
import { mapInSlices } from './list-run.ts';
import type { ListHead } from './serializer.ts';

/**
 * Returns the methods of a Presentation that give a client in this process the watch cache's own objects, or with
 * `partialVersion` their metadata. Errors, bookmarks and objects that are not stored remain JSON.
 */
export function sharedPresentation(
  { kind, apiVersion }: Pick<ListHead, 'kind' | 'apiVersion'>,
  partialVersion?: MetaVersion,
) {
  const valueOf = (stored: EncodedObject): object =>
    partialVersion === undefined ? stored.clientObject : partialMetadata(stored.outline, partialVersion);
  return {
    object: (object: EncodedObject) => new JsonValues([valueOf(object)], object.byteLength),
    event: ({ type, object }: SeenEvent) =>
      new JsonValues([{ type, object: valueOf(object) }], object.byteLength),
    *list(objects: readonly EncodedObject[], metadata: ListHead['metadata']): Sliced<readonly JsonValues[]> {
      const items = yield* mapInSlices(objects, valueOf);
      const bytes = objects.reduce((sum, { byteLength }) => sum + byteLength, 0);
      return [new JsonValues([{ kind, apiVersion, metadata, items }], bytes)];
    },
  };
}

/** Joins the frames of watch events into one chunk. If any has values, the others are parsed. */
export function concatFrames(frames: readonly Uint8Array[]): Uint8Array {
  if (frames.length === 1 || !frames.some((frame) => frame instanceof JsonValues)) return concatBytes(frames);
  return new JsonValues(
    frames.map((frame): unknown =>
      frame instanceof JsonValues ? frame.parsed[0] : JSON.parse(decodeUtf8(frame)),
    ),
    frames.reduce((bytes, frame) => bytes + encodedBytesOf(frame), 0),
  );
}
