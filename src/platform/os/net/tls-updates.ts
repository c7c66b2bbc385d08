/** Applies reloaded certificates, CAs and revocation lists to listeners and to open connections. */
import type { Server, TLSSocket, TlsOptions } from 'node:tls';

import { latestOf, reloadNow, type Reloadable } from '../../../base/reloadable.ts';
import type { ServerTls } from '../../http.ts';
import type { TlsMaterial } from '../../network.ts';
import { canonicalSerial } from '../crypto/certificate-origin.ts';
import { disconnectClients } from './listening.ts';
import { afterHandshake, certificatesIn } from './tls.ts';

/**
 * Makes each handshake use the files as they are at that time, as in etcd. If a CA is removed, all accepted
 * connections are closed, so that every client authenticates again, also one that uses a token.
 */
export function followTls(
  server: Server,
  tls: Reloadable<TlsMaterial>,
  optionsOf: (latest: TlsMaterial) => TlsOptions,
): void {
  if (tls.policy?.revokedSerials !== undefined) {
    afterHandshake(server, (socket) => {
      closeWhenRevoked(socket, presentedSerials(socket), tls);
    });
  }
  if (tls.updates === undefined) return;
  let previous: TlsMaterial = latestOf(tls);
  const unsubscribe = tls.updates.subscribe((next) => {
    // The new context has new ticket keys, so no earlier session can be resumed.
    server.setSecureContext(optionsOf(next));
    if (dropsAuthority(previous, next)) disconnectClients(server);
    previous = next;
  });
  server.prependListener('connection', () => reloadNow(tls));
  server.once('close', unsubscribe);
}

/** Closes a connection as soon as the revocation list has one of `serials`, which may be at once. */
export function closeWhenRevoked(
  socket: TLSSocket,
  serials: readonly string[],
  tls: Reloadable<TlsMaterial>,
): void {
  const enforce = ({ policy }: TlsMaterial): void => {
    if (serials.some((serial) => policy?.revokedSerials?.has(canonicalSerial(serial)))) socket.destroy();
  };
  if (tls.updates !== undefined) socket.once('close', tls.updates.subscribe(enforce));
  enforce(latestOf(tls));
}

/** Returns the serial numbers of a client's certificate and of the intermediates that it sent. */
function presentedSerials(socket: TLSSocket): readonly string[] {
  const serials: string[] = [];
  for (let one = socket.getPeerX509Certificate(); one !== undefined; one = one.issuerCertificate)
    serials.push(one.serialNumber);
  return serials;
}

/** Reports whether `next` no longer trusts the key of one of the CAs of `previous` for the same purpose. */
function dropsAuthority(previous: TlsMaterial, next: TlsMaterial): boolean {
  return Object.entries(bundlesOf(previous)).some(([name, bundle]) => {
    const kept = certificatesIn(bundlesOf(next)[name] ?? '');
    return certificatesIn(bundle).some((ca) => !kept.some(({ publicKey }) => publicKey.equals(ca.publicKey)));
  });
}

function bundlesOf({
  ca,
  otherAuthorities,
}: Pick<ServerTls, 'ca' | 'otherAuthorities'>): Readonly<Record<string, string>> {
  return { ca, ...otherAuthorities };
}
