/**
 * Runs the agent of `drydock server --agent` as a child process, so that its failure cannot stop the store member. The
 * child reads its settings from standard input, and stops when that closes, even if the server was killed.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { exponentialDelayMillis } from '../../base/exponential-delay.ts';
import { causeOf, transientMillisMax } from '../../platform/lasting-errors.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { lastingErrors } from '../../platform/os/os-platform.ts';
import { nodeCommand } from '../../platform/os/process/signals.ts';
import { removeDurably, writeFileAtomically } from '../files/atomic-file.ts';
import { ManagedProcess } from '../managed-process.ts';
import { scriptPath } from '../program.ts';

/** Exists in the data directory of a server that is a node too. */
const markerFile = 'runs-agent';

const restartMillisMin = 1000;
/** The longest delay between restarts. An agent that has run for this long restarts with the shortest delay again. */
const restartMillisMax = 30_000;
/** How long an agent may take to stop, in addition to the grace period of its pods. */
const stopMillisMax = 20_000;
/** How long the agent runs between two starts of a server that keeps failing. It renews its Lease in that time. */
const lingerMillis = 30_000;

interface ServerAgent {
  /** The server's data directory. */
  readonly directory: string;
  /** One line of text. */
  readonly settings: string;
  /** The time that its pods get when the host shuts down. */
  readonly graceMillis: number;
  /** Reports whether a failure of the server is a repeated one, which the agent should outlast. */
  outlivesFailure(): boolean;
}

/** Returns whether the server in `directory` runs an agent. Without the setting, it does as at its last start. */
export function runsAgent(directory: string, setting: boolean | undefined): boolean {
  return setting ?? existsSync(join(directory, markerFile));
}

export function recordRunsAgent(directory: string, isOn: boolean): void {
  if (isOn === runsAgent(directory, undefined)) return;
  if (isOn) writeFileAtomically(join(directory, markerFile), '');
  else removeDurably(join(directory, markerFile));
}

/**
 * Runs `runServer` and its agent until `signal` aborts or the server fails. The agent stops first, because it reports
 * the end of its pods through the API when the host shuts down. A server that cannot start must not take its node down,
 * so the agent runs for a while before the process exits to be restarted.
 */
export async function runWithAgent(
  options: ServerAgent,
  runServer: (signal: AbortSignal) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const [stopAgent, stopServer] = [new AbortController(), new AbortController()];
  if (signal.aborted) stopAgent.abort();
  signal.addEventListener('abort', () => stopAgent.abort(), { once: true });
  const agent = superviseAgent(options, stopAgent.signal).finally(() => stopServer.abort());
  try {
    await runServer(stopServer.signal);
  } catch (error) {
    if (options.outlivesFailure() && !signal.aborted) {
      const fields = { problem: causeOf(error), retryMillis: lingerMillis };
      new ConsoleLogger().error('the server failed again, running only its agent', fields);
      await sleep(lingerMillis, undefined, { signal }).catch(() => {});
    }
    throw error;
  } finally {
    stopAgent.abort();
    await agent;
  }
}

async function superviseAgent(options: ServerAgent, signal: AbortSignal): Promise<void> {
  const logger = new ConsoleLogger();
  for (let exits = 0; !signal.aborted; exits++) {
    const startedAt = performance.now();
    // Spawning fails, for example, when the host is out of memory or file descriptors.
    const status = await runChild(options, signal).catch((error: Error) => error.message);
    if (signal.aborted) return;
    if (performance.now() - startedAt > restartMillisMax) exits = 0;
    const delayMillis = exponentialDelayMillis(restartMillisMin, restartMillisMax, exits);
    lastingErrors.publish({
      component: 'agent',
      object: 'process',
      cause: `it keeps exiting (${status})`,
      remedy: 'run `drydock status` on that host for the cause',
      lifetimeMillis: delayMillis + transientMillisMax,
    });
    logger.error('the agent exited, restarting it', { status, retryMillis: delayMillis });
    await sleep(delayMillis, undefined, { signal }).catch(() => {});
  }
}

/** Resolves with the exit code or the signal that ended the agent. */
async function runChild(
  { directory, settings, graceMillis }: ServerAgent,
  signal: AbortSignal,
): Promise<string> {
  const agent = new ManagedProcess([...nodeCommand, scriptPath('drydock'), 'server-agent', directory], {
    stdio: ['pipe', 'inherit', 'inherit'],
    // With its own process group, Ctrl-C reaches only the server.
    detached: true,
    // Only the server reports its readiness to systemd.
    env: { ...process.env, NOTIFY_SOCKET: undefined },
  });
  // The agent may exit before it has read its settings, which `exited` reports.
  agent.child.stdin?.on('error', () => {}).write(`${settings}\n`);
  const stop = (): void => void agent.stop(graceMillis + stopMillisMax);
  signal.addEventListener('abort', stop, { once: true });
  try {
    return await agent.exited;
  } finally {
    signal.removeEventListener('abort', stop);
    agent.child.stdin?.destroy();
  }
}
