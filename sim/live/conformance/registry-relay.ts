/** Makes a registry that this machine can reach available to test hosts, whose network is isolated. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

import { UserError } from '../../../src/base/user-error.ts';
import type { TestHost } from '../test-hosts/test-host.ts';

const checkMillisMax = 10_000;
const relayPort = 15_000;
const socket = '/var/lib/registry.sock';
const mirrorsFile = '/var/lib/registries.yaml';
const relaySource = `
const { connect, createServer } = require('node:net');
createServer((client) => require('node:stream').pipeline(client, connect('${socket}'), client, () => {}))
  .listen(${relayPort}, '127.0.0.1', () => console.log('relay started'));
`;

export async function checkRegistry(url: string): Promise<void> {
  try {
    const response = await fetch(new URL('/v2/', url), { signal: AbortSignal.timeout(checkMillisMax) });
    await response.body?.cancel();
    if (!response.ok) throw new Error(`GET /v2/ returned ${response.status}`);
  } catch (error) {
    const { message } = ((error as Error).cause ?? error) as Error;
    throw new UserError(
      `failed to use --registry ${url}: ${message}; start a registry that allows anonymous pulls`,
    );
  }
}

/** Relays a loopback port of `host` to the registry. Returns the flags that make a node pull every image from it. */
export async function relayRegistry(host: TestHost, url: string): Promise<readonly string[]> {
  const { hostname, port } = new URL(url);
  const target = { host: hostname.replaceAll(/[[\]]/g, ''), port: Number(port || 80) };
  // The node reports a broken connection as a failed pull.
  const server = createServer((client) => pipeline(client, connect(target), client, () => {}));
  await once(server.listen(host.pathOf(socket)), 'listening');
  const relay = host.start(process.execPath, ['-e', relaySource]);
  void relay.exited.then(() => server.close());
  await relay.waitForOutput('relay started');
  writeFileSync(
    host.pathOf(mirrorsFile),
    JSON.stringify({ mirrors: { '*': { endpoint: [`http://127.0.0.1:${relayPort}`] } } }),
  );
  return ['--private-registry', mirrorsFile, '--disable-default-registry-endpoint'];
}
