import { statSync } from 'node:fs';
import { basename, relative } from 'node:path';

import { ApiError } from '../../api/meta/status.ts';
import { decodeText, InvalidTextError } from '../../base/decode-text.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { DiskError, NetworkError } from '../../platform/errors.ts';
import { causeOf } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { readBytesIfExists } from '../files/config-file.ts';
import { selectManifests, type ManifestFailure, type ManifestSelection } from './manifest-files.ts';
import { applyObjects, ManifestError, parseObjects } from './manifest-objects.ts';
import { hashOf, isOutdated, ManifestRecords, type ManifestCopy } from './manifest-records.ts';

/** Subdirectory of a server's data directory whose files are applied whenever they change. */
export const manifestsDirectory = 'manifests';

const pollMillis = 5_000;

/**
 * Applies the add-ons, and then the YAML and JSON files of a directory in name order. Reapplies a file after it
 * changes or fails, but never over a newer copy from another server. Objects are never deleted, because a server with
 * an empty directory must not remove what another server applied.
 */
export async function runManifestLoop(
  platform: Platform,
  client: ApiClient,
  directory: string,
  signal: AbortSignal,
  selection: ManifestSelection = {},
): Promise<void> {
  const { clock, lastingErrors, logger } = platform;
  const files = new Map<string, ManifestFile>();
  let logged: readonly ManifestFailure[] = [];
  while (!signal.aborted) {
    const selected = selectManifests(directory, selection);
    const failures = [...selected.failures];
    let records: Promise<ManifestRecords> | undefined;
    let hasAppliedAddon = false;
    for (const path of selected.paths) {
      const isAddon = selection.addonFiles?.includes(path) === true;
      const name = isAddon ? `add-on ${basename(path)}` : relative(directory, path);
      const file = files.getOrInsertComputed(path, () => new ManifestFile(platform, client, path, name));
      try {
        records ??= ManifestRecords.read(client);
        const isApplied = await file.sync(await records, { followsAddon: hasAppliedAddon });
        if (isAddon && isApplied) hasAppliedAddon = true;
        failures.push(...file.differences(await records));
      } catch (error) {
        // A failure in one file must not block the later ones.
        if (
          ![ApiError, NetworkError, DiskError, ManifestError, InvalidTextError].some(
            (type) => error instanceof type,
          )
        )
          platform.containment.contain('background-task', error, { task: 'manifests', path });
        const remedy = `the file's later objects are not applied either: correct it, or create ${basename(path)}.skip`;
        failures.push({ object: path, cause: causeOf(error), remedy });
      }
    }
    lastingErrors?.replace('manifests', failures);
    // Suppress repeats: a server that is still starting rejects requests for a while.
    for (const { object: path, cause: problem } of failures) {
      if (!logged.some(({ object, cause }) => object === path && cause === problem))
        logger.warn('failed to apply manifest, retrying', { path, problem });
    }
    logged = failures;
    await clock.sleep(pollMillis, signal);
  }
}

/** This server's copy of one file. */
class ManifestFile {
  readonly #platform: Platform;
  readonly #client: ApiClient;
  readonly #path: string;
  readonly #name: string;
  #copy: ManifestCopy | undefined;
  #text = '';
  /** A file is `edited` if it changed while this process ran. That shows the intent to apply it, whatever its age. */
  #state: 'found' | 'edited' | 'settled' = 'found';

  constructor(platform: Platform, client: ApiClient, path: string, name: string) {
    this.#platform = platform;
    this.#client = client;
    this.#path = path;
    this.#name = name;
  }

  /** Applies the file if that is due, and reports whether it did. A file that follows an add-on may override it. */
  async sync(
    records: ManifestRecords,
    { followsAddon }: { readonly followsAddon: boolean },
  ): Promise<boolean> {
    const copy = this.#read();
    if (copy === undefined || this.#state === 'settled') return false;
    const record = this.#state === 'edited' ? undefined : records.get(this.#name);
    const isRecorded = record?.hash === copy.hash;
    if (record !== undefined && !isRecorded && isOutdated(copy, record)) {
      this.#state = 'settled';
      return false;
    }
    const objects = parseObjects(this.#text, this.#path);
    // The record comes first, so that no other server reverts a file that was applied only in part.
    if (!isRecorded) await records.save(copy, { isComplete: false });
    this.#state = 'found';
    const keepsExisting = isRecorded && record.isComplete && !followsAddon;
    await applyObjects(this.#client, this.#path, objects, { keepsExisting });
    if (!keepsExisting) {
      await records.save(copy, { isComplete: true });
      this.#platform.logger.info('applied a manifest', { path: this.#path, objects: objects.length });
    }
    this.#state = 'settled';
    return !keepsExisting;
  }

  differences(records: ManifestRecords): readonly ManifestFailure[] {
    const record = records.get(this.#name);
    if (record === undefined || this.#copy === undefined || record.hash === this.#copy.hash) return [];
    return [
      {
        object: this.#path,
        cause: `it is not applied, because it differs from the newer ${this.#name} that ${record.server} applied`,
        remedy:
          'give all servers the same file, or for an add-on the same release; to apply this copy instead, touch it',
      },
    ];
  }

  #read(): ManifestCopy | undefined {
    const modifiedMillis = statSync(this.#path, { throwIfNoEntry: false })?.mtimeMs;
    if (modifiedMillis === undefined) return undefined;
    if (modifiedMillis === this.#copy?.modifiedMillis) return this.#copy;
    const bytes = readBytesIfExists(this.#path);
    if (bytes === undefined) return undefined;
    const text = decodeText(this.#path, bytes);
    if (this.#copy !== undefined) this.#state = 'edited';
    this.#text = text;
    // The stored records have the hash of the file with its byte order mark.
    const hash = hashOf(bytes.toString());
    this.#copy = { file: this.#name, server: this.#platform.hostname, hash, modifiedMillis };
    return this.#copy;
  }
}
