import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { expect, it, onTestFinished, vi } from 'vitest';

import { aborted } from '../../../src/host/component.ts';
import { isMachineStopping } from '../../../src/host/machine-stopping.ts';
import { Handover } from '../../../src/host/server/handover.ts';

function fakeSystemctl(script: string): void {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-systemctl-'));
  writeFileSync(join(directory, 'systemctl'), `#!/bin/sh\ncd ${directory}\n${script}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
}

it.each([
  ['is slow', 'sleep 2.1; echo stopping'],
  ['fails once', '[ -e failed ] && echo stopping; touch failed'],
])('detects a shutdown if systemctl %s', async (_, script) => {
  fakeSystemctl(script);
  expect(await isMachineStopping()).toBe(true);
});

it.each([
  ['stopping', [{ silentMillis: 0 }], ['store', 'leases']],
  ['stopping', [{ silentMillis: 9000 }], []],
  ['stopping', [], []],
  ['running', [{ silentMillis: 0 }], []],
])('on a %s host with the peers %j, hands over %j before the stop', async (state, peers, expected) => {
  fakeSystemctl(`echo ${state}`);
  const steps = [];
  const handover = new Handover();
  handover.store = { contacts: async () => ({ peers }), resign: async () => steps.push('store') };
  handover.signal.addEventListener('abort', () => steps.push('leases'));
  await aborted(handover.delay(AbortSignal.abort()));
  expect(steps).toEqual(expected);
});

it('stops a server after an agent that has its own unit', async () => {
  // The host counts as stopping until the server has seen the agent's unit inactive.
  fakeSystemctl(`if [ $1 != is-active ]; then [ -e seen ] && echo offline || echo stopping
elif [ -e polled ]; then touch seen; echo inactive
else touch polled; echo deactivating; fi`);
  await aborted(new Handover().delay(AbortSignal.abort()));
  expect(await isMachineStopping()).toBe(false);
});
