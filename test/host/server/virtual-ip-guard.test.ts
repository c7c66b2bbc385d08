import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { createServer } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';

import { probeHolder, VirtualIpGuard } from '../../../src/host/server/api-access/virtual-ip-guard.ts';
import { LastingErrors } from '../../../src/platform/lasting-errors.ts';
import { createAuthority, issueCertificate } from '../../../src/platform/os/crypto/pki.ts';

/** `holderAt` returns the holder of the address at a time in seconds. */
function guardOf(holderAt) {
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
    lastingErrors,
    guard: new VirtualIpGuard(platform, '10.0.0.9', async () => holderAt(seen.seconds)),
  };
}

it.each([
  ['its own cluster', () => 'this-cluster', 0, false],
  ['a server that was killed', (at) => (at < 8 ? 'unknown' : 'none'), 8, false],
  ['an unrelated host', (at) => (at <= 60 ? 'unknown' : 'none'), 80, true],
  [
    'another cluster that fails over',
    (at) => (at < 5 || (at > 12 && at <= 60) ? 'other-cluster' : 'none'),
    80,
    true,
  ],
])('waits as long as needed for the address of %s', async (_name, holderAt, seconds, wasReported) => {
  const { guard, seen, lastingErrors } = guardOf(holderAt);
  await guard.waitUntilUsable(new AbortController().signal);
  expect(seen).toEqual({ seconds, wasReported });
  expect(lastingErrors.list()).toEqual([]);
});

it('takes over from a failed server, but not from another cluster', async () => {
  expect(await guardOf(() => 'unknown').guard.mayAssign()).toBe(true);
  expect(await guardOf(() => 'other-cluster').guard.mayAssign()).toBe(false);
});

it.each([
  ['a host without power', () => 'none', 0, true],
  ['a killed server', (at) => (at < 3 ? 'unknown' : 'none'), 3, true],
  ['a server that is slow to remove it', (at) => (at < 1 ? 'this-cluster' : 'none'), 1, true],
  ['another cluster', () => 'other-cluster', 0, false],
])('does not share the address with %s', async (_name, holderAt, seconds, mayAssign) => {
  const { guard, seen } = guardOf(holderAt);
  expect(await guard.waitUntilReleased(new AbortController().signal)).toBe(mayAssign);
  expect(seen.seconds).toBeCloseTo(seconds, 0);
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
