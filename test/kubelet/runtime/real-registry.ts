/** Debian's docker-registry and tinyproxy. Each runs until `stop`. */
import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { hashSync } from 'bcryptjs';
import { vi } from 'vitest';
import { stringify } from 'yaml';

import { freePort } from '../../free-port.ts';
import { toolCache } from '../../tools.ts';
import { imageLayout } from './image-archive.ts';

export const registryProgram = join(toolCache, 'registry/docker-registry');
export const proxyProgram = join(toolCache, 'registry/tinyproxy');

function write(path: string, content: string | Uint8Array): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  return path;
}

/** Stores the image `REPOSITORY:1` as the registry's file system driver does. Returns the image's ID. */
export function storeImage(
  directory: string,
  repository: string,
  layer: Buffer,
  architecture?: string,
): string {
  const blobs = imageLayout(
    repository,
    [layer],
    { Env: ['PATH=/bin', `NAME=${repository}`] },
    architecture,
  ).slice(2);
  const hashes = blobs.map(({ path }) => String(path).split('/').at(-1)!);
  const root = join(directory, 'storage/docker/registry/v2');
  const link = (path: string, hash: string) =>
    write(join(root, 'repositories', repository, path, 'link'), `sha256:${hash}`);
  for (const [i, hash] of hashes.entries()) {
    write(join(root, 'blobs/sha256', hash.slice(0, 2), hash, 'data'), blobs[i]!.bytes!);
    link(i === 2 ? `_manifests/revisions/sha256/${hash}` : `_layers/sha256/${hash}`, hash);
  }
  link('_manifests/tags/1/current', hashes[2]!);
  return `sha256:${hashes[0]}`;
}

/** Writes the configuration of a registry that serves the images in `directory`, and returns its path. */
export function registryConfig(
  directory: string,
  address: string,
  { tls, login }: { tls?: object; login?: string } = {},
): string {
  const [username, password] = login?.split(/:(.*)/) ?? [];
  const path =
    login && write(join(directory, `${address}.htpasswd`), `${username}:${hashSync(password!, 4)}\n`);
  const config = {
    version: '0.1',
    storage: { filesystem: { rootdirectory: join(directory, 'storage') } },
    http: { addr: address, secret: 'test', tls },
    auth: path && { htpasswd: { realm: 'test', path } },
  };
  return write(join(directory, `${address}.yaml`), stringify(config).replace('"0.1"', '0.1'));
}

export function proxyConfig(directory: string, host: string, port: number, ...more: string[]): string {
  return write(
    join(directory, 'tinyproxy.conf'),
    [`Listen ${host}`, `Port ${port}`, 'BasicAuth me secret', ...more, ''].join('\n'),
  );
}

/** Starts a server on a free port of the loopback, and waits until it prints `ready`. */
export async function startOnFreePort(program: string, argsFor: (port: number) => string[], ready: string) {
  const port = await freePort();
  const child = spawn(program, argsFor(port), { env: {} });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  await vi.waitFor(() => {
    if (!output.includes(ready)) throw new Error(`${program} has not started: ${output}`);
  }, 30_000);
  return { port, host: `127.0.0.1:${port}`, output: () => output, stop: () => void child.kill('SIGKILL') };
}
