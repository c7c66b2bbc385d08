import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';

import { scriptPath } from '../../src/host/program.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-sim-test-native-'));
const temporary = join(directory, 'tmp');
mkdirSync(temporary);
afterAll(() => rmSync(directory, { recursive: true }));

writeFileSync(
  join(directory, 'manifests.yaml'),
  `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: widgets.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { kind: Widget, plural: widgets }
  versions: [{ name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }]
---
{ apiVersion: example.com/v1, kind: Widget, metadata: { name: w } }
`,
);

/** Creates a ConfigMap and a Secret for each Widget. Its bug: it skips the Secret if the ConfigMap exists. */
writeFileSync(
  join(directory, 'controller'),
  `#!${process.execPath}
const { clusters, users } = JSON.parse(require('fs').readFileSync(process.env.KUBECONFIG));
const { server, 'certificate-authority-data': ca } = clusters[0].cluster;
const headers = { authorization: 'Bearer ' + users[0].user.token, 'content-type': 'application/json' };
const send = (method, path, body) => new Promise((resolve) =>
  require('https').request(server + path, { method, headers, ca: Buffer.from(ca, 'base64') }, resolve).end(body));
const create = async (resource, name) =>
  (await send('POST', '/api/v1/namespaces/default/' + resource, JSON.stringify({ metadata: { name } }))).resume().statusCode;
send('GET', '/apis/example.com/v1/widgets?watch=true').then(async (input) => {
  for await (const line of require('readline').createInterface({ input })) {
    const { name } = JSON.parse(line).object.metadata;
    console.log('reconciling', name);
    if ((await create('configmaps', name)) === 201) await create('secrets', name);
  }
});
`,
  { mode: 0o755 },
);

function simTest(...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  const command = [scriptPath('drydock'), 'sim', 'test', 'manifests.yaml', ...args];
  const options = { cwd: directory, env: { ...process.env, TMPDIR: temporary } };
  return new Promise((resolve) => {
    execFile(process.execPath, command, options, (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), stdout, stderr }),
    );
  });
}

describe('drydock sim test with an executable', { timeout: 180_000 }, () => {
  it('shows what a crash between two writes leaves missing, and cleans up', async () => {
    const plan = '{change: 1, fault: crash, after: create ConfigMap 1}';
    const flags = ['--only-changes', '1', '--plan', plan, '--settle', '3s', '--json'];
    const { code, stdout, stderr } = await simTest('--controller', './controller', ...flags);
    expect(code, stderr).toBe(1);
    expect(JSON.parse(stdout).findings).toMatchObject([
      { type: 'missing', message: 'Secret default/w is missing' },
    ]);
    expect(stderr).toMatch(/^--- the controller is killed\n(.*\n)*reconciling w\n/m);
    expect(readdirSync(temporary)).toEqual([]);
  });
});
