import { TaskScope } from '../../base/task-scope.ts';
import { Backoff } from '../../client/backoff.ts';
import type { Platform } from '../../platform/platform.ts';
import { containFailure, problemOf } from '../failures.ts';
import { listIfExists } from '../runtime/files.ts';
import { PluginClient, PluginError } from './plugin-client.ts';
import { registrationService } from './registration.ts';
import type { PluginHandler } from './registration.ts';

const pollMillis = 1_000;
const timeoutMillis = 10_000;
const retryBackoff = { baseMillis: 500, maxMillis: 10_000 };
/** The number of directory entries that one scan examines. */
const entriesMax = 256;

interface Socket {
  readonly path: string;
  readonly client: PluginClient<typeof registrationService>;
  readonly backoff: Backoff;
  state: 'new' | 'registering' | 'registered';
  retryAtMillis: number;
  unregister?: () => void;
}

/**
 * Registers the plugins whose sockets are in a directory or below it, and unregisters a plugin when its socket is
 * removed. The connection to each socket stays open, so that a plugin that restarts between two scans is noticed.
 */
export class PluginWatcher {
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #handlers: ReadonlyMap<string, PluginHandler>;
  readonly #sockets = new Map<string, Socket>();

  /** `handlers` are keyed by plugin type, such as `CSIPlugin`. */
  constructor(platform: Platform, directory: string, handlers: ReadonlyMap<string, PluginHandler>) {
    this.#platform = platform;
    this.#directory = directory;
    this.#handlers = handlers;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#platform;
    const scope = new TaskScope(signal);
    scope.add(async (scanSignal) => {
      do {
        try {
          this.#reconcile(await this.#scan(), scope);
          this.#platform.lastingErrors?.clear('plugins', this.#directory);
        } catch (error) {
          const problem = containFailure(this.#platform, 'background-task', error, {
            task: 'plugin watcher',
          });
          this.#platform.lastingErrors?.publish({
            component: 'plugins',
            object: this.#directory,
            cause: problem,
          });
          logger.warn('failed to list plugin sockets, retrying', { problem });
          await clock.sleep(retryBackoff.maxMillis, scanSignal);
        }
      } while (await clock.sleep(pollMillis, scanSignal));
    });
    try {
      await scope.join();
    } finally {
      for (const socket of this.#sockets.values()) this.#remove(socket);
      this.#platform.lastingErrors?.clear('plugins', this.#directory);
    }
  }

  async #scan(): Promise<readonly string[]> {
    const { disk, files } = this.#platform;
    const directories = [this.#directory];
    const paths: string[] = [];
    for (const directory of directories) {
      for (const name of await listIfExists(disk, directory)) {
        if (name.startsWith('.')) continue;
        if (paths.length + directories.length > entriesMax)
          throw new PluginError(
            `${this.#directory} has more than ${entriesMax} entries: remove the unused ones`,
          );
        const path = `${directory}/${name}`;
        const isDirectory =
          !this.#sockets.has(path) && (await files.describe(path, 'shown'))?.type === 'directory';
        (isDirectory ? directories : paths).push(path);
      }
    }
    return paths;
  }

  #reconcile(paths: readonly string[], scope: TaskScope): void {
    const { clock, random } = this.#platform;
    for (const path of paths) {
      if (this.#sockets.has(path)) continue;
      const client = new PluginClient(this.#platform, path, registrationService);
      this.#sockets.set(path, {
        path,
        client,
        backoff: new Backoff(random, retryBackoff),
        state: 'new',
        retryAtMillis: -Infinity,
      });
    }
    for (const socket of this.#sockets.values()) {
      const { path, state, client, retryAtMillis } = socket;
      if (state === 'registering') continue;
      if (!paths.includes(path)) this.#remove(socket);
      else if (state === 'new' ? clock.monotonicMillis() >= retryAtMillis : !client.channel.isConnected)
        scope.add((signal) => this.#register(socket, signal));
    }
  }

  #remove({ path, client, unregister }: Socket): void {
    this.#sockets.delete(path);
    this.#platform.lastingErrors?.clear('plugins', path);
    client.channel.close();
    unregister?.();
  }

  async #register(socket: Socket, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#platform;
    socket.state = 'registering';
    try {
      await this.#handshake(socket, signal);
      socket.state = 'registered';
      socket.backoff.reset();
      this.#platform.lastingErrors?.clear('plugins', socket.path);
    } catch (error) {
      const problem = containFailure(this.#platform, 'background-task', error, {
        task: 'plugin registration',
      });
      this.#platform.lastingErrors?.publish({
        component: 'plugins',
        object: socket.path,
        cause: problem,
        remedy: "repair the plugin's pod, or delete the socket if the plugin was removed",
      });
      if (!signal.aborted)
        logger.warn('failed to register plugin, retrying', { socket: socket.path, problem });
      socket.state = 'new';
      socket.retryAtMillis = clock.monotonicMillis() + socket.backoff.nextMillis();
    }
  }

  async #handshake(socket: Socket, signal: AbortSignal): Promise<void> {
    const { client, path, unregister } = socket;
    const options = { timeoutMillis, signal };
    const info = await client.call('GetInfo', {}, options);
    const endpoint = info.endpoint.replace(/^unix:\/\//, '') || path;
    try {
      const handler = this.#handlers.get(info.type);
      if (handler === undefined)
        throw new PluginError(`this kubelet does not support plugins of type ${JSON.stringify(info.type)}`);
      if (!endpoint.startsWith('/'))
        throw new PluginError(
          `invalid endpoint ${JSON.stringify(endpoint)}: expected the absolute path of a socket`,
        );
      socket.unregister = await handler({ ...info, endpoint }, signal);
      unregister?.();
    } catch (error) {
      // A rejected plugin usually exits without a response.
      await client.call('NotifyRegistrationStatus', { error: problemOf(error) }, options).catch(problemOf);
      throw error;
    }
    await client.call('NotifyRegistrationStatus', { pluginRegistered: true }, options);
    this.#platform.logger.info('plugin registered', { type: info.type, name: info.name, endpoint });
  }
}
