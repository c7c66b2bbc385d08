import type { X509Certificate } from 'node:crypto';
import { lookup, lookupService } from 'node:dns/promises';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';

/** The DNS names of one certificate that are resolved. */
const resolvedNamesMax = 32;

/** Calls `serve` if a TLS client connects from an address of its certificate, and otherwise closes the connection. */
export function whenFromOwnAddress(socket: Socket, serve: () => void): void {
  // A connection that is being upgraded has no other handler for its errors.
  const close = (): void => void socket.destroy();
  socket.on('error', close);
  void connectsFromOwnAddress(socket as TLSSocket).then((isOwn) => {
    if (!isOwn || socket.destroyed) return close();
    socket.off('error', close);
    return serve();
  });
}

/**
 * Reports whether a client connects from an address that its certificate names, directly or by a DNS name. As in
 * etcd's checkCertSAN, a certificate without names is valid for every address. Never rejects.
 */
async function connectsFromOwnAddress(socket: TLSSocket): Promise<boolean> {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return false;
  // A Unix socket has no address.
  const address = socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)|%.*$/g, '');
  if (address === undefined) return true;
  const names = alternativeNames(certificate, 'DNS');
  if (names.length + alternativeNames(certificate, 'IP Address').length === 0) return true;
  if (certificate.checkIP(address) !== undefined) return true;
  if (names.length === 0) return false;
  const resolvesToAddress = async (name: string): Promise<boolean> =>
    (await lookup(name, { all: true })).some((found) => found.address === address);
  const hasReverseName = async (): Promise<boolean> =>
    certificate.checkHost((await lookupService(address, 0)).hostname, { subject: 'never' }) !== undefined;
  const plainNames = names.filter((name) => !name.includes('*')).slice(0, resolvedNamesMax);
  const checks = [...plainNames.map(resolvesToAddress), hasReverseName()];
  // The first match decides, because the resolver may take long for a name that does not exist.
  return Promise.any(
    checks.map(async (check) => (await check) || Promise.reject(new Error('no match'))),
  ).catch(() => false);
}

function alternativeNames({ subjectAltName = '' }: X509Certificate, type: string): readonly string[] {
  const entries = subjectAltName.split(', ').filter((entry) => entry.startsWith(`${type}:`));
  return entries.map((entry) => entry.slice(type.length + 1));
}
