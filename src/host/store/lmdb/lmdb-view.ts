import type { Transaction } from 'lmdb';

import { assert } from '../../../base/assert.ts';
import type { BackendView, NamedValue, VisitRecord } from '../../../mvcc/backend.ts';
import { type Block, blockPosition, scanBlocks, withViews } from './lmdb-block-list.ts';
import { BlockReader } from './lmdb-block.ts';
import type { Environment } from './lmdb-environment.ts';
import { LmdbValues, type ValueChanges } from './lmdb-values.ts';

/**
 * A point-in-time view (L2 in lmdb-backend.ts). It reads pending blocks and values from memory, and the others
 * through a read transaction.
 */
export class LmdbView implements BackendView {
  readonly #blocks: readonly Block[];
  readonly #pending: ReadonlyMap<Block, Uint8Array>;
  readonly #values: LmdbValues;
  readonly #transaction: Transaction;
  readonly #read: (block: Block, transaction: Transaction) => Uint8Array;
  readonly #onClose: () => void;
  #closed = false;

  constructor(
    blocks: readonly Block[],
    pending: ReadonlyMap<Block, Uint8Array>,
    values: { readonly table: Environment['values']; readonly pending: readonly ValueChanges[] },
    transaction: Transaction,
    read: (block: Block, transaction: Transaction) => Uint8Array,
    onClose: () => void,
  ) {
    this.#onClose = onClose;
    this.#blocks = blocks;
    this.#pending = pending;
    this.#values = new LmdbValues(
      () => {
        assert(!this.#closed, 'read of a closed view');
        return { table: values.table, options: { transaction } };
      },
      () => values.pending,
    );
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
    scanBlocks(this.#blocks, (block) => this.#reader(block), fromMain, fromSub, endMain, withViews(visit));
  }

  value(name: string): Uint8Array | undefined {
    return this.#values.get(name);
  }

  values(prefix: string): Iterable<NamedValue> {
    return this.#values.list(prefix);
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
