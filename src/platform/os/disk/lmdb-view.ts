import type { Transaction } from 'lmdb';

import { assert } from '../../../base/assert.ts';
import { compareStrings } from '../../../base/order.ts';
import type { BackendView, VisitRecord } from '../../../mvcc/backend.ts';
import { type Block, blockPosition, scanBlocks } from './lmdb-block-list.ts';
import { BlockReader } from './lmdb-block.ts';

/**
 * A point-in-time view (L2 in lmdb-backend.ts). It reads pending blocks from memory and the others through a
 * read transaction.
 */
export class LmdbView implements BackendView {
  readonly #blocks: readonly Block[];
  readonly #pending: ReadonlyMap<Block, Uint8Array>;
  readonly #values: ReadonlyMap<string, Uint8Array>;
  readonly #transaction: Transaction;
  readonly #read: (block: Block, transaction: Transaction) => Uint8Array;
  readonly #onClose: () => void;
  #closed = false;

  constructor(
    blocks: readonly Block[],
    pending: ReadonlyMap<Block, Uint8Array>,
    values: ReadonlyMap<string, Uint8Array>,
    transaction: Transaction,
    read: (block: Block, transaction: Transaction) => Uint8Array,
    onClose: () => void,
  ) {
    this.#onClose = onClose;
    this.#blocks = blocks;
    this.#pending = pending;
    this.#values = values;
    this.#transaction = transaction;
    this.#read = read;
  }

  get(main: number, sub: number): Uint8Array | undefined {
    const block = this.#blocks[blockPosition(this.#blocks, main, sub)];
    if (block === undefined) return undefined;
    const reader = this.#reader(block);
    const i = reader.find(main, sub);
    return i === undefined ? undefined : reader.copy(i);
  }

  scan(fromMain: number, endMain: number, visit: VisitRecord, fromSub = 0): void {
    scanBlocks(this.#blocks, (block) => this.#reader(block), fromMain, fromSub, endMain, visit);
  }

  value(name: string): Uint8Array | undefined {
    return this.#values.get(name);
  }

  values(prefix: string): readonly (readonly [name: string, value: Uint8Array])[] {
    return valuesOf(this.#values, prefix);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#transaction.done();
    this.#onClose();
  }

  #reader(block: Block): BlockReader {
    assert(!this.#closed, 'read of a closed view');
    return new BlockReader(this.#pending.get(block) ?? this.#read(block, this.#transaction));
  }
}

/** Implements `BackendReader.values` on a map. */
export function valuesOf(
  values: ReadonlyMap<string, Uint8Array>,
  prefix: string,
): (readonly [name: string, value: Uint8Array])[] {
  return [...values].filter(([name]) => name.startsWith(prefix)).toSorted(([a], [b]) => compareStrings(a, b));
}
