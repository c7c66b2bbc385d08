import {
  configuredRules,
  type EncryptionConfiguration,
} from '../../../apiserver/encryption/configured-rules.ts';
import type { EncryptionRules, EncryptionSource } from '../../../apiserver/encryption/encrypting-client.ts';
import { parseEncryptionConfiguration } from '../../../apiserver/encryption/parse-configuration.ts';
import { UserError } from '../../../base/user-error.ts';
import { readTextFile } from '../../../host/files/input-file.ts';
import { usageError } from '../../../host/options.ts';
import { osCiphers } from '../../../platform/os/crypto/ciphers.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ApiServerFlags } from './flag-table.ts';

const flag = 'encryption-provider-config';
const reloadMillis = 2000;

/** The keys of `--encryption-provider-config`. Without that flag, all objects are stored unencrypted. */
export class EncryptionFile implements EncryptionSource {
  readonly remedy = `add the provider and key that wrote it to --${flag}`;
  rules: EncryptionRules;
  readonly #platform: Platform;
  readonly #path: string | undefined;
  readonly #reloads: boolean;
  #text = '';
  /** The last error of a reload, which is logged only once. */
  #problem: string | undefined;

  /** @throws UserError */
  constructor(platform: Platform, flags: ApiServerFlags) {
    const path = String(flags[flag] ?? '');
    this.#platform = platform;
    this.#path = path === '' ? undefined : path;
    this.#reloads = flags[`${flag}-automatic-reload`] === true;
    if (this.#reloads && path === '') throw usageError(`--${flag}-automatic-reload requires --${flag}`);
    if (path !== '') this.#text = readTextFile(flag, path);
    this.rules = configuredRules(
      path === '' ? new Map() : parse(path, this.#text),
      osCiphers,
      platform.random,
    );
  }

  /** Reads the file again if automatic reloading is on. An invalid file leaves the keys unchanged. */
  async refresh(): Promise<void> {
    const path = this.#path;
    if (!this.#reloads || path === undefined) return;
    const { logger, random } = this.#platform;
    try {
      const text = readTextFile(flag, path);
      if (text !== this.#text) {
        this.rules = configuredRules(parse(path, text), osCiphers, random);
        this.#text = text;
        logger.info('reloaded the encryption configuration', { path });
      }
      this.#problem = undefined;
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      if (error.message === this.#problem) return;
      this.#problem = error.message;
      logger.error('failed to reload the encryption configuration, keeping the previous one', {
        error: error.message,
      });
    }
  }

  /** Reloads the file periodically until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    if (!this.#reloads) return;
    while (await this.#platform.clock.sleep(reloadMillis, signal)) await this.refresh();
  }
}

function parse(path: string, text: string): EncryptionConfiguration {
  const parsed = parseEncryptionConfiguration(text);
  if (parsed.ok) return parsed.value;
  throw usageError(`invalid --${flag} ${path}:${parsed.error.line}: ${parsed.error.message}`);
}
