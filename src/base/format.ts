import { UserError } from './user-error.ts';

/** Converts data from one version of a format to the next. */
export type Migration<T> = (data: T) => T;

/** The migration to a version that only adds optional parts. */
export function unchanged<T>(data: T): T {
  return data;
}

/**
 * A versioned format of stored or transmitted data. To change a format, append a migration, and describe the new
 * version in docs/design/formats.md.
 */
export class Format<T> {
  /** The newest version that this release reads. */
  readonly version: number;
  readonly #name: string;
  readonly #oldest: number;
  readonly #migrations: readonly Migration<T>[];

  /** The first migration converts from version `oldest`, and each later one from the result of the one before. */
  constructor(name: string, oldest: number, migrations: readonly Migration<T>[]) {
    this.version = oldest + migrations.length;
    this.#name = name;
    this.#oldest = oldest;
    this.#migrations = migrations;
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

  /** Converts `data` from `version` to the newest version. @throws UserError as `check` does */
  migrate(version: number, source: string, data: T): T {
    if (version === this.version) return data;
    this.check(version, source);
    let migrated = data;
    for (let i = version - this.#oldest; i < this.#migrations.length; i++)
      migrated = this.#migrations[i]!(migrated);
    return migrated;
  }
}
