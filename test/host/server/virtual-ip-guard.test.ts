import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { createServer } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';

import { AddressGuard } from '../../../src/cluster/virtual-ip/address-guard.ts';
import { probeHolder, receivesLargePackets } from '../../../src/host/server/api-access/probe-holder.ts';
import { LastingErrors } from '../../../src/platform/lasting-errors.ts';
import { createAuthority, issueCertificate } from '../../../src/platform/os/crypto/pki.ts';

function guardOf() {
  const seen = { seconds: 0, wasReported: false };
  const clock = {
    monotonicMillis: () => seen.seconds * 1000,
    async sleep(millis) {
      seen.seconds += millis / 1000;
      seen.wasReported ||= lastingErrors.list().length > 0;
      return true;
    },
  };
  const lastingErrors = new LastingErrors(clock);
  const platform = { clock, lastingErrors, logger: { warn() {} } };
  return {
    seen,
    clock,
    lastingErrors,
    guard: new AddressGuard(platform, '10.0.0.9'),
  };
}

it.each([
  ['a host without power', () => 'none', 0, false],
  ['its own cluster', (at) => (at < 30 ? 'this-cluster' : 'none'), 30, false],
  ['a machine that misses probes', (at) => (at === 0 || at === 8 ? 'unknown' : 'none'), 28, true],
  ['an unrelated host', (at) => (at <= 60 ? 'unknown' : 'none'), 80, true],
  [
    'another cluster that fails over',
    (at) => (at < 5 || (at > 12 && at <= 60) ? 'other-cluster' : 'none'),
    80,
    true,
  ],
])('waits as long as needed for the address of %s', async (_name, holderAt, seconds, wasReported) => {
  const { guard, seen, clock, lastingErrors } = guardOf();
  while (!guard.admits(holderAt(seen.seconds))) await clock.sleep(1000);
  expect(seen).toEqual({ seconds, wasReported });
  expect(lastingErrors.list()).toEqual([]);
});

it('recognizes a cluster by its CA', async () => {
  const root = mkdtempSync(`${tmpdir()}/virtual-ip-`);
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [own, other] = [await createAuthority(`${root}/own`), await createAuthority(`${root}/other`)];
  const material = await issueCertificate(own, { commonName: 'h1', organizations: [], hosts: ['h1'] });
  const server = createServer(material).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const address = { host: '127.0.0.1', port: server.address().port };
  await expect.poll(() => probeHolder(address, own.certificatePem), { timeout: 30_000 }).toBe('this-cluster');
  await expect
    .poll(() => probeHolder(address, other.certificatePem), { timeout: 30_000 })
    .toBe('other-cluster');
});

it('distinguishes a busy server from one that packets do not reach', async () => {
  const accepted = [];
  const server = createTcpServer({ pauseOnConnect: true }, (socket) => accepted.push(socket)).listen(
    0,
    '127.0.0.1',
  );
  await once(server, 'listening');
  const address = { host: '127.0.0.1', port: server.address().port };
  await expect.poll(() => receivesLargePackets(address), { timeout: 30_000 }).toBe(true);
  for (const socket of accepted) socket.destroy();
  await once(server.close(), 'close');
  expect(await receivesLargePackets(address)).toBe(false);
});
