import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';

import { UsedDirectories } from '../../../src/kubelet/volumes/used-directories.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';

it('lists the provisioned directories, including those without a record of their own', async () => {
  const root = mkdtempSync(`${tmpdir()}/used-`);
  onTestFinished(() => rmSync(root, { recursive: true }));
  const used = new UsedDirectories(createOsPlatform({ hostname: 'node' }), `${root}/used`);
  expect(await used.listProvisioned()).toEqual([]);
  for (const name of ['pvc-1', 'pvc-2', 'lost+found', 'own', 'own/pvc-3']) mkdirSync(`${root}/${name}`);
  await used.recordParent(`${root}/pvc-1`);
  await used.record({ path: `${root}/own`, owner: 'a' });
  expect((await used.listProvisioned()).toSorted()).toEqual([`${root}/pvc-1`, `${root}/pvc-2`]);
});
