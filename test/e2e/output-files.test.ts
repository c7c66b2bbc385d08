/** No command overwrites its own input, or an earlier result before it has validated its input. */

import {
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';

import { runDrydock } from './etcd-tools.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-outputs-'));
afterAll(() => rmSync(directory, { recursive: true }));
const path = (name: string): string => join(directory, name);

const scenario =
  'name: a\ncluster: {servers: 1, agents: 1}\nobjects: [{file: app/web.yaml}]\nexpect: {always: [election-safety]}\nduration: 1s\n';
const files = {
  'scenario.yaml': scenario,
  'app/web.yaml': `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: nginx}]}
`,
  'audit.yaml': 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]\n',
  'out/jobs.csv': 'came,took,gpus\n0,60,1\n5,60,1\n',
  'out/decisions-fcfs-1.jsonl': 'an earlier result\n',
  'out/site.tar': 'an earlier result\n',
};
for (const name of ['app', 'out']) mkdirSync(path(name));
for (const [name, text] of Object.entries(files)) writeFileSync(path(name), text);
symlinkSync('app', path('link'));
linkSync(path('app/web.yaml'), path('hard.yaml'));

const isInput = 'which is an input';
const replay = 'bench replay --policies fcfs --cluster 1x8c32g8gpu --out out --trace';
const table = 'csv:out/jobs.csv,submit=came,run=took,gpus=gpus';

it.each([
  ['sim view scenario.yaml --out ./scenario.yaml', isInput],
  ['sim view scenario.yaml --out link/web.yaml', isInput],
  ['sim view scenario.yaml --out missing/a.html', 'the directory missing does not exist'],
  ['sim history scenario.yaml --out hard.yaml', isInput],
  ['sim shrink scenario.yaml --seed 1 --out scenario.yaml', isInput],
  ['sim scenario.yaml --decisions app/web.yaml', isInput],
  ['sim test app --save hard.yaml', isInput],
  ['sim test app --junit a.xml --sarif ./a.xml', 'the file of --junit'],
  [`${replay} csv:missing.csv`, 'missing.csv', 1],
  // Worker threads read the trace.
  [`${replay} ${table} --seeds 1..2 --jobs 2`, isInput],
  ['bench plan scenario.yaml --add app/web.yaml --script link/web.yaml', isInput],
  ['bench fgd --trace out --csv out', 'it is a directory'],
  ['image build out --tag a --output out/site.tar', isInput],
  ['snapshot save missing/a.db', 'the directory missing does not exist'],
  [
    'server --check-config --data-dir data --audit-policy-file audit.yaml --audit-log-path audit.yaml',
    isInput,
  ],
])('drydock %s fails, and changes no file', async (line, message, exitCode = 2) => {
  const before = readdirSync(directory, { recursive: true });
  const { code, output } = await runDrydock(line.split(' '), { cwd: directory });
  expect([code, output]).toEqual([exitCode, expect.stringContaining(message)]);
  for (const [name, text] of Object.entries(files)) expect(readFileSync(path(name), 'utf8')).toBe(text);
  expect(readdirSync(directory, { recursive: true })).toEqual(before);
});

it('replaces an earlier result that is in the tested directory', async () => {
  const args = ['sim', 'test', '.', '--save', 'saved.yaml'];
  for (let i = 0; i < 2; i++) expect(await runDrydock(args, { cwd: path('app') })).toMatchObject({ code: 0 });
});
