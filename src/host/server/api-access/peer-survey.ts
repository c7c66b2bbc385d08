/**
 * The requests with which a server that cannot use the store finds out about the others.
 *
 * Invariant: a peer is `silent` only if it may be part of a quorum that this server cannot see. A stopped one
 * reports no Leases.
 */

import { stalledHeader } from '../../../api/meta/store-members.ts';
import type { Lease } from '../../../api/types/coordination.ts';
import { tryHttpGet } from '../../../client/http-get.ts';
import { peerResponseMillisMax, type PeerReport } from '../../../cluster/virtual-ip/address-host.ts';
import { leaseNamespace } from '../../../cluster/virtual-ip/address-leases.ts';
import type { Address } from '../../../platform/network.ts';
import type { Platform } from '../../../platform/platform.ts';
import { probePort, receivesLargePackets } from './probe-holder.ts';

/**
 * Allows many attempts within `peerResponseMillisMax`, so that one failed request is not taken for silence.
 */
const retryMillis = 250;
/** A healthy server responds within milliseconds, and clients wait for this verdict. */
const stalledMillisMax = 1000;
/** The request fills a packet, as the response does, so that a link that carries only small ones fails it. */
const leasesPath = `/apis/coordination.k8s.io/v1/namespaces/${leaseNamespace}/leases?resourceVersion=0&padding=${'~'.repeat(1500)}`;

/** Only a response counts, or a refused connection, because a stopped server cannot be part of a quorum. */
export async function surveyPeer(platform: Platform, peer: Address): Promise<PeerReport> {
  const { clock } = platform;
  const endMillis = clock.monotonicMillis() + peerResponseMillisMax;
  do {
    const port = await probePort(peer);
    if (port !== 'open') return port === 'closed' ? [] : 'silent';
    const timeoutMillis = Math.max(retryMillis, endMillis - clock.monotonicMillis());
    const startMillis = clock.monotonicMillis();
    const response = await tryHttpGet(platform, peer, leasesPath, { tls: 'mutual', timeoutMillis });
    if (response?.status === 200) return (JSON.parse(response.text) as { items: readonly Lease[] }).items;
    // A peer that rejects this server's certificate would not report a successor.
    if (response !== undefined && response.status !== 401) return [];
    const hasTimedOut =
      response === undefined && clock.monotonicMillis() - startMillis > timeoutMillis - retryMillis / 2;
    if (hasTimedOut) return (await receivesLargePackets(peer)) ? 'slow' : 'silent';
  } while (clock.monotonicMillis() + retryMillis < endMillis && (await clock.sleep(retryMillis)));
  return 'silent';
}

export async function isPeerStalled(platform: Platform, peer: Address): Promise<boolean> {
  const options = { tls: 'mutual', timeoutMillis: stalledMillisMax, isShared: true } as const;
  return (await tryHttpGet(platform, peer, '/version', options))?.headers[stalledHeader] !== undefined;
}
