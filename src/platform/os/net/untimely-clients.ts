import { randomBytes } from 'node:crypto';
import type { Server } from 'node:tls';

import { afterHandshake } from './tls.ts';

const recheckMillis = 2000;
const ticketKeyBytes = 48;

/**
 * Closes a connection whose client certificate was expired or not valid yet, as soon as the clock is within its
 * validity period. TLS verifies a certificate only in the handshake, so the client would otherwise stay unauthenticated
 * after this host's clock has been corrected.
 */
export function reconnectUntimelyClients(server: Server): void {
  afterHandshake(server, (socket) => {
    if (!['CERT_NOT_YET_VALID', 'CERT_HAS_EXPIRED'].includes(String(socket.authorizationError))) return;
    const { valid_from: validFrom, valid_to: validTo } = socket.getPeerCertificate();
    const timer = setInterval(() => {
      if (Date.now() < Date.parse(validFrom) || Date.now() > Date.parse(validTo)) return;
      // A resumed session would keep the result of the earlier verification.
      server.setTicketKeys(randomBytes(ticketKeyBytes));
      socket.destroy();
    }, recheckMillis).unref();
    socket.once('close', () => clearInterval(timer));
  });
}
