import { mapOf, textOf } from '../../api/formats/json.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import { readFileIfExists } from '../../kubelet/runtime/files.ts';
import { CredentialGate } from '../../platform/credential-gate.ts';
import { makeDurableDirectory } from '../../platform/durable-directory.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { writeSyncedFile } from '../backup/synced-file.ts';
import {
  digestOf,
  emptyList,
  isSameList,
  listVersion,
  matcherOf,
  mergeLists,
  parseObject,
  readList,
  type RevocationList,
} from './revocation-list.ts';

/** The file in the data directory of a server or an agent. It exists from the first revocation. */
export const revocationsFile = 'revocations.json';
/** How long the requests to a starting host wait for the cluster's list. The host then relies on its file. */
const catchUpMillisMax = 2000;

interface Contents {
  readonly list: RevocationList;
  /** On an agent, the list as a token that a server has signed. Otherwise empty. */
  readonly signed: string;
}

/** The revocations that one server or agent knows. */
export class HostRevocations {
  readonly gate = new CredentialGate();
  /** Called after each change of the list. */
  readonly listeners = new Set<() => void>();
  /** The digest of `list`. */
  digest: string;
  readonly #platform: Platform;
  readonly #directory: string;
  #contents: Contents;
  #saved: Contents;
  #saving: Promise<unknown> = Promise.resolve();
  #problem = '';

  /** @throws UserError if a later release wrote the file; DiskError */
  static async open(platform: Platform, directory: string): Promise<HostRevocations> {
    const path = `${directory}/${revocationsFile}`;
    await makeDurableDirectory(platform.disk, directory);
    const bytes = await readFileIfExists(platform.disk, path);
    // An earlier process may have been killed between renaming the file and syncing its directory.
    if (bytes !== undefined) await platform.disk.syncDirectory(directory);
    const stored = bytes === undefined ? { list: emptyList } : parseObject(bytes);
    if (Number(mapOf(stored['list'])['version']) > listVersion)
      throw new UserError(`cannot read ${path}, because a later release wrote it: upgrade drydock`);
    const list = readList(stored['list']);
    if (list === undefined)
      platform.logger.warn('the file of revocations is corrupt, fetching them again', { path });
    return new HostRevocations(platform, directory, {
      list: list ?? emptyList,
      signed: textOf(stored['signed']),
    });
  }

  private constructor(platform: Platform, directory: string, contents: Contents) {
    this.#platform = platform;
    this.#directory = directory;
    this.#contents = contents;
    this.#saved = contents;
    this.digest = digestOf(contents.list);
    this.gate.enforce(matcherOf(contents.list));
  }

  get list(): RevocationList {
    return this.#contents.list;
  }

  get signed(): string {
    return this.#contents.signed;
  }

  /** Delays requests until the returned function is called, but at most for `catchUpMillisMax`. */
  beginCatchUp(): () => void {
    const caughtUp = Promise.withResolvers<void>();
    const finish = (): void => {
      timer.cancel();
      this.gate.catchingUp = undefined;
      caughtUp.resolve();
    };
    const timer = this.#platform.clock.setTimer(catchUpMillisMax, finish);
    this.gate.catchingUp = caughtUp.promise;
    return finish;
  }

  /** Merges `other` and enforces the result at once, so that a failing disk cannot delay a revocation. */
  adopt(other: RevocationList, signed?: string): void {
    const list = mergeLists(this.list, other);
    if (signed !== undefined && signed !== this.signed && isSameList(list, other))
      this.#contents = { ...this.#contents, signed };
    if (isSameList(list, this.list)) return;
    this.#contents = { ...this.#contents, list };
    this.digest = digestOf(list);
    this.gate.enforce(matcherOf(list));
    this.#platform.logger.info('updated the revocations', { count: list.entries.length });
    for (const listener of this.listeners) listener();
  }

  /** Writes any changes to the file. Resolves with whether they are durable. */
  save(): Promise<boolean> {
    const saved = this.#saving.then(() => this.#write());
    // The caller handles the failure.
    this.#saving = saved.catch(() => {});
    return saved;
  }

  async #write(): Promise<boolean> {
    const { disk, logger } = this.#platform;
    const contents = this.#contents;
    if (contents === this.#saved) return true;
    const path = `${this.#directory}/${revocationsFile}`;
    try {
      await writeSyncedFile(disk, `${path}.next`, [encodeUtf8(`${JSON.stringify(contents)}\n`)]);
      await disk.rename(`${path}.next`, path);
      await disk.syncDirectory(this.#directory);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#platform.lastingErrors?.publish({
        component: 'revocations',
        object: path,
        cause: error.message,
        isImmediate: true,
      });
      if (error.message !== this.#problem)
        logger.warn('failed to save the revocations, retrying', { problem: error.message });
      this.#problem = error.message;
      return false;
    }
    this.#saved = contents;
    this.#problem = '';
    this.#platform.lastingErrors?.clear('revocations', path);
    return true;
  }
}
