import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

/** Other tests select a configuration file for their whole process, so this runs in a new one. */
function foreignPathsWith(configurationFile) {
  const script =
    "import('./src/host/admin/uninstall.ts').then((m) => console.log(JSON.stringify(m.foreignPaths())))";
  const output = execFileSync(process.execPath, ['--eval', script], {
    cwd: join(import.meta.dirname, '../..'),
    env: { ...process.env, DRYDOCK_CONFIG_FILE: configurationFile },
    encoding: 'utf8',
  });
  return JSON.parse(output);
}

it('keeps the snapshots of a server, and the tokens that unlock them', { timeout: 120_000 }, () => {
  const directory = mkdtempSync(`${tmpdir()}/drydock-uninstall-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const kept = ['config.yaml', 'server-token', 'server-token-0123abcd-abcdef', 'snapshots'];
  for (const name of ['server.json', 'server.json.tmp', 'agent-token', 'etcd', 'pki', ...kept])
    writeFileSync(`${directory}/${name}`, '');
  writeFileSync(`${directory}/config.yaml`, `data-dir: ${directory}\n`);
  expect(foreignPathsWith(`${directory}/config.yaml`)).toEqual(kept.map((name) => `${directory}/${name}`));
});

it("leaves only the operator's files in a configured data directory", { timeout: 120_000 }, () => {
  const directory = mkdtempSync(`${tmpdir()}/drydock-uninstall-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const name of [
    'agent.json',
    'image-pulls.json',
    'overfull-volumes.json',
    'reserved-space',
    'devices',
    'network',
  ])
    writeFileSync(`${directory}/${name}`, '');
  writeFileSync(`${directory}/config.yaml`, `data-dir: ${directory}\n`);
  expect(foreignPathsWith(`${directory}/config.yaml`)).toEqual([`${directory}/config.yaml`]);
});
