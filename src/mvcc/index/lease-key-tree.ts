import type { Key } from '../types.ts';
import { KeyTree, type Rows } from './key-tree.ts';
import { KeyBuffer } from './packed-keys.ts';

class NoRows implements Rows<NoRows> {
  insert(): void {}

  remove(): void {}

  splitOff(): NoRows {
    return this;
  }

  append(): boolean {
    return true;
  }

  countLive(): number {
    return 0;
  }
}

/** The size of a lease's serial number, which precedes each of its keys in the tree. */
const serialBytes = 6;
const sought = new KeyBuffer();

/**
 * The keys that are attached to leases, in one tree that is ordered by lease and then by key. A lease is
 * identified by a serial number, which the caller assigns.
 */
export class LeaseKeyTree {
  readonly #tree = new KeyTree(new NoRows());

  has(serial: number, key: Key): boolean {
    return this.#tree.find(seek(serial, key)) !== undefined;
  }

  /** Adds a key. Returns false if the lease already has it. */
  add(serial: number, key: Key): boolean {
    this.#tree.open(seek(serial, key));
    return this.#tree.isNew;
  }

  /** Removes a key. Returns false if the lease does not have it. */
  delete(serial: number, key: Key): boolean {
    const leaf = this.#tree.find(seek(serial, key));
    if (leaf !== undefined) this.#tree.remove(leaf, this.#tree.openedAt);
    return leaf !== undefined;
  }

  /** Returns the first `max` keys of a lease that are not less than `from`. */
  list(serial: number, from: Key, max: number): Key[] {
    const found: Key[] = [];
    const walk = this.#tree.leaves(prefixOf(serial) + from, prefixOf(serial + 1), 'all');
    while (found.length < max && walk.next()) {
      for (let at = walk.from; at < walk.to && found.length < max; at++)
        found.push(walk.leaf.keys.text(at).slice(serialBytes));
    }
    return found;
  }
}

function prefixOf(serial: number): string {
  return String.fromCharCode(...seek(serial, '').units.subarray(0, serialBytes));
}

/** Fills `sought` with the tree's key for a key of a lease, and returns it. */
function seek(serial: number, key: Key): KeyBuffer {
  const units = sought.resize(serialBytes + key.length);
  for (let i = serialBytes - 1, rest = serial; i >= 0; i--, rest = Math.floor(rest / 256))
    units[i] = rest % 256;
  for (let i = 0; i < key.length; i++) units[serialBytes + i] = key.charCodeAt(i);
  return sought;
}
