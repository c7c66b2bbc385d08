/**
 * Resets the connections that lead through a Service to a server that has left the Service `kubernetes`. A client would
 * otherwise wait on its open connection for longer than the renewal deadline of its Lease, which is 10 s by default.
 *
 * Invariants
 *   R1  Connections are reset only while the proxy's rules no longer have the server, so a client's next one avoids it.
 *   R2  Direct connections to the server's host, such as those of Raft, are never reset.
 */

import type { EndpointSlice } from '../../api/types/service.ts';
import type { Informer } from '../../client/informer.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import type { ServiceProxy } from '../../proxy/service-proxy.ts';
import { formatAddress } from '../address.ts';
import { apiServersIn, isApiServerSlice } from '../api-servers.ts';
import { isLinkError } from './probes/probe-link.ts';

/** A server that stops on purpose serves for up to 1 s after it has left the Service, and then closes its connections. */
const drainMillis = 2000;
/** The proxy sends no event when it has caught up. This applies only while a reset is pending. */
const pollMillis = 250;
/** A command that has failed rarely works at once, and each attempt starts a process. */
const retryMillis = 5000;
const subject = { component: 'pod network', object: 'connections to lost servers' } as const;

interface ServerResetOptions {
  /** The caller runs it. */
  readonly slices: Informer<EndpointSlice>;
  readonly proxy: Pick<ServiceProxy, 'behindMillis'>;
  reset(server: Address): Promise<void>;
}

/** Runs until `signal` aborts. */
export async function resetWithdrawnServers(
  { clock, logger, lastingErrors }: Platform,
  { slices, proxy, reset }: ServerResetOptions,
  signal: AbortSignal,
): Promise<void> {
  const changes = new Wakeup(clock);
  /** The servers that may have connections. `dueMillis` is Infinity while one is an endpoint. */
  const used = new Map<string, { readonly server: Address; dueMillis: number }>();
  const changed = (slice: EndpointSlice): void => {
    const servers = isApiServerSlice(slice) && apiServersIn(slices.lister.list().filter(isApiServerSlice));
    if (!servers) return;
    const dueMillis = clock.monotonicMillis() + drainMillis;
    for (const entry of used.values()) entry.dueMillis = Math.min(entry.dueMillis, dueMillis);
    for (const server of servers) used.set(formatAddress(server), { server, dueMillis: Infinity });
    changes.notify();
  };
  slices.addHandler({ added: changed, updated: (_, after) => changed(after) });
  while (!signal.aborted) {
    for (const [name, entry] of used) {
      if (entry.dueMillis > clock.monotonicMillis() || proxy.behindMillis > 0) continue;
      try {
        await reset(entry.server);
        if (used.get(name) === entry) used.delete(name);
        lastingErrors?.clear(subject.component, subject.object);
        logger.info('reset connections to withdrawn server', { server: name });
      } catch (error) {
        if (!isLinkError(error)) throw error;
        entry.dueMillis = clock.monotonicMillis() + retryMillis;
        lastingErrors?.publish({ ...subject, cause: error.message, lifetimeMillis: 2 * retryMillis });
      }
    }
    const isPending = [...used.values()].some(({ dueMillis }) => dueMillis < Infinity);
    await changes.wait(isPending ? pollMillis : Infinity, signal);
  }
}
