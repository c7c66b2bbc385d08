import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { readKeyOf } from '../../../sim/manifests/read-files.ts';
import { Redaction } from '../../../sim/manifests/redaction.ts';
import { exportedText } from '../../../sim/runner/exported-scenario.ts';
import { recordPage } from '../../../sim/runner/view-page.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';

const secret = (fields) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'db' }, ...fields });
const encoded = btoa('CANARY');
const expectClean = (text) => expect(text).not.toMatch(new RegExp(`CANARY|${encoded}`));

it.each([
  secret({ data: { a: encoded }, stringData: { b: 'CANARY', c: 'user: x\npassword: CANARY\n' } }),
  secret({ metadata: { annotations: { 'kubectl.kubernetes.io/last-applied-configuration': encoded } } }),
  secret({ stringData: { url: 'https://hooks.test/CANARY', host: 'not a host CANARY' } }),
  { kind: 'SecretList', items: [{ data: { a: encoded } }] },
  { kind: 'List', items: [secret({ data: { a: `${encoded}!` } })] },
  { patch: { secret: 'db', merge: { data: { a: encoded } } } },
  { patch: { secret: 'db', json: [{ op: 'add', path: '/data/a', value: encoded }] } },
  { env: [{ name: 'API_TOKEN', value: 'CANARY' }] },
  { env: [{ name: 'CACHE_URL', value: 'redis://:CAN@ARY:CANARY@cache:6379/0' }] },
  { args: ['--db-password=CANARY', '--token', 'CANARY'] },
  { file: 'chart', set: ['auth.password=CANARY'] },
  { kind: 'HelmRelease', spec: { values: { auth: { adminPassword: 'CANARY' } } } },
  { kind: 'ConfigMap', data: { dsn: 'postgres://shop:CANARY@db/shop' } },
])('removes the credential from %j', (value) => {
  const redaction = new Redaction();
  expectClean(JSON.stringify(redaction.data(value)));
  expectClean(redaction.file(JSON.stringify(value)));
});

it('keeps what the models read: hosts, ports, selected settings, and whether a value changed', () => {
  const stringData = {
    url: 'postgres://shop:one@db:5432/shop',
    DB_HOST: 'db.shop',
    config: 'mode=fast\nhost = cache:6379\npassword = two',
    first: 'three',
    same: 'three',
    other: 'four',
  };
  expect(new Redaction(['mode=fast']).data(secret({ stringData })).stringData).toEqual({
    url: 'postgres://db:5432/redacted-1',
    DB_HOST: 'db.shop',
    config: 'redacted-2\nhost = cache:6379\nmode=fast',
    first: 'redacted-3',
    same: 'redacted-3',
    other: 'redacted-4',
  });
});

it('changes nothing in a file without credentials', () => {
  const text = `# A comment.
kind: Pod
env: [{name: TOKEN, value: $(OTHER)}, {name: URL, value: "http://web:80/a"}]
args: [--token, /run/token, --bypass=true]
volumes: [{secret: {secretName: db}}]
values: {existingSecret: db}
`;
  expect(new Redaction().file(text)).toBe(text);
});

it('has no value in a page or a saved scenario unless a flag asks for it, and the page can run again', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-redaction-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const scenario = {
    name: 'secrets',
    cluster: { servers: 1, agents: 1, 'control-plane': 'lean' },
    objects: [{ file: 'secret.yaml' }, secret({ metadata: { name: 'inline' }, data: { a: encoded } })],
    timeline: [{ at: '1s', patch: { secret: 'db', merge: { stringData: { a: 'CANARY-2' } } } }],
    // The run fails, so that its report has the step.
    expect: { finally: [{ 'pods-running': { count: 1 } }], within: '1s' },
    duration: '2s',
  };
  writeFileSync(join(directory, 'secret.yaml'), JSON.stringify(secret({ stringData: { a: 'CANARY' } })));
  writeFileSync(join(directory, 'scenario.yaml'), JSON.stringify(scenario));
  const source = { type: 'file', file: join(directory, 'scenario.yaml') };

  const page = await recordPage(source, 1);
  expect(JSON.stringify(page.recording.report.chain)).toContain('patch');
  expectClean(JSON.stringify(page));
  expect(parseScenario(page.recording.scenario, 'page', (...read) => page.files[readKeyOf(...read)]).ok).toBe(
    true,
  );
  expectClean(exportedText(scenario, {}));

  expect(JSON.stringify(await recordPage(source, 1, { includeSecrets: true }))).toContain('CANARY');
  expect(exportedText(scenario, { includeSecrets: true })).toContain('CANARY');
});
