/** Upgrades a whole Debian system from the last release. */
import { execSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { archiveOf } from '../package/release-archive.ts';
import { lastReleaseCommit } from '../tools.ts';
import { addRelease } from './release.ts';
import { VirtualMachine } from './virtual-machine.ts';
import { addWorkloadFiles, checkWorkload, deployWorkload, logInAndOut, waitForWorkload } from './workload.ts';

let vm: VirtualMachine;
let container: string;

beforeAll(async () => {
  const earlier = await archiveOf(lastReleaseCommit);
  vm = new VirtualMachine('upgrade', (directory) => {
    cpSync(earlier, join(directory, 'earlier'), { recursive: true });
    addRelease(join(directory, 'release'));
    // The install script also takes an unpacked archive, which saves minutes under emulation.
    for (const name of ['earlier', 'release'])
      execSync('tar -xf *.tar.gz --strip-components=1 && rm *.tar.gz', { cwd: join(directory, name) });
    addWorkloadFiles(directory);
  });
  await vm.boot();
  await vm.run('sh /mnt/earlier/install.sh server --agent');
  await deployWorkload(vm);
});

afterAll(() => vm?.remove());

it('keeps a pod running with its volumes', async () => {
  container = await checkWorkload(vm);
  await vm.run('sh /mnt/release/install.sh; retry kubectl exec web-0 -c web -- true');
  expect(await checkWorkload(vm)).toBe(container);
});

it('keeps that pod through a logout', async () => {
  await logInAndOut(vm);
  expect(await checkWorkload(vm)).toBe(container);
});

it('is healthy without a restart of its pods', async () => {
  // The exit status ignores warnings, so the output must not name the pod either.
  expect(await vm.run('retry drydock status >&2; drydock status')).not.toContain('web-0');
});

it('runs new pods, on the volume of the old one', async () => {
  await vm.run('kubectl delete pods --all');
  await waitForWorkload(vm);
  expect(await checkWorkload(vm)).not.toBe(container);
});
