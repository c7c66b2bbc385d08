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
