/**
 * address-keeper/ runs the process that holds the addresses of load balancers on a server's host. Like the pods, it
 * outlives the server and its agent. This file is the server's side: it starts that process and exchanges lines of JSON
 * with it.
 */

import { resolve } from 'node:path';
import { createInterface } from 'node:readline';

import { exponentialDelayMillis } from '../../../base/exponential-delay.ts';
import { transientMillisMax, type LastingError } from '../../../platform/lasting-errors.ts';
import { processLogging, type Logging } from '../../../platform/os/console-logger.ts';
import { nodeCommand } from '../../../platform/os/process/signals.ts';
import { writeLines } from '../../../platform/os/standard-streams.ts';
import type { Platform } from '../../../platform/platform.ts';
import { Wakeup } from '../../../platform/wakeup.ts';
import { ManagedProcess } from '../../managed-process.ts';
import { scriptPath } from '../../program.ts';
import type { ServerConfig } from '../../supervisor/cluster-plan.ts';
import type { ApiAccess } from '../api-access/api-access.ts';
import { dismissKeeper } from './keeper-socket.ts';

const component = 'address keeper';
const restartMillisMin = 1000;
/** The longest delay between restarts. A keeper that has run for this long restarts with the shortest delay again. */
const restartMillisMax = 30_000;

/** What the server sends to its keeper, at the start and after each change. */
export interface KeeperSettings {
  readonly config: Pick<ServerConfig, 'name' | 'apiListen' | 'bindHost' | 'pkiDirectory'>;
  readonly access: ApiAccess;
  readonly logging: Logging;
  /** Whether the host is shutting down, so that its addresses should move. */
  readonly isLeaving: boolean;
}

/** What a keeper sends to its server after each change. */
export interface KeeperReport {
  readonly occupiedIps: readonly string[];
  readonly errors: readonly Pick<LastingError, 'object' | 'cause' | 'remedy'>[];
}

interface KeptServer {
  readonly directory: string;
  readonly config: ServerConfig;
  readonly access: () => ApiAccess;
}

export class KeeperSupervisor {
  occupiedIps: readonly string[] = [];
  readonly #platform: Platform;
  readonly #server: KeptServer;
  readonly #changed: Wakeup;
  /** Undefined until the server knows the cluster's Services. */
  #isNeeded: boolean | undefined;

  constructor(platform: Platform, server: KeptServer) {
    this.#platform = platform;
    this.#server = server;
    this.#changed = new Wakeup(platform.clock);
  }

  /** Sets whether the cluster has addresses for a keeper. Call it also when the servers have changed. */
  update(isNeeded: boolean): void {
    this.#isNeeded = isNeeded;
    this.#changed.notify();
  }

  /** Runs until `signal` aborts, and leaves the keeper running. It exits by itself when no address is left. */
  async run(handover: AbortSignal, signal: AbortSignal): Promise<void> {
    // Only root can assign addresses. The load balancer controller reports that.
    if (process.getuid?.() !== 0) return;
    const { clock, lastingErrors, logger } = this.#platform;
    while (this.#isNeeded === undefined && !signal.aborted) await this.#changed.wait(Infinity, signal);
    // An earlier keeper may belong to the cluster that a restore has replaced.
    if (this.#isNeeded === false) await dismissKeeper(this.#server.directory, 'release');
    for (let exits = 0; !signal.aborted;) {
      if (this.#isNeeded !== true) {
        await this.#changed.wait(Infinity, signal);
        continue;
      }
      const startMillis = clock.monotonicMillis();
      // Spawning fails, for example, when the host is out of memory or file descriptors.
      const status = await this.#runChild(handover, signal).catch((error: Error) => error.message);
      this.#apply({ occupiedIps: [], errors: [] });
      if (status === undefined) return;
      const hasFailed = status !== 'exit code 0';
      if (!hasFailed || clock.monotonicMillis() - startMillis > restartMillisMax) exits = 0;
      const retryMillis = exponentialDelayMillis(restartMillisMin, restartMillisMax, exits++);
      if (hasFailed) {
        logger.error('the address keeper exited, restarting it', { status, retryMillis });
        lastingErrors?.publish({
          component: 'virtual-ip',
          object: component,
          cause: `it keeps exiting (${status})`,
          remedy: "see the server's log for the cause",
          lifetimeMillis: retryMillis + transientMillisMax,
        });
      }
      await clock.sleep(retryMillis, signal);
    }
  }

  /** Resolves with the exit status, or with undefined if the keeper still runs when `signal` aborts. */
  async #runChild(handover: AbortSignal, signal: AbortSignal): Promise<string | undefined> {
    const { directory, config, access } = this.#server;
    // Only the journal can be kept open. A reader of any other output would wait for the keeper to exit.
    const log = 'JOURNAL_STREAM' in process.env ? 'inherit' : 'pipe';
    const keeper = new ManagedProcess(
      [...nodeCommand, scriptPath('drydock'), 'address-keeper', resolve(directory)],
      {
        stdio: ['pipe', 'pipe', log],
        detached: true,
        env: { ...process.env, NOTIFY_SOCKET: undefined },
      },
    );
    const { stdin, stdout, stderr } = keeper.child;
    void keeper.exited.then(() => this.#changed.notify());
    stdin?.on('error', () => {});
    stderr?.setEncoding('utf8').on('data', (text: string) => writeLines(process.stderr, text));
    const reports = stdout && createInterface({ input: stdout });
    reports?.on('line', (line) => this.#apply(JSON.parse(line) as KeeperReport));
    const { name, apiListen, bindHost, pkiDirectory } = config;
    const own = { name, apiListen, pkiDirectory, ...(bindHost !== undefined && { bindHost }) };
    for (let sent = ''; keeper.exitStatus === undefined; await this.#changed.wait(Infinity, signal)) {
      const settings: KeeperSettings = {
        config: own,
        access: access(),
        logging: processLogging(),
        isLeaving: handover.aborted,
      };
      const line = `${JSON.stringify(settings)}\n`;
      if (line !== sent) stdin?.write((sent = line));
      if (signal.aborted) break;
    }
    reports?.close();
    stdin?.end();
    stdout?.destroy();
    if (keeper.exitStatus === undefined) stderr?.destroy();
    keeper.child.unref();
    return keeper.exitStatus;
  }

  #apply({ occupiedIps, errors }: KeeperReport): void {
    this.occupiedIps = occupiedIps;
    const failures = errors.map((error) => ({ ...error, isImmediate: true }));
    this.#platform.lastingErrors?.replace(component, failures);
  }
}
