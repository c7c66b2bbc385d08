/**
 * Keeps the fault-free runs of a controller test on disk, so that a replay performs only its own run. A simulated run
 * is a function of the test, the request and the programs, so a stored record equals a new one.
 */

import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

import type { RunRecord, RunRequest } from '../../scenario/controller-run/run-record.ts';
import { hashOf, pruneEntries, writeEntry } from '../../runner/cache-files.ts';

interface StoredRuns {
  /** The hashes of the programs' files, by path. */
  readonly files: Record<string, string>;
  /** By the hash of the request. */
  readonly records: Record<string, RunRecord>;
}

const testsMax = 20;
const recordsMax = 100;

export class RunCache {
  readonly #directory: string;
  readonly #path: string;
  #runs: StoredRuns = { files: {}, records: {} };
  #hasChanged = false;

  /** `identity` is everything that the runs depend on, except for their requests and the programs' files. */
  constructor(directory: string, identity: unknown) {
    this.#directory = directory;
    this.#path = join(directory, `${hashOf(JSON.stringify(identity))}.json`);
  }

  /** Reads the stored runs, unless a program has changed since. */
  load(): void {
    try {
      const { files, records } = JSON.parse(readFileSync(this.#path, 'utf8')) as StoredRuns;
      if (Object.entries(files).every(([path, hash]) => hashOf(readFileSync(path)) === hash))
        this.#runs = { files, records: { ...records } };
    } catch {
      // If a file is missing or damaged, the runs are performed again.
    }
  }

  /** Identifies the version of the programs. */
  get programHashes(): readonly string[] {
    return Object.values(this.#runs.files).toSorted();
  }

  get(request: RunRequest): RunRecord | undefined {
    return this.#runs.records[hashOf(JSON.stringify(request))];
  }

  /** `programFiles` are the paths from which the run's programs were loaded, at `loadedAtMillis` or later. */
  add(request: RunRequest, record: RunRecord, programFiles: readonly string[], loadedAtMillis: number): void {
    const { files, records } = this.#runs;
    if (Object.keys(records).length >= recordsMax) return;
    for (const path of programFiles) {
      // If the user has edited the file meanwhile, it is unknown which version ran.
      if ((statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Infinity) > loadedAtMillis) return;
      files[path] ??= hashOf(readFileSync(path));
    }
    records[hashOf(JSON.stringify(request))] = record;
    this.#hasChanged = true;
  }

  /** Writes the runs, and removes those of the oldest tests. */
  save(): void {
    if (!this.#hasChanged) return;
    writeEntry(this.#path, JSON.stringify(this.#runs));
    pruneEntries(this.#directory, testsMax);
  }
}
