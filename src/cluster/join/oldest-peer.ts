/**
 * Keeps this release from running beside servers that are too old for it. `--force` does not override this, because no
 * code handles such servers. Every server since 0.7.0 reports `oldestPeerRelease`, so one that does not is too old.
 */

import { mapOf } from '../../api/formats/json.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import { readAll } from '../../client/server-pool.ts';
import { httpsUrl } from '../address.ts';
import { bearerHeader, type DiscoveredCluster } from './discovery.ts';
import type { JoinToken } from './join-token.ts';

/** The oldest release whose hosts can run beside this one. */
export const oldestPeerRelease = '0.7.0';
/** A server reports `oldestPeerRelease` at this path. Every client may read `/version`. */
export const oldestPeerPath = '/version?oldest-peer';
/** A joining server sends `oldestPeerRelease` in this header. */
export const oldestPeerHeader = 'drydock-oldest-peer';

/** Returns the cause and the remedy for `subject`, which is from a release that is too old. */
export function tooOldMessage(subject: string): string {
  return `${subject} is from a release of drydock before ${oldestPeerRelease}. Nothing was changed. Upgrade all hosts to ${oldestPeerRelease} first, or disable drydock on all hosts, reboot them, and then install the new release on each`;
}

/** `response` is the body that a server returns for `oldestPeerPath`. */
export function isOfOldServer(response: string): boolean {
  return !('oldestPeerRelease' in mapOf(JSON.parse(response)));
}

/** Returns unless the server through which this host joins is too old. @throws UserError */
export async function guardJoin({ platform, server }: DiscoveredCluster, token: JoinToken): Promise<void> {
  const headers = { authorization: bearerHeader(token) };
  const request = { method: 'GET', path: oldestPeerPath, headers, body: emptyBytes };
  const response = await platform.network.http.request(server, request, {
    tls: 'unnamed',
    timeoutMillis: 10_000,
  });
  const text = decodeUtf8(await readAll(response));
  // The join itself reports a token that is rejected.
  if (response.status === 200 && isOfOldServer(text))
    throw new UserError(`cannot join: ${tooOldMessage(`the server ${httpsUrl(server)}`)}`);
}
