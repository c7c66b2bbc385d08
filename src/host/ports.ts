import { createServer, type Server } from 'node:net';

import { assert } from '../base/assert.ts';
import type { Address } from '../platform/network.ts';
import { formatAddress } from '../cluster/address.ts';
import { UserError } from '../base/user-error.ts';

/**
 * Briefly binds each address, so that a busy port is reported before anything starts.
 *
 * @throws UserError naming the address and `remedy`
 */
export async function checkPortsFree(addresses: readonly Address[], remedy: string): Promise<void> {
  for (const address of addresses) {
    const failure = await tryBind(address);
    if (failure === undefined) continue;
    throw new UserError(
      failure === 'EADDRINUSE'
        ? `${formatAddress(address)} is in use: stop the process that listens there (another \`drydock up\`?), or ${remedy}`
        : `failed to bind ${formatAddress(address)} (${failure}): ${remedy}`,
    );
  }
}

/**
 * The range searched for free ports. It lies below the ephemeral range (from 32768 on Linux), where an
 * outgoing connection could take a member's port before it starts or while it is down.
 */
export const portMin = 28_000;
export const portMax = 32_000;
const portAttemptsMax = 200;

/** Returns `count` distinct ports that are currently free on 127.0.0.1. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports = new Set<number>();
  for (let attempt = 0; attempt < portAttemptsMax && ports.size < count; attempt++) {
    const port = portMin + Math.floor(Math.random() * (portMax - portMin));
    if (ports.has(port)) continue;
    if ((await tryBind({ host: '127.0.0.1', port })) === undefined) ports.add(port);
  }
  assert(ports.size === count, () => `failed to find ${count} free ports from ${portMin} to ${portMax}`);
  return [...ports];
}

/**
 * A cluster reserves a loopback block by listening on this otherwise unused port at the block's last address.
 */
const reservationPort = 16_439;

/**
 * Reserves loopback blocks until the returned function is called or the process exits. Two clusters that
 * shared a block would give their pods the same addresses.
 *
 * @throws UserError naming the block and `remedy` if another cluster has reserved it
 */
export async function reserveLoopbackBlocks(
  first: number,
  count: number,
  remedy: string,
): Promise<() => void> {
  const listeners: Server[] = [];
  const release = (): void => listeners.forEach((server) => server.close());
  for (let block = first; block < first + count; block++) {
    const server = createServer((socket) => socket.destroy());
    const failure = await listen(server, { host: `127.${block}.255.254`, port: reservationPort });
    if (failure !== undefined) {
      release();
      const reason =
        failure === 'EADDRINUSE' ? 'is in use by another cluster' : `cannot be used (${failure})`;
      throw new UserError(
        `the loopback block 127.${block}.0.0/16 ${reason}: stop the other cluster, or ${remedy}`,
      );
    }
    // These listeners must not keep the process alive after a later startup error.
    listeners.push(server.unref());
  }
  return release;
}

/** Tries to bind `address`. Returns the system error code on failure, or undefined if the address is free. */
export async function tryBind(address: Address): Promise<string | undefined> {
  const server = createServer();
  const failure = await listen(server, address);
  if (failure === undefined) await new Promise((closed) => server.close(closed));
  return failure;
}

/** Resolves with undefined once the server is listening, or with the system error code. */
function listen(server: Server, { host, port }: Address): Promise<string | undefined> {
  return new Promise((resolve) => {
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen({ host, port, exclusive: true }, () => resolve(undefined));
  });
}
