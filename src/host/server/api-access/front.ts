/** Finds out which `--tls-san` name fronts the API, so that the kubeconfig never gets a URL that does not work. */

import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { connect } from 'node:tls';

import type { Address } from '../../../platform/network.ts';

const namesProbedMax = 8;
const addressesProbedMax = 8;
/** A load balancer needs several connections to show that it has several servers behind it. */
const connectionsPerAddress = 3;
const handshakeMillisMax = 2000;

/** A successful connection to a name: the address that it resolved to, and the subject of the certificate. */
export interface Reached {
  readonly address: string;
  readonly server: string;
}

export interface Front {
  readonly name: string;
  /** Whether the name has led to more than one server. No other name can then be better. */
  readonly isShared: boolean;
}

/**
 * Returns the first name that leads to several servers. Otherwise returns the first of `ownNames` that leads to a
 * server through another address, as a load balancer with one active backend does. Another server's name is not
 * accepted on that evidence, because it may be that server's public address.
 */
export async function chooseFront(
  {
    names,
    ownNames,
    serverAddresses,
  }: Readonly<Record<'names' | 'ownNames' | 'serverAddresses', readonly string[]>>,
  probe: (name: string) => Promise<readonly Reached[]>,
): Promise<Front | undefined> {
  const candidates = names.filter((name) => !name.startsWith('*')).slice(0, namesProbedMax);
  const results = await Promise.all(candidates.map(async (name) => ({ name, reached: await probe(name) })));
  const shared = results.find(({ reached }) => new Set(reached.map(({ server }) => server)).size > 1);
  const indirect = results.find(
    ({ name, reached }) =>
      ownNames.includes(name) && reached.some(({ address }) => !serverAddresses.includes(address)),
  );
  const best = shared ?? indirect;
  return best && { name: best.name, isShared: best === shared };
}

/** Makes TLS handshakes with the addresses of a name, and returns those that the cluster CA `ca` verifies. Without `ca`, any certificate counts. */
export async function probeName(
  { host, port }: Address,
  ca: string | undefined,
): Promise<readonly Reached[]> {
  const found = await lookup(host, { all: true }).catch(() => []);
  // A loopback address is of no use in a copy of the kubeconfig.
  const addresses = found.map(({ address }) => address).filter((address) => !/^(127\.|::1$)/.test(address));
  const reached: Reached[] = [];
  await Promise.all(
    addresses.slice(0, addressesProbedMax).map(async (address) => {
      for (let i = 0; i < connectionsPerAddress; i++) {
        const server = await handshake({ host: address, port }, host, ca);
        if (server === undefined) return;
        reached.push({ address, server });
      }
    }),
  );
  return reached;
}

/** Returns the common name of the certificate at `address`, or undefined if there is no valid one for `name`. */
function handshake(address: Address, name: string, ca: string | undefined): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect({
      ...address,
      ca,
      rejectUnauthorized: ca !== undefined,
      ...(isIP(name) === 0 && { servername: name }),
    });
    const deadline = setTimeout(() => socket.destroy(), handshakeMillisMax);
    socket.once('secureConnect', () => {
      resolve(String(socket.getPeerCertificate().subject?.CN));
      socket.end();
    });
    socket.resume().on('error', () => {});
    socket.once('close', () => {
      clearTimeout(deadline);
      resolve(undefined);
    });
  });
}
