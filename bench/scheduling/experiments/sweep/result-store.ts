import { createHash, randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { RunResult } from '../../runs/task.ts';

/** The results of a sweep, as one file per run in `DIRECTORY/runs`. A kill leaves each complete or absent. */
export class ResultStore {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = join(directory, 'runs');
  }

  /** Returns undefined if the result is absent or damaged, as after a power failure or a partial copy. */
  read(key: string): RunResult | undefined {
    let text: string;
    try {
      text = readFileSync(this.#pathOf(key), 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
    const json = text.slice(text.indexOf('"result":') + '"result":'.length, -'}\n'.length);
    return text === fileText(json) ? (JSON.parse(json) as RunResult) : undefined;
  }

  write(key: string, result: RunResult): void {
    mkdirSync(this.#directory, { recursive: true });
    // The name is unique, because several shards may share the directory.
    const temporary = join(this.#directory, `${randomUUID()}.tmp`);
    writeFileSync(temporary, fileText(JSON.stringify(result)));
    renameSync(temporary, this.#pathOf(key));
  }

  #pathOf(key: string): string {
    return join(this.#directory, `${key}.json`);
  }
}

function fileText(json: string): string {
  return `{"sha256":"${createHash('sha256').update(json).digest('hex')}","result":${json}}\n`;
}
