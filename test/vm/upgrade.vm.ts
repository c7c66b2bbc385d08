/** Upgrades a whole Debian system from 0.4.0, which kept the memory volumes of pods where a logout deletes them. */
import { execSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { archiveOf } from '../package/release-archive.ts';
import { releaseCommits } from '../tools.ts';
import { addRelease } from './release.ts';
import { VirtualMachine } from './virtual-machine.ts';
import { addWorkloadFiles, checkWorkload, deployWorkload, logInAndOut, waitForWorkload } from './workload.ts';

let vm: VirtualMachine;

beforeAll(async () => {
  const earlier = await archiveOf(releaseCommits.find((commit) => commit.startsWith('7f718515')));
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
  const container = await checkWorkload(vm);
  await vm.run('sh /mnt/release/install.sh; retry kubectl exec web-0 -c web -- true');
  expect(await checkWorkload(vm)).toBe(container);
});

it('names the pod that needs a restart, which then survives a logout', async () => {
  const isNamed = 'is_named() { { drydock status || :; } | grep default/web-0; }';
  await vm.run(`${isNamed}; retry is_named; kubectl delete pods --all`);
  await waitForWorkload(vm);
  await logInAndOut(vm);
  await checkWorkload(vm);
  expect(await vm.run('retry drydock status >&2; drydock status')).not.toContain('web-0');
});
