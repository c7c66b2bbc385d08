/** The record of the release check. Rows are only appended, so that a later pass does not hide a failure. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';

/** A step or a test file, with the digests of the source that it depends on. */
export interface Check {
  readonly name: string;
  /** The digest of the core and of the features that it runs. */
  readonly product: string;
  /** The digest of its own files, such as the test and its helpers. */
  readonly inputs: string;
}

export interface Result extends Check {
  /** `retry` allows another run after a failure. `carried` extends the pass of an earlier commit to this source. */
  readonly outcome: 'passed' | 'failed' | 'retry' | 'carried';
  readonly commit: string;
  /** The unmet requirements of the tests that were skipped. */
  readonly leftOut: readonly string[];
  /** Why the check was retried, repeated or carried over, and what it could not compare. */
  readonly reason: string;
  /**
   * The machine time since the previous result of the same run, so that the rows add up although test files run side
   * by side. Undefined in the rows of 0.7.0 and earlier.
   */
  readonly seconds?: number | undefined;
}

const header = 'version\tname\toutcome\tcommit\tproduct\tinputs\tleft_out\treason\tseconds';
const rowPattern =
  /^(\S+)\t(\S+)\t(passed|failed|retry|carried)\t(\w+)\t(\w+)\t(\w+)\t(\S+)\t([^\t]+)(?:\t(\d+))?$/;

function formatRow(version: string, result: Result): string {
  const { name, outcome, commit, product, inputs, leftOut, reason, seconds } = result;
  const cells = [version, name, outcome, commit, product, inputs, leftOut.join(',') || '-', reason || '-'];
  return [...cells, ...(seconds === undefined ? [] : [seconds])].join('\t');
}

export class Results {
  readonly #file: string;
  readonly #version: string;
  #rows: Result[] = [];
  /** The lines of other versions. */
  #others: { readonly version: string; readonly name: string; readonly line: string }[] = [];

  /**
   * Reads the results of a version. Those of the previous version count for nothing here, but each stays in the file
   * until its check has run again, because the page of supported systems rests on them.
   */
  constructor(file: string, version: string) {
    this.#file = file;
    this.#version = version;
    this.#read();
  }

  #read(): void {
    const [file, version] = [this.#file, this.#version];
    [this.#rows, this.#others] = [[], []];
    const lines = existsSync(file) ? readFileSync(file, 'utf8').split(/\r?\n/) : [];
    for (const [index, line] of lines.entries()) {
      if (line === '' || line.startsWith('version\t')) continue;
      const [, rowVersion, name, outcome, commit, product, inputs, leftOut, reason, seconds] =
        rowPattern.exec(line) ?? [];
      if (rowVersion === undefined)
        throw new Error(
          `invalid result in ${file}:${index + 1}: restore the file, or pass another --results`,
        );
      if (rowVersion !== version) {
        this.#others.push({ version: rowVersion, name: name!, line });
        continue;
      }
      const row = { name, outcome, commit, product, inputs, reason: reason === '-' ? '' : reason };
      this.#rows.push({
        ...row,
        leftOut: leftOut === '-' ? [] : leftOut!.split(','),
        seconds: seconds === undefined ? undefined : Number(seconds),
      } as Result);
    }
  }

  /** Reads the file again first, because another step may be running beside this one. */
  add(result: Result): void {
    this.#read();
    this.#rows.push({ ...result, reason: result.reason.replaceAll(/\s+/g, ' ').trim() });
    const lines = this.#rows.map((row) => formatRow(this.#version, row));
    const names = new Set(this.#rows.map(({ name }) => name));
    const kept = this.#others
      .filter(({ version, name }) => version === this.#others.at(-1)!.version && !names.has(name))
      .map(({ line }) => line);
    writeFileSync(`${this.#file}.partial`, `${[header, ...kept, ...lines].join('\n')}\n`, { flush: true });
    renameSync(`${this.#file}.partial`, this.#file);
  }

  /** The results of this version, the oldest first. */
  get rows(): readonly Result[] {
    return this.#rows;
  }

  /** Returns the results of a check on any source, the oldest first. */
  historyOf({ name }: Check): readonly Result[] {
    return this.#rows.filter((row) => row.name === name);
  }

  /** Returns the latest result on the check's source. A reverted change therefore restores the earlier result. */
  currentOf(check: Check): Result | undefined {
    return this.historyOf(check).findLast(
      ({ product, inputs }) => product === check.product && inputs === check.inputs,
    );
  }
}
