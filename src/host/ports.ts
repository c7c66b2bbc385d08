import { createServer, type Server } from 'node:net';

import { assert } from '../base/assert.ts';
import type { Address } from '../platform/network.ts';
import { formatAddress } from '../cluster/address.ts';
import { UserError } from '../base/user-error.ts';

/**
 * Binds each address for a moment, so that a busy port is told before anything is started.
 *
 * @throws UserError naming the address and `remedy`
 */
export async function checkPortsFree(addresses: readonly Address[], remedy: string): Promise<void> {
  for (const address of addresses) {
    const failure = await bindingFailure(address);
    if (failure === undefined) continue;
    throw new UserError(
      failure === 'EADDRINUSE'
        ? `${formatAddress(address)} is in use: stop what listens there (another \`drydock up\`?), or ${remedy}`
        : `${formatAddress(address)} cannot be used (${failure}): ${remedy}`,
    );
  }
}

/**
 * Where free ports are looked for: below those that systems give to whoever dials (32768 on Linux), which would take
 * the port of a member before it starts, or while it is down.
 */
export const portMin = 28_000;
export const portMax = 32_000;
const portAttemptsMax = 200;

/** As many different ports of 127.0.0.1, on which nothing listens at the moment. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const found = new Set<number>();
  for (let attempt = 0; attempt < portAttemptsMax && found.size < count; attempt++) {
    const port = portMin + Math.floor(Math.random() * (portMax - portMin));
    if (found.has(port)) continue;
    if ((await bindingFailure({ host: '127.0.0.1', port })) === undefined) found.add(port);
  }
  assert(found.size === count, () => `no ${count} ports are free from ${portMin} to ${portMax}`);
  return [...found];
}

/** Where a cluster holds a loopback block: the last host of the block, on a port that nothing else uses. */
const holdPort = 16_439;

/**
 * Keeps loopback blocks to this cluster until the returned function is called or the process ends: two clusters
 * on one block would give their pods the same addresses.
 *
 * @throws UserError naming the block and `remedy` when another cluster holds one
 */
export async function holdLoopbackBlocks(first: number, count: number, remedy: string): Promise<() => void> {
  const held: Server[] = [];
  const release = (): void => held.forEach((server) => server.close());
  for (let block = first; block < first + count; block++) {
    const server = createServer((socket) => socket.destroy());
    const failure = await listen(server, { host: `127.${block}.255.254`, port: holdPort });
    if (failure !== undefined) {
      release();
      const why = failure === 'EADDRINUSE' ? 'is in use by another cluster' : `cannot be used (${failure})`;
      throw new UserError(`the loopback block 127.${block}.0.0/16 ${why}: stop that one, or ${remedy}`);
    }
    // A refusal later on must end the process, not wait for these.
    held.push(server.unref());
  }
  return release;
}

/** Why nobody can listen there at the moment, as the system's code; undefined where somebody can. */
export async function bindingFailure(address: Address): Promise<string | undefined> {
  const server = createServer();
  const failure = await listen(server, address);
  if (failure === undefined) await new Promise((closed) => server.close(closed));
  return failure;
}

/** Resolves with undefined once it listens, else with the system's code. */
function listen(server: Server, { host, port }: Address): Promise<string | undefined> {
  return new Promise((resolve) => {
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen({ host, port, exclusive: true }, () => resolve(undefined));
  });
}
