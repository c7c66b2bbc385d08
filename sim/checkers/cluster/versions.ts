import { Fifo } from '../../core/fifo.ts';

/** The number of replaced versions that are retained. */
const replacedMax = 20_000;

/** The recent versions of some objects, for checking a decision against what its author may have seen. */
export class Versions<T> {
  /** Oldest first. An undefined value is a deletion. */
  readonly #byKey = new Map<string, { readonly revision: number; readonly value: T | undefined }[]>();
  /** The key of each replaced version, in the order of replacement. */
  readonly #replaced = new Fifo<string>();
  #horizon = 0;

  /** Reports whether all versions from `revision` on are still retained. */
  reaches(revision: number): boolean {
    return revision >= this.#horizon;
  }

  keys(): Iterable<string> {
    return this.#byKey.keys();
  }

  add(key: string, revision: number, value: T | undefined): void {
    const versions = this.#byKey.get(key) ?? [];
    this.#byKey.set(key, versions);
    if (versions.push({ revision, value }) > 1) this.#replaced.push(key);
    if (this.#replaced.size > replacedMax) this.#dropOldest(this.#replaced.shift()!);
  }

  /** Returns the revision of the key's latest version, or 0 if it has none. */
  changedAt(key: string): number {
    return this.#byKey.get(key)?.at(-1)?.revision ?? 0;
  }

  existedAt(key: string, revision: number): boolean {
    return this.#byKey.get(key)?.findLast((version) => version.revision <= revision)?.value !== undefined;
  }

  /** Returns the versions that were current at `revision` or later, oldest first. */
  since(key: string, revision: number): readonly T[] {
    const versions = this.#byKey.get(key) ?? [];
    const first = versions.findLastIndex((version) => version.revision <= revision);
    return versions.slice(Math.max(0, first)).flatMap(({ value }) => (value === undefined ? [] : [value]));
  }

  #dropOldest(key: string): void {
    const versions = this.#byKey.get(key)!;
    versions.shift();
    this.#horizon = versions[0]!.revision;
    if (versions.length === 1 && versions[0]!.value === undefined) this.#byKey.delete(key);
  }
}
