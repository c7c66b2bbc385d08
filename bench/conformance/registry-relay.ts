/** Makes a registry that this machine can reach available to test hosts, whose network is isolated. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

import { UserError } from '../../src/base/user-error.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';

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

/** Returns the registries of the suite's images. Registries that specs start in the cluster must not be mirrored. */
export async function listRegistries(host: TestHost, suite: string): Promise<readonly string[]> {
  const { code, stdout, stderr } = await host.run(suite, ['--list-images']);
  if (code !== 0)
    throw new UserError(`failed to run ${suite} --list-images (${stderr.trim()}): check --suite`);
  return ['docker.io', ...(stdout.match(/^[\w-]+\.[\w.:-]+(?=\/)/gm) ?? [])];
}

/** Relays a loopback port of `host` to the registry. Returns the flags that make it the mirror of `mirrored`. */
export async function relayRegistry(
  host: TestHost,
  url: string,
  mirrored: readonly string[],
): Promise<readonly string[]> {
  const { hostname, port } = new URL(url);
  const target = { host: hostname.replaceAll(/[[\]]/g, ''), port: Number(port || 80) };
  // The node reports a broken connection as a failed pull.
  const server = createServer((client) => pipeline(client, connect(target), client, () => {}));
  await once(server.listen(host.pathOf(socket)), 'listening');
  const relay = host.start(process.execPath, ['-e', relaySource]);
  void relay.exited.then(() => server.close());
  await relay.waitForOutput('relay started');
  const endpoint = [`http://127.0.0.1:${relayPort}`];
  const mirrors = Object.fromEntries(mirrored.map((name) => [name, { endpoint }]));
  writeFileSync(host.pathOf(mirrorsFile), JSON.stringify({ mirrors }));
  return ['--private-registry', mirrorsFile, '--disable-default-registry-endpoint'];
}
