import { defineLimit } from '../../base/limits.ts';
import type { MemoryHolder, Sized } from '../requests/held-memory.ts';

/** A chunk of a watch ends with the event that reaches this size. */
export const chunkBytesMax = defineLimit('apiserver.watch-chunk-bytes', 64 * 1024, [1, 4096]);

/** The objects or missed changes that a watch sends before live events. They are encoded as the client reads. */
export interface Backlog {
  readonly isEmpty: boolean;
  /** Returns the frames of the next chunk, which are none if the client's selectors match none of its items. */
  take(): { readonly frames: readonly Uint8Array[]; readonly examinedBytes: number };
  chargeTo(holder: MemoryHolder): void;
}

/** `lastFrame` is encoded last, because the first frame that is encoded carries the columns of a Table. */
export function backlogOf<T extends Sized>(
  items: readonly T[],
  frameOf: (item: T) => Uint8Array | undefined,
  lastFrame?: () => Uint8Array,
): Backlog {
  // Reversed, so that an item is no longer retained once it has been sent.
  const unsent = items.toReversed();
  let isEmpty = unsent.length === 0 && lastFrame === undefined;
  let charged: MemoryHolder | undefined;
  return {
    get isEmpty() {
      return isEmpty;
    },
    take() {
      const frames: Uint8Array[] = [];
      let examinedBytes = 0;
      while (examinedBytes < chunkBytesMax.value && unsent.length > 0) {
        const item = unsent.pop()!;
        charged?.release(item);
        examinedBytes += item.byteLength;
        const frame = frameOf(item);
        if (frame !== undefined) frames.push(frame);
      }
      isEmpty = unsent.length === 0;
      if (isEmpty && lastFrame !== undefined) frames.push(lastFrame());
      return { frames, examinedBytes };
    },
    chargeTo(holder) {
      charged = holder;
      for (const item of unsent) holder.hold(item);
    },
  };
}
