import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { expect, it } from 'vitest';

import { drydock, runCommand } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';

it("isolates containers with the PATH of Debian's non-root users", requires('user-namespaces'), async () => {
  const path = `PATH=${dirname(process.execPath)}:/usr/local/bin:/usr/bin:/bin`;
  const { stdout } = await runCommand('env', [path, process.execPath, drydock, 'check'], tmpdir());
  expect(stdout).toMatch(/isolation: (oci|(user-)?namespaces): /);
});

it('finds that the kernel accepts what an agent loads', requires('test-hosts'), async () => {
  const { stdout } = await runCommand(process.execPath, [drydock, 'check'], tmpdir());
  for (const what of ['namespaces', 'overlay files', 'nft', 'conntrack'])
    expect(stdout).toMatch(new RegExp(`^ok +${what}: `, 'm'));
});

it.each([
  ['--kubeconfig file', '--kubeconfig requires --cluster'],
  ['--timeout 60', '--timeout requires --cluster'],
  ['--cluster --timeout soon', 'invalid --timeout "soon"'],
  ['--cluster --selector a=(', 'invalid --selector "a=("'],
  ['--cluster --server https://127.0.0.1:1', '--server cannot be used with --cluster'],
])('rejects check %s', async (flags, message) => {
  const output = await runCommand(process.execPath, [drydock, 'check', ...flags.split(' ')], tmpdir());
  expect(output).toMatchObject({ code: 2, stderr: expect.stringContaining(message) });
});
