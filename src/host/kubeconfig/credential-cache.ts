import { UserError } from '../../base/user-error.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Credentials, KubeconfigContext } from '../files/kubeconfig-file.ts';
import { runPlugin, runPluginSync, type ExecCredential } from './exec-plugin.ts';

/** How long token and certificate files are cached. They are replaced long before they expire. */
const fileMillisMax = 60_000;

/** Holds a user's credentials until they expire or a server rejects them. */
export class CredentialCache {
  readonly #context: KubeconfigContext;
  #cached: ExecCredential;
  /** The renewal in progress, which concurrent requests share. */
  #renewal: Promise<Credentials> | undefined;

  /** Obtains the first credentials, so that a command fails before it starts its work. @throws UserError */
  constructor(context: KubeconfigContext) {
    this.#context = context;
    this.#cached = context.exec === undefined ? this.#readFiles() : runPluginSync(context.exec);
  }

  /** Rejects with a NetworkError if the plugin fails, so that callers retry as after a failed connection. */
  async current(): Promise<Credentials> {
    return Date.now() < this.#cached.expiryMillis ? this.#cached : await this.#renewOnce();
  }

  /** Replaces credentials that a server rejected. Returns whether the new ones differ. Rejects as `current`. */
  async replace(rejected: Credentials): Promise<boolean> {
    const { authorization, client } = rejected === this.#cached ? await this.#renewOnce() : this.#cached;
    return authorization !== rejected.authorization || client.cert !== rejected.client.cert;
  }

  #renewOnce(): Promise<Credentials> {
    this.#renewal ??= this.#renew().finally(() => (this.#renewal = undefined));
    return this.#renewal;
  }

  async #renew(): Promise<Credentials> {
    const { exec } = this.#context;
    try {
      this.#cached = exec === undefined ? this.#readFiles() : await runPlugin(exec);
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      if (exec !== undefined) throw new NetworkError('EOTHER', error.message, { cause: error });
      // A file may be missing or inconsistent while it is being replaced. The old credentials may still work.
    }
    return this.#cached;
  }

  #readFiles(): ExecCredential {
    return { ...this.#context.readCredentials(), expiryMillis: Date.now() + fileMillisMax };
  }
}
