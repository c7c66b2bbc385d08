import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { parseServerUrl } from '../../src/cluster/join/discovery.ts';
import { formatJoinToken, parseJoinToken } from '../../src/cluster/join/join-token.ts';
import { newJoinToken, pinOf } from '../../src/host/pki/ca-pin.ts';
import { KnownServers } from '../../src/cluster/agent/known-servers.ts';
import type { Address } from '../../src/platform/network.ts';
import { createAuthority } from '../../src/platform/os/crypto/pki.ts';

it('pins the CA in a token, and rejects a token without a pin', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-token-'));
  const { certificatePem } = await createAuthority(directory);
  rmSync(directory, { recursive: true });
  const token = newJoinToken(certificatePem);
  expect(token.pin).toBe(pinOf(certificatePem));
  expect(parseJoinToken(`${formatJoinToken(token)}\n`)).toEqual(token);
  expect(() => parseJoinToken(`${token.id}.${token.secret}`)).toThrow(
    /the CA pin that authenticates the cluster, is missing/,
  );
  expect(() => parseJoinToken('K10abc::server:def')).toThrow(/invalid token: expected the form/);
});

it.each([
  ['https://10.0.0.1:6443', { host: '10.0.0.1', port: 6443 }],
  ['h1', { host: 'h1', port: 6443 }],
  ['https://[fd00::1]:7000/', { host: 'fd00::1', port: 7000 }],
])('parses the server URL %s', (url, address) => {
  expect(parseServerUrl('--server', url)).toEqual(address);
});

it.each(['http://h1:6443', 'h1:99999', 'https://h1/path', ''])('rejects the server URL "%s"', (url) => {
  expect(() => parseServerUrl('--server', url)).toThrow(/expected a URL such as https/);
});

it('keeps the known servers in order while others are added and removed', () => {
  const at = (host: string): Address => ({ host, port: 6443 });
  const [a, b] = [at('a'), at('b')];
  const servers = new KnownServers({ apiServers: [a, b] });
  expect(servers.update([at('b'), at('a')])).toBe(false);
  expect(servers.update([at('c'), at('b')])).toBe(true);
  expect(servers.all).toEqual([b, at('c')]);
  // A client identifies its current server by object identity.
  expect(servers.all[0]).toBe(b);
});

it('keeps a fallback server last, until the cluster advertises it', () => {
  const [a, b, fallback] = ['a', 'b', 'api.example'].map((host) => ({ host, port: 6443 }));
  const servers = new KnownServers({ apiServers: [a], fallbackServer: fallback });
  servers.update([b]);
  expect(servers.all).toEqual([b, fallback]);
  expect(servers.update([b, fallback])).toBe(true);
  servers.update([b]);
  expect(servers.list).toEqual({ apiServers: [b], fallbackServer: undefined });
});

it('keeps the previous address of the only server as a fallback', () => {
  const [previous, next] = ['a', 'b'].map((host) => ({ host, port: 6443 }));
  const servers = new KnownServers({ apiServers: [previous] });
  servers.update([next]);
  expect(servers.all).toEqual([next, previous]);
});
