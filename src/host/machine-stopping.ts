import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { ConsoleLogger } from '../platform/os/console-logger.ts';
import { unitName } from './systemd.ts';

/** A host that is short of memory can take many seconds to start a program. */
const queryMillisMax = 15_000;
const attemptsMax = 3;
const pauseMillis = 200;
/** With a query and the handover, this fits into the minute that a server has to stop. */
const agentMillisMax = 40_000;

/** Reports whether systemd is shutting the host down. Returns false on hosts without systemd. */
export async function isMachineStopping(): Promise<boolean> {
  const state = await queryState(['is-system-running'], AbortSignal.timeout(queryMillisMax));
  if (state !== undefined) return state === 'stopping';
  // systemd creates this file early in a shutdown. It is weaker evidence, because it also exists during a boot.
  const isStopping = existsSync('/run/nologin');
  new ConsoleLogger().warn('failed to query systemd for a shutdown, using /run/nologin', { isStopping });
  return isStopping;
}

/**
 * Waits for an agent that has its own unit on this host. `After=` would give the same order, but would also keep the
 * agent from starting while the server has no quorum.
 */
export async function waitForAgentUnit(): Promise<void> {
  const timeout = AbortSignal.timeout(agentMillisMax);
  const isRunning = async (): Promise<boolean> =>
    ['active', 'deactivating'].includes((await queryState(['is-active', unitName('agent')], timeout)) ?? '');
  while (await isRunning()) await sleep(pauseMillis);
}

/** Returns the state that systemctl prints, or undefined if it keeps failing. */
async function queryState(args: readonly string[], signal: AbortSignal): Promise<string | undefined> {
  for (let attempt = 0; attempt < attemptsMax && !signal.aborted; attempt++) {
    // systemctl exits with an error for most states, so only its output counts. Without memory, execFile throws.
    const state = await new Promise<string>((resolve) => {
      execFile('systemctl', args, { signal }, (error, output) =>
        resolve(error?.code === 'ENOENT' ? 'offline' : output.trim()),
      );
    }).catch(() => '');
    if (state !== '' && state !== 'unknown') return state;
    await sleep(pauseMillis);
  }
  return undefined;
}
