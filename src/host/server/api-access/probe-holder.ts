import { connect } from 'node:tls';

import type { Holder } from '../../../cluster/virtual-ip/address-guard.ts';
import type { Address } from '../../../platform/network.ts';

/** A host on the subnet connects much sooner. Every move of the address takes this much longer. */
const connectMillisMax = 200;
const handshakeMillisMax = 1000;

/** Finds out what responds at `address`, with a TLS handshake that the cluster CA `ca` verifies. Sends no request. */
export function probeHolder(address: Address, ca: string): Promise<Holder> {
  return new Promise((resolve) => {
    const socket = connect({
      ...address,
      ca,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    let holder: Holder = 'none';
    // After a blocked event loop, timers run before the events that have arrived in the meantime.
    const giveUpConnecting = (): void => void setImmediate(() => socket.connecting && socket.destroy());
    const timers = [
      setTimeout(giveUpConnecting, connectMillisMax),
      setTimeout(() => socket.destroy(), handshakeMillisMax),
    ];
    socket.once('connect', () => (holder = 'unknown'));
    socket.once('secureConnect', () => {
      // With a wrong clock, the error does not show who has issued the certificate.
      const isUntimely = ['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID'].includes(
        String(socket.authorizationError),
      );
      if (!isUntimely) holder = socket.authorized ? 'this-cluster' : 'other-cluster';
      socket.end();
    });
    socket.resume().on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') holder = 'unknown';
    });
    socket.once('close', () => {
      for (const timer of timers) clearTimeout(timer);
      resolve(holder);
    });
  });
}
