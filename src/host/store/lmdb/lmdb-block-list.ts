/** The in-memory list of a backend's blocks, which is sorted by revision (L4 in lmdb-backend.ts). */

import type { VisitInPlace, VisitRecord } from '../../../mvcc/backend.ts';
import type { BlockReader } from './lmdb-block.ts';

/** An immutable run of consecutive records (L2 in lmdb-backend.ts). */
export class Block {
  /** The block's first revision, which is its key. */
  readonly main: number;
  readonly sub: number;
  /** The block's contents, while they are in the heap. */
  bytes: Uint8Array | undefined;
  /** One byte per record, set to 1 if the record was deleted since the last seal. */
  dead: Uint8Array | undefined;
  deadCount = 0;

  constructor(main: number, sub: number, bytes?: Uint8Array) {
    this.main = main;
    this.sub = sub;
    this.bytes = bytes;
  }
}

const guessedBlocksMin = 64;
const guessError = 8;

/**
 * Returns the position of the last block that starts at or before the revision, or -1. No other block can
 * contain the revision.
 */
export function blockPosition(blocks: readonly Block[], main: number, sub: number): number {
  let low = 0;
  let high = blocks.length;
  if (high > guessedBlocksMin) {
    // Revisions are almost evenly distributed, so interpolation usually narrows the search to a few blocks
    // and avoids cache misses.
    const first = blocks[0]!.main;
    const guess = Math.floor(((main - first) / (blocks[high - 1]!.main - first)) * (high - 1));
    const below = guess - guessError;
    const above = guess + guessError;
    if (below > 0 && below < high && blocks[below]!.main < main) low = below;
    if (above >= 0 && above < high && blocks[above]!.main > main) high = above;
  }
  while (low < high) {
    const middle = (low + high) >>> 1;
    const block = blocks[middle]!;
    if (block.main < main || (block.main === main && block.sub <= sub)) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** Visits the records in a range. Returns false if `visit` stopped the scan. */
export function scanBlocks(
  blocks: readonly Block[],
  readerOf: (block: Block) => BlockReader,
  fromMain: number,
  fromSub: number,
  endMain: number,
  visit: VisitInPlace,
): boolean {
  for (
    let position = Math.max(0, blockPosition(blocks, fromMain, fromSub));
    position < blocks.length;
    position++
  ) {
    const block = blocks[position]!;
    if (block.main >= endMain) return true;
    const reader = readerOf(block);
    const { bytes, count } = reader;
    for (let i = reader.search(fromMain, fromSub); i < count; i++) {
      const main = reader.main(i);
      if (main >= endMain) return true;
      if (block.dead?.[i] === 1) continue;
      if (visit(main, reader.sub(i), bytes, reader.start(i), reader.end(i)) === false) return false;
    }
  }
  return true;
}

/** Adapts a visitor of records to `scanBlocks`. */
export function withViews(visit: VisitRecord): VisitInPlace {
  return (main, sub, bytes, start, end) => visit(main, sub, bytes.subarray(start, end));
}
