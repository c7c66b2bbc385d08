import { createHash, randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The results of a sweep, as one file per run in `DIRECTORY/runs`. A kill leaves each complete or absent. */
export class ResultStore<Result> {
  protected readonly directory: string;
  #isCreated = false;

  constructor(directory: string) {
    this.directory = join(directory, 'runs');
  }

  /** Returns undefined if the result is absent or damaged, as after a power failure or a partial copy. */
  read(key: string): Result | undefined {
    const path = this.#pathOf(key);
    if (statSync(path, { throwIfNoEntry: false }) === undefined) return undefined;
    const text = readFileSync(path, 'utf8');
    const json = text.slice(text.indexOf('"result":') + '"result":'.length, -'}\n'.length);
    return text === fileText(json) ? (JSON.parse(json) as Result) : undefined;
  }

  /** Reports whether this store has the result. If only one of `others` has it, it is copied from there. */
  has(key: string, others: readonly ResultStore<Result>[] = []): boolean {
    for (const store of [this, ...others]) {
      const result = store.read(key);
      if (result === undefined) continue;
      if (store !== this) this.write(key, result);
      return true;
    }
    return false;
  }

  write(key: string, result: Result): void {
    if (!this.#isCreated) mkdirSync(this.directory, { recursive: true });
    this.#isCreated = true;
    // The name is unique, because several shards may share the directory.
    const temporary = join(this.directory, `${randomUUID()}.tmp`);
    writeFileSync(temporary, fileText(JSON.stringify(result)));
    renameSync(temporary, this.#pathOf(key));
  }

  delete(key: string): void {
    rmSync(this.#pathOf(key), { force: true });
  }

  #pathOf(key: string): string {
    return join(this.directory, `${key}.json`);
  }
}

function fileText(json: string): string {
  return `{"sha256":"${createHash('sha256').update(json).digest('hex')}","result":${json}}\n`;
}
