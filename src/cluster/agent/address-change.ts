/** Restarts an agent's components when its host has lost the node's address and has another one. */

import { runTogether } from '../../client/run-together.ts';
import type { Platform } from '../../platform/platform.ts';

const pollMillis = 3000;

export interface AddressAdapters {
  /**
   * Returns `current` if the host still has that address. Otherwise returns the address from which the host reaches
   * the servers, or undefined if it has none.
   */
  detectAddress(current: string): Promise<string | undefined>;
  /** Persists the node's new address. */
  saveAddress(address: string): void;
}

/**
 * Calls `run` with the node's address, and again whenever it changes, until `signal` aborts. Pods keep running in
 * between, as when the agent restarts. Without any address, as early in a boot, it waits for one.
 */
export async function followNodeAddress(
  { clock, logger }: Platform,
  first: string,
  adapters: AddressAdapters,
  run: (address: string, signal: AbortSignal) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  let address = first;
  let detected = await adapters.detectAddress(address);
  if (detected === undefined) {
    logger.warn('host has lost the node address, waiting until it reaches a server from another one', {
      address,
      remedy: 'if the servers have new addresses too, restart with --server',
    });
  }
  while (detected === undefined && (await clock.sleep(pollMillis, signal)))
    detected = await adapters.detectAddress(address);
  while (detected !== undefined && !signal.aborted) {
    if (detected !== address) {
      logger.warn('node address changed', { previous: address, address: detected });
      adapters.saveAddress(detected);
      address = detected;
    }
    detected = await runUntilMoved(clock, address, adapters, run, signal);
  }
}

/** Returns the new address, or undefined if `signal` aborted. */
async function runUntilMoved(
  clock: Platform['clock'],
  address: string,
  adapters: AddressAdapters,
  run: (address: string, signal: AbortSignal) => Promise<void>,
  signal: AbortSignal,
): Promise<string | undefined> {
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  let moved: string | undefined;
  const watch = async (stopping: AbortSignal): Promise<void> => {
    let previous: string | undefined;
    while (await clock.sleep(pollMillis, stopping)) {
      const detected = await adapters.detectAddress(address);
      // Two polls must agree, because a restarting network manager removes addresses briefly.
      if (detected !== undefined && detected !== address && detected === previous) {
        moved = detected;
        return abort();
      }
      previous = detected;
    }
  };
  signal.addEventListener('abort', abort);
  try {
    await runTogether([(stopping) => run(address, stopping), watch], stop.signal);
  } finally {
    signal.removeEventListener('abort', abort);
  }
  return moved;
}
