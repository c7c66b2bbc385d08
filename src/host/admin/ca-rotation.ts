/** The client side of `drydock certs rotate-ca`. The servers do the work, also if no command waits for it. */

import { join } from 'node:path';

import { ApiError } from '../../api/meta/status.ts';
import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import {
  labelOf,
  rotationPath,
  skipPath,
  type RotationStatus,
  describeStragglers,
  isSkippable,
} from '../../cluster/ca-rotation/rotation-api.ts';
import { NetworkError } from '../../platform/errors.ts';
import { OsClock } from '../../platform/os/os-clock.ts';
import { renewServerJoinToken } from '../backup/restore-token.ts';
import { readServerTokenFile } from '../backup/server-token.ts';
import { readRootKeys } from '../pki/root-key-files.ts';
import { kubeconfigFile } from '../server/server-files.ts';
import { connectAsAdministrator, requestJson, type Administrator } from './administrator.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { readServerConfig } from '../server/server-config.ts';

const pollMillis = 1000;
const requestTimeoutMillis = 30_000;

export interface WaitOptions {
  /** How long the same hosts may hold up a stage. */
  readonly timeoutMillis: number;
  /** Skips nodes and objects after that time, instead of failing. */
  readonly isForced: boolean;
  readonly onStatus: (status: RotationStatus) => void;
}

/**
 * Works only on a server's host, and with that server's kubeconfig. A rotation invalidates every other administrator
 * certificate, so this ensures that the user keeps access. All methods reject with UserError, ApiError or NetworkError.
 */
export class RotationClient {
  readonly #directory: string;
  readonly #pkiDirectory: string;
  #connection: { readonly text: string; readonly administrator: Administrator } | undefined;

  constructor(directory: string) {
    const config = readServerConfig(directory);
    if (config === undefined) {
      throw new UserError(
        `cannot rotate the CA: ${directory} has no server. Run this on a server's host, because only servers receive a kubeconfig for the new CA, or specify --server-dir`,
      );
    }
    if (config.bindHost === undefined)
      throw new UserError('cannot rotate the CA of a `drydock up` cluster: create a new cluster instead');
    this.#directory = directory;
    this.#pkiDirectory = config.pkiDirectory;
  }

  async status(): Promise<RotationStatus> {
    try {
      return (await this.#connect().client.read(rotationPath)) as RotationStatus;
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 404) throw error;
      throw new UserError(
        'cannot rotate the CA: this server lacks pki/ca.key. Copy that file from another server, and restart this one',
        { cause: error },
      );
    }
  }

  async startOrResume(graceSeconds: number | undefined, isPaused: boolean): Promise<void> {
    await this.#post(
      `${rotationPath}?pause=${isPaused}${graceSeconds === undefined ? '' : `&grace=${graceSeconds}`}`,
    );
  }

  /** Waits until the rotation is complete or has paused. Rejects if it makes no progress. */
  async wait({ timeoutMillis, isForced, onStatus }: WaitOptions): Promise<RotationStatus> {
    const clock = new OsClock();
    let last = { progress: '', atMillis: clock.monotonicMillis() };
    let respondedAtMillis = last.atMillis;
    for (; ; await clock.sleep(pollMillis)) {
      let status: RotationStatus;
      try {
        status = await this.status();
      } catch (error) {
        if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
        if (clock.monotonicMillis() - respondedAtMillis <= Math.max(timeoutMillis, requestTimeoutMillis))
          continue;
        throw new UserError(
          `failed to follow the CA rotation: ${error.message}. The servers continue it by themselves; see \`drydock certs rotate-ca --status\``,
          { cause: error },
        );
      }
      respondedAtMillis = clock.monotonicMillis();
      onStatus(status);
      const { stage, paused, waitingFor } = status;
      const progress = [stage, ...waitingFor.map(labelOf)].join();
      if (progress !== last.progress) last = { progress, atMillis: respondedAtMillis };
      if (waitingFor.length === 0 && (stage === 'complete' || paused)) return status;
      if (waitingFor.length === 0 || respondedAtMillis - last.atMillis <= timeoutMillis) continue;
      if (stage === 'complete') return status;
      if (!isForced || !waitingFor.every(isSkippable)) throw stalledError(status);
      await this.#post(`${skipPath}?stage=${stage}`);
    }
  }

  /** Lets servers join with the new server token for a day, like the first token of a cluster. */
  async enableServerToken(): Promise<void> {
    const token = readServerTokenFile(this.#directory, must(readRootKeys(this.#pkiDirectory)));
    if (token !== undefined) await renewServerJoinToken(this.#connect().client, token);
  }

  async #post(path: string): Promise<void> {
    await requestJson(this.#connect(), 'POST', path, requestTimeoutMillis);
  }

  /** Connects again whenever the server has rewritten its kubeconfig, which it does in every stage. */
  #connect(): Administrator {
    const kubeconfig = join(this.#directory, kubeconfigFile);
    const text = readTextIfExists(kubeconfig) ?? '';
    if (this.#connection?.text !== text)
      this.#connection = { text, administrator: connectAsAdministrator({ kubeconfig }) };
    return this.#connection.administrator;
  }
}

function stalledError({ stage, waitingFor }: RotationStatus): UserError {
  const remedy = waitingFor.every(isSkippable)
    ? 'To leave them behind, run this again with --force'
    : '--force does not skip a server: if one is lost, remove it with `drydock server remove`';
  return new UserError(
    `the CA rotation is in the stage ${stage}, and waits for ${describeStragglers(waitingFor)}. The old CA stays valid until they catch up, and the rotation then continues by itself. ${remedy}`,
  );
}
