import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';

import { withAgentImageStores } from '../../src/host/admin/agent-images.ts';
import { selectConfigurationFile } from '../../src/host/files/configuration-file.ts';

it('finds the agents of `drydock up`, or else the agent of the host', async () => {
  const root = mkdtempSync(join(tmpdir(), 'drydock-agents-'));
  const cwd = vi.spyOn(process, 'cwd').mockReturnValue(root);
  onTestFinished(() => {
    cwd.mockRestore();
    selectConfigurationFile(false);
    rmSync(root, { recursive: true });
  });
  writeFileSync(join(root, 'config.yaml'), 'data-dir: installed\n');
  selectConfigurationFile(join(root, 'config.yaml'));
  const addAgent = (path: string) => {
    mkdirSync(join(root, path), { recursive: true });
    writeFileSync(join(root, path, 'agent.json'), '{}');
  };
  const found = async (dataDir?: string) => {
    const names = [];
    await withAgentImageStores(
      { dataDir },
      async (targets) => void names.push(...targets.flatMap(({ nodes }) => [...nodes.keys()])),
    );
    return names;
  };

  await expect(found()).rejects.toThrow(`no agent found in ${root}/installed:`);
  addAgent('installed');
  expect(await found()).toEqual(['installed']);
  for (const wrong of ['missing', 'config.yaml'])
    await expect(found(wrong)).rejects.toThrow(`no agent found in ${root}/${wrong}:`);
  addAgent('.drydock/agent-1');
  writeFileSync(join(root, '.drydock/kubeconfig'), '');
  expect(await found()).toEqual(['agent-1']);
});
