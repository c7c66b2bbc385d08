import { TaskScope } from '../../base/task-scope.ts';
import { Backoff } from '../../client/backoff.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { containFailure, problemOf } from '../failures.ts';
import { listIfExists } from '../runtime/files.ts';
import { PluginClient, PluginError } from './plugin-client.ts';
import { registrationService } from './registration.ts';
import type { PluginHandler } from './registration.ts';

/** The least time between scans. It applies while a plugin is unregistered or a directory cannot be watched. */
const pollMillis = 1_000;
/** Covers changes that cause no notification, such as a mount over the directory. */
const rescanMillis = 60_000;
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
  readonly #changed: Wakeup;
  /** The results of `Files.watch` for the directories of the last scan. */
  readonly #watches: ((() => void) | undefined)[] = [];

  /** `handlers` are keyed by plugin type, such as `CSIPlugin`. */
  constructor(platform: Platform, directory: string, handlers: ReadonlyMap<string, PluginHandler>) {
    this.#platform = platform;
    this.#directory = directory;
    this.#handlers = handlers;
    this.#changed = new Wakeup(platform.clock);
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, disk, logger } = this.#platform;
    const scope = new TaskScope(signal);
    scope.add(async (scanSignal) => {
      // Only a directory that exists can be watched.
      await disk.makeDirectory(this.#directory).catch(problemOf);
      while (!scanSignal.aborted) {
        try {
          this.#reconcile(await this.#scan(), scope);
          this.#platform.lastingErrors?.clear('plugins', this.#directory);
          await clock.sleep(pollMillis, scanSignal);
          if (this.#isIdle) await this.#changed.wait(rescanMillis, scanSignal);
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
      }
    });
    try {
      await scope.join();
    } finally {
      this.#unwatch();
      for (const socket of this.#sockets.values()) this.#remove(socket);
      this.#platform.lastingErrors?.clear('plugins', this.#directory);
    }
  }

  get #isIdle(): boolean {
    return (
      !this.#watches.includes(undefined) &&
      [...this.#sockets.values()].every(({ state }) => state === 'registered')
    );
  }

  #unwatch(): void {
    for (const stop of this.#watches.splice(0)) stop?.();
  }

  async #scan(): Promise<readonly string[]> {
    const { disk, files } = this.#platform;
    const directories = [this.#directory];
    const paths: string[] = [];
    this.#unwatch();
    for (const directory of directories) {
      this.#watches.push(files.watch(directory, () => this.#changed.notify()));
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
      client.channel.onDisconnected = () => this.#changed.notify();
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
      // A scan ignores the changes of a socket that is registering.
      this.#changed.notify();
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
