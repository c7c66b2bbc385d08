import type { RunResult } from './task.ts';

const warningsMax = 30;

/** Selects the warnings to show. Of those of a policy that differ only in details, it keeps the first seed's. */
export class WarningFilter {
  readonly #lines = new Set<string>();
  /** The seed that first had each kind of warning. */
  readonly #seeds = new Map<string, number>();
  #omitted = 0;

  /** Returns the run's warnings that are new. */
  select({ report: { policy, seed }, warnings }: RunResult): readonly string[] {
    return warnings.filter((line) => {
      if (this.#lines.has(line)) return false;
      const kind = `${policy} ${line.replaceAll(/\d+|\(.*?\)/g, '')}`;
      if ((this.#seeds.get(kind) ?? seed) !== seed || this.#lines.size === warningsMax) {
        this.#omitted++;
        return false;
      }
      this.#seeds.set(kind, seed);
      this.#lines.add(line);
      return true;
    });
  }

  /** Returns a line that counts the omitted warnings, if there are any. */
  closingLines(): readonly string[] {
    return this.#omitted === 0 ? [] : [`further warnings of other runs are not shown: ${this.#omitted}`];
  }
}
