import { decodeUtf8 } from '../../../../src/base/bytes.ts';

/** The high word of a NaN that holds a reference. Its low three bits hold the type. */
const nanHead = 0x7ff8_0000;
const typeFlags: Readonly<Record<string, number>> = { object: 1, string: 2, function: 4 };

/**
 * The linear memory of a Go program, and the table of the host's values that it refers to (syscall/js). An
 * integer or a pointer has eight bytes. A string is a pointer and a length, and a slice adds a capacity.
 */
export class GoMemory {
  readonly #memory: { readonly buffer: ArrayBuffer };
  view: DataView;
  /** By ID. The first ones are predefined and never released. */
  readonly #values: unknown[];
  readonly #predefined: number;
  /** How many of Go's values refer to each ID. */
  readonly #counts: number[] = [];
  readonly #ids: Map<unknown, number>;
  readonly #freeIds: number[] = [];

  /** `runtime` is the object through which syscall/js receives callbacks. */
  constructor(memory: { readonly buffer: ArrayBuffer }, global: object, runtime: object) {
    this.#memory = memory;
    this.view = new DataView(memory.buffer);
    this.#values = [Number.NaN, 0, null, true, false, global, runtime];
    this.#predefined = this.#values.length;
    this.#ids = new Map(this.#values.map((value, id) => [value, id]));
  }

  /** Must be called after the memory has grown. */
  refresh(): void {
    this.view = new DataView(this.#memory.buffer);
  }

  integer(at: number): number {
    return this.view.getUint32(at, true) + this.view.getInt32(at + 4, true) * 2 ** 32;
  }

  setInteger(at: number, value: number): void {
    this.view.setUint32(at, value % 2 ** 32, true);
    this.view.setUint32(at + 4, Math.floor(value / 2 ** 32), true);
  }

  bytesAt(start: number, length: number): Uint8Array {
    return new Uint8Array(this.view.buffer, start, length);
  }

  /** Returns a view of the contents of a byte slice or a string. */
  bytes(at: number): Uint8Array {
    return this.bytesAt(this.integer(at), this.integer(at + 8));
  }

  string(at: number): string {
    return decodeUtf8(this.bytes(at));
  }

  value(at: number): unknown {
    const number = this.view.getFloat64(at, true);
    if (number === 0) return undefined;
    return Number.isNaN(number) ? this.#values[this.view.getUint32(at, true)] : number;
  }

  /** Returns the elements of a slice of references. */
  values(at: number): unknown[] {
    const start = this.integer(at);
    return Array.from({ length: this.integer(at + 8) }, (_, i) => this.value(start + 8 * i));
  }

  setValue(at: number, value: unknown): void {
    if (value === undefined || (typeof value === 'number' && value !== 0 && !Number.isNaN(value))) {
      this.view.setFloat64(at, value ?? 0, true);
      return;
    }
    let id = this.#ids.get(value);
    if (id === undefined) {
      id = this.#freeIds.pop() ?? this.#values.length;
      this.#values[id] = value;
      this.#ids.set(value, id);
    }
    this.#counts[id] = (this.#counts[id] ?? 0) + 1;
    this.view.setUint32(at, id, true);
    this.view.setUint32(at + 4, nanHead | (value === null ? 0 : (typeFlags[typeof value] ?? 0)), true);
  }

  /** Drops one of Go's references. */
  release(at: number): void {
    const id = this.view.getUint32(at, true);
    if (id < this.#predefined || --this.#counts[id]! > 0) return;
    this.#ids.delete(this.#values[id]);
    this.#values[id] = undefined;
    this.#freeIds.push(id);
  }
}
