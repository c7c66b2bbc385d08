import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { packageVersion } from '../../src/host/program.ts';
import { openNodeRuntime } from '../../src/host/runtime/node-runtime.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { silent } from '../kubelet/worlds.ts';

it("reports the package's version as that of the runtime", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-node-runtime-'));
  const platform = createOsPlatform({ hostname: 'local', logger: silent });
  const { runtime } = await openNodeRuntime(platform, {
    directory,
    podCidr: '127.90.0.0/24',
    choice: 'process',
  });
  onTestFinished(() => runtime.shutdown().then(() => rmSync(directory, { recursive: true })));
  expect(await runtime.version()).toMatchObject({ runtimeVersion: packageVersion() });
});
