/**
 * src/migrations has one file for each stored format, with its version and the conversions from what earlier releases
 * wrote. docs/design/formats.md describes them.
 *
 * Invariants:
 * - A conversion is a pure function that runs when the data is read, so other code sees only the current shape.
 * - It goes by the shape of the data and leaves the current shape as it is, so it may run any number of times.
 * - It leaves corrupt data to the reader's validation.
 */

import { UserError } from '../base/user-error.ts';

/** A versioned format of stored or transmitted data. */
export class Format {
  /** The newest version that this release reads. */
  readonly version: number;
  readonly #name: string;
  readonly #oldest: number;

  constructor(name: string, version: number, oldest = 1) {
    this.version = version;
    this.#name = name;
    this.#oldest = oldest;
  }

  /** Returns why this release cannot read `version`, or undefined if it can. `source` names the data. */
  problemWith(version: unknown, source: string): string | undefined {
    if (typeof version !== 'number' || !Number.isSafeInteger(version))
      return `${source} has no valid ${this.#name} version`;
    const found = `${source} has ${this.#name} version ${version}`;
    if (version > this.version)
      return `${found}, from a newer release of drydock. This release reads up to version ${this.version}: use the newer release`;
    if (version < this.#oldest)
      return `${found}. This release reads version ${this.#oldest} and later: upgrade through an earlier release of drydock`;
    return undefined;
  }

  /** @throws UserError if this release cannot read `version` */
  check(version: unknown, source: string): void {
    const problem = this.problemWith(version, source);
    if (problem !== undefined) throw new UserError(problem);
  }
}
