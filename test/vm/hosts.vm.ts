/** Runs tests of several hosts inside a Debian system, which has only cgroup v2, as GitHub's runners do. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { root } from '../ci/projects.ts';
import { shippedPrograms } from '../package/release-archive.ts';
import { guestTestFiles } from './guest-tests.ts';
import { VirtualMachine } from './virtual-machine.ts';

let vm: VirtualMachine;

/** Copies the source, its build and its dependencies. Release archives and caches would only fill the disk. */
function addCheckout(directory: string): void {
  mkdirSync(directory);
  const script = `{ git ls-files --cached --others --exclude-standard; echo dist; echo node_modules; } |
tar -c --anchored --exclude 'dist/*release' --exclude node_modules/.cache --files-from - | tar -x -C "$0"`;
  execFileSync('bash', ['-e', '-o', 'pipefail', '-c', script, directory], { cwd: root });
}

beforeAll(async () => {
  vm = new VirtualMachine('hosts', (directory) => {
    addCheckout(join(directory, 'checkout'));
    for (const [name, path] of Object.entries(shippedPrograms)) cpSync(path, join(directory, 'bin', name));
  });
  await vm.boot();
  // /mnt is read-only, and an overlay is much faster than a copy under emulation.
  await vm.run(`mkdir /opt/{drydock,upper,work}
mount -t overlay -o lowerdir=/mnt/checkout,upperdir=/opt/upper,workdir=/opt/work overlay /opt/drydock
cp /mnt/bin/* /usr/local/bin`);
});

afterAll(() => vm?.remove());

it('has only cgroup v2, and swap', async () => {
  expect(await vm.run('findmnt --noheadings --types cgroup,cgroup2 --output FSTYPE')).toBe('cgroup2\n');
  expect(await vm.run('cat /proc/swaps')).toContain('/dev/vdc');
});

it.each(guestTestFiles)('passes %s, and skips nothing', async (file) => {
  const output = await vm.run(`cd /opt/drydock
export DRYDOCK_STRICT_TESTS=1 DRYDOCK_REQUIRE='root namespaces test-hosts systemd systemd-hosts'
NO_COLOR=1 DRYDOCK_SAMPLE=0 node node_modules/vitest/vitest.mjs run --project system ${file} ||
  { find .cache/host-logs -name '*.log' -exec tail -v -n 100 {} +; false; }`);
  expect(output).toContain('No tests were skipped.');
});
