import { latestOf, reloadNow, type Reloadable } from '../../base/reloadable.ts';
import { UserError } from '../../base/user-error.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Credentials, KubeconfigContext } from '../files/kubeconfig-file.ts';
import { runPlugin, runPluginSync, type ExecCredential, type ExecPlugin } from './exec-plugin.ts';

/** Holds a context's CA and credentials. Those of a plugin are kept until they expire or a server rejects them. */
export class CredentialCache {
  readonly #trust: Reloadable<{ readonly ca: string }>;
  readonly #files: Reloadable<Credentials>;
  readonly #plugin: PluginState | undefined;

  /** Obtains the first credentials, so that a command fails before it starts its work. @throws UserError */
  constructor({ loadCa, loadCredentials, exec }: KubeconfigContext) {
    this.#trust = loadCa();
    this.#files = loadCredentials();
    this.#plugin = exec && { exec, cached: runPluginSync(exec), renewal: undefined };
  }

  get ca(): string {
    return latestOf(this.#trust).ca;
  }

  /** Rejects with a NetworkError if the plugin fails, so that callers retry as after a failed connection. */
  async current(): Promise<Credentials> {
    const plugin = this.#plugin;
    if (plugin === undefined) return latestOf(this.#files);
    return Date.now() < plugin.cached.expiryMillis ? plugin.cached : await renewOnce(plugin);
  }

  /** Replaces credentials that a server rejected. Returns whether the new ones differ. Rejects as `current`. */
  async replace(rejected: Credentials): Promise<boolean> {
    const plugin = this.#plugin;
    if (plugin !== undefined && rejected === plugin.cached) await renewOnce(plugin);
    const { authorization, client } = plugin?.cached ?? reloadNow(this.#files);
    return authorization !== rejected.authorization || client.cert !== rejected.client.cert;
  }
}

interface PluginState {
  readonly exec: ExecPlugin;
  cached: ExecCredential;
  /** The renewal in progress, which concurrent requests share. */
  renewal: Promise<Credentials> | undefined;
}

function renewOnce(plugin: PluginState): Promise<Credentials> {
  plugin.renewal ??= renew(plugin).finally(() => (plugin.renewal = undefined));
  return plugin.renewal;
}

async function renew(plugin: PluginState): Promise<Credentials> {
  try {
    plugin.cached = await runPlugin(plugin.exec);
    return plugin.cached;
  } catch (error) {
    throw error instanceof UserError ? new NetworkError('EOTHER', error.message, { cause: error }) : error;
  }
}
