import { assert } from '../base/assert.ts';
import { OrderedMap } from '../base/ordered-map.ts';
import type { Backend, BackendReader, BackendView, VisitRecord } from './backend.ts';

/** The size of a record's key, which counts towards `liveBytes`. */
export const recordKeyBytes = 17;

/** The contents of an in-memory backend. They are modified in place. */
class Tables implements BackendReader {
  /**
   * Records by main and then sub revision. Insertion order is ascending main, with gaps left by compaction.
   */
  readonly records = new Map<number, (Uint8Array | undefined)[]>();
  readonly named = new OrderedMap<Uint8Array>();
  count = 0;
  bytes = 0;
  lastMain = 0;

  get(main: number, sub: number): Uint8Array | undefined {
    return this.records.get(main)?.[sub];
  }

  scan(fromMain: number, endMain: number, visit: VisitRecord, fromSub = 0): void {
    const firstSub = (main: number): number => (main === fromMain ? fromSub : 0);
    // Iterates by revision if the range is dense. Below the compacted revision it is sparse, so iterates the
    // map instead.
    if (endMain - fromMain <= this.records.size) {
      for (let main = fromMain; main < endMain; main++) {
        if (!visitAll(main, this.records.get(main), firstSub(main), visit)) return;
      }
      return;
    }
    for (const [main, ofMain] of this.records) {
      if (main >= endMain) return;
      if (main >= fromMain && !visitAll(main, ofMain, firstSub(main), visit)) return;
    }
  }

  value(name: string): Uint8Array | undefined {
    return this.named.get(name);
  }

  values(prefix: string): readonly (readonly [string, Uint8Array])[] {
    const found: (readonly [string, Uint8Array])[] = [];
    const cursor = this.named.scan(prefix);
    while (cursor.next() && cursor.key.startsWith(prefix)) found.push([cursor.key, cursor.value]);
    return found;
  }
}

function visitAll(
  main: number,
  ofMain: readonly (Uint8Array | undefined)[] | undefined,
  fromSub: number,
  visit: VisitRecord,
): boolean {
  if (ofMain === undefined) return true;
  for (let sub = fromSub; sub < ofMain.length; sub++) {
    const record = ofMain[sub];
    if (record !== undefined && visit(main, sub, record) === false) return false;
  }
  return true;
}

/**
 * An in-memory Backend. Nothing is durable, and byte arrays are shared instead of copied. Tests use it, and
 * the simulated backend builds on it.
 */
export class MemoryBackend implements Backend {
  readonly #tables = new Tables();
  readonly failed: Promise<Error> = new Promise(() => {});

  get liveBytes(): number {
    return this.#tables.bytes;
  }

  get fileBytes(): number {
    return this.#tables.bytes;
  }

  get recordCount(): number {
    return this.#tables.count;
  }

  get(main: number, sub: number): Uint8Array | undefined {
    return this.#tables.get(main, sub);
  }

  put(main: number, sub: number, record: Uint8Array): void {
    const tables = this.#tables;
    assert(main >= tables.lastMain, 'revisions must ascend');
    tables.lastMain = main;
    tables.count++;
    tables.bytes += recordKeyBytes + record.length;
    const ofMain = tables.records.get(main);
    if (ofMain === undefined) {
      const first: (Uint8Array | undefined)[] = [];
      first[sub] = record;
      tables.records.set(main, first);
    } else {
      assert(sub >= ofMain.length, 'sub revisions must ascend');
      ofMain[sub] = record;
    }
  }

  delete(main: number, sub: number): void {
    const tables = this.#tables;
    const ofMain = tables.records.get(main);
    const record = ofMain?.[sub];
    assert(ofMain !== undefined && record !== undefined, () => `no record at ${main}.${sub}`);
    tables.count--;
    tables.bytes -= recordKeyBytes + record.length;
    ofMain[sub] = undefined;
    // The last slot always holds a record, so that an empty revision is detected without a search.
    while (ofMain.length > 0 && ofMain.at(-1) === undefined) ofMain.pop();
    if (ofMain.length === 0) tables.records.delete(main);
  }

  scan(fromMain: number, endMain: number, visit: VisitRecord, fromSub = 0): void {
    this.#tables.scan(fromMain, endMain, visit, fromSub);
  }

  value(name: string): Uint8Array | undefined {
    return this.#tables.value(name);
  }

  values(prefix: string): readonly (readonly [string, Uint8Array])[] {
    return this.#tables.values(prefix);
  }

  setValue(name: string, value: Uint8Array | undefined): void {
    const { named } = this.#tables;
    const old = named.get(name);
    if (old !== undefined) this.#tables.bytes -= name.length + old.length;
    if (value === undefined) {
      named.delete(name);
      return;
    }
    this.#tables.bytes += name.length + value.length;
    named.set(name, value);
  }

  commit(): void {
    // There is nothing to persist.
  }

  async flush(): Promise<void> {}

  async drained(): Promise<void> {}

  /** Copies the tables, but not the byte arrays in them. */
  view(): BackendView {
    const copy = new Tables();
    for (const [main, ofMain] of this.#tables.records) copy.records.set(main, [...ofMain]);
    for (const [name, value] of this.#tables.values('')) copy.named.set(name, value);
    return Object.assign(copy, { close: () => {} });
  }

  async close(): Promise<void> {}
}
