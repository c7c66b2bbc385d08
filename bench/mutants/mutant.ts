/** This directory measures how well the simulator finds bugs. docs/design/mutation-testing.md describes it. */

/** Replaces text that occurs exactly once in a source file. */
export interface Edit {
  /** The path from the repository's root. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A realistic bug, planted at bundle time. */
export interface Mutant {
  /** Lowercase words with dashes. */
  readonly name: string;
  /** One sentence that describes the bug. */
  readonly about: string;
  /** The same bug in another system, such as `etcd-io/etcd#14370`. */
  readonly upstream?: string;
  readonly edits: readonly Edit[];
  /** Scenario files, as paths from the repository's root. Each must fail with the bug and pass without it. */
  readonly witnesses: readonly string[];
  /**
   * A witness is run with seeds from 1 to this number, until it fails. Defaults to 5. A regression scenario is
   * run only with the seed in its header.
   */
  readonly witnessSeeds?: number;
}

/** Returns the text of `file` with its edits applied. @throws Error unless each edit matches exactly once */
export function applyEdits({ name, edits }: Mutant, file: string, text: string): string {
  let edited = text;
  for (const { find, replace } of edits.filter((edit) => edit.file === file)) {
    const pieces = edited.split(find);
    if (pieces.length !== 2) {
      throw new Error(
        `cannot apply mutant ${name}: ${file} contains ${JSON.stringify(find)} ${pieces.length - 1} times instead of once; update its edit in bench/mutants/definitions/`,
      );
    }
    edited = pieces.join(replace);
  }
  return edited;
}
