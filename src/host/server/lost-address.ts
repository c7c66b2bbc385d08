/**
 * Reports that a server's host no longer has the address at which the other hosts know the server.
 *
 * Invariant: an address that the host has never had is reported only while the server reaches no quorum. A
 * host name is never reported.
 */

import { isIP } from 'node:net';

import { hasQuorum } from '../../cluster/suspicion/decision.ts';
import type { StoreMembership } from '../../cluster/server/store.ts';
import type { Platform } from '../../platform/platform.ts';
import { isOwnAddress } from '../machine-address.ts';

/**
 * Node has no event for a change of addresses. Only `drydock status` uses the result, so it can be seconds
 * old.
 */
const pollMillis = 5000;
const subject = { component: 'server', object: 'advertised address' } as const;

/** Runs until `signal` aborts. `membership` returns undefined until the store has started. */
export async function reportLostAddress(
  { clock, lastingErrors }: Platform,
  address: string,
  membership: () => Pick<StoreMembership, 'contacts'> | undefined,
  signal: AbortSignal,
  isOwn = isOwnAddress,
): Promise<void> {
  if (isIP(address) === 0) return;
  let wasOwn = false;
  // A server behind NAT never has its address, but it reaches its peers.
  const isCutOff = async (): Promise<boolean> =>
    !hasQuorum(
      (
        await membership()
          ?.contacts()
          .catch(() => undefined)
      )?.peers ?? [],
    );
  do {
    if (await isOwn(address)) {
      wasOwn = true;
      lastingErrors?.clear(subject.component, subject.object);
    } else if (wasOwn || (await isCutOff())) {
      lastingErrors?.publish({
        ...subject,
        cause: `this host does not have the address ${address}, so the other hosts cannot reach this server`,
        remedy:
          'give the host that address again, or restart the server with --advertise-address and its current one',
        lifetimeMillis: 2 * pollMillis,
      });
    }
  } while (await clock.sleep(pollMillis, signal));
}
