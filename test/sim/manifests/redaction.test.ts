import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { readKeyOf } from '../../../sim/manifests/read-files.ts';
import { Redaction } from '../../../sim/manifests/redaction.ts';
import { exporterFor } from '../../../sim/runner/exported-scenario.ts';
import { readSavedPage, recordPage } from '../../../sim/runner/view-page.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { scenarioSchema } from '../../../sim/scenario/scenario-schema.ts';
import { freeTextFields } from '../../../src/api/schema/free-text-fields.ts';
import { structNamed } from '../../../src/api/schema/library.ts';

const secret = (fields) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'db' }, ...fields });
const encoded = btoa('CANARY');
const expectClean = (text) => expect(text).not.toMatch(new RegExp(`CANARY|${encoded}`));
const create = (...inputs) => new Redaction(scenarioSchema).learn(...inputs);
const selecting = (setting) => create({ scenario: { behaviours: [{ setting }] } });

/** Returns each place of a scenario that can have a step, an item of `objects` or a top-level key. */
function scenariosWith(part) {
  const isStep = 'patch' in part || 'exec' in part;
  const isTopLevel = ['workload', 'controllers', 'behaviours'].some((key) => key in part);
  const scenario = isTopLevel ? part : { [isStep ? 'timeline' : 'objects']: [part] };
  if (isTopLevel || isStep) return [scenario, { remedy: scenario }];
  return [scenario, { remedy: scenario }, { timeline: [{ apply: part }, { deploy: { objects: [part] } }] }];
}

/** Returns the redacted text of the scenarios with a part, and for an object also that of its file. */
function exportsOf(part, comment = '') {
  const texts = scenariosWith(part).map((scenario) => JSON.stringify(create().data(scenario)));
  const isObject = texts.length === 3 && !('file' in part);
  return [...texts, isObject ? create().file(JSON.stringify(part) + comment) : ''].join('\n');
}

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
  expectClean(exportsOf(value));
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
  expect(selecting('mode=fast').data(secret({ stringData })).stringData).toEqual({
    url: 'postgres://db:5432/redacted-1',
    DB_HOST: 'db.shop',
    config: 'redacted-2\nhost = cache:6379\nmode=fast',
    first: 'redacted-3',
    same: 'redacted-3',
    other: 'redacted-4',
  });
});

const pod = (container) => ({ apiVersion: 'v1', kind: 'Pod', spec: { containers: [container] } });
/** The simulator only models these places, so even a password that looks like a name is removed. */
const settingsWith = (value) => [
  pod({ env: [{ name: 'STRIPE_SK', value }] }),
  pod({ env: [{ name: 'DSN', value: `host=db user=shop pw=${value}` }] }),
  pod({ env: [{ name: 'HOOK', value: `https://hooks.test/a?k=${value}` }] }),
  pod({ env: [{ name: 'DSN', value: `https://${value}@sentry.test/1` }] }),
  pod({ args: [value] }),
  pod({ args: ['--auth', value, `--login=admin:${value}`, `-p${value}`] }),
  pod({ command: ['sh', '-c', `redis-cli -a ${value} ping; curl -H 'X-Sig: ${value}' web`] }),
  pod({ readinessProbe: { httpGet: { httpHeaders: [{ name: 'Authorization', value: `Basic ${value}` }] } } }),
  { kind: 'ConfigMap', data: { name: value, 'a.conf': `requirepass ${value}\n`, json: `{"k":"${value}"}` } },
  { patch: { configmap: 'a', merge: { data: { salt: value } } } },
  { patch: { deployment: 'a', json: [{ op: 'replace', path: '/spec/containers/0/env/0/value', value }] } },
  { patch: { pod: 'a', json: [{ op: 'add', path: '/spec/containers/0/command/2', value }] } },
  { patch: { configmap: 'a', json: [{ op: 'add', path: '/data/0', value }] } },
  { exec: { pods: {}, command: `mysql -p${value}` } },
  { workload: { set: [{ add: `redis-cli -a ${value} sadd s $VALUE` }] } },
  {
    workload: { register: [{ setup: `login ${value}`, write: `put -a ${value}`, read: `get -a ${value}` }] },
  },
  { workload: { set: { add: `redis-cli -a ${value} sadd s $VALUE` } } },
  { controllers: [{ args: [value] }] },
  ...[
    `echo ${value}`,
    `echo the password is ${value}`,
    `echo admin ${value} > /run/login`,
    `echo admin ${value} | chpasswd`,
    `login $(true; echo admin ${value}; true)`,
    `{ true; echo admin ${value}; } > /run/login`,
  ].map((command) => ({ exec: { pods: {}, command } })),
  { controllers: [{ env: { SIGNING: value } }] },
];
const namesWith = (value) => [
  { file: 'chart', set: [`stripe.sk=${value}`] },
  { file: 'chart', set: [`service.type=NodePort,k8s.sk=${value}`, `logins={${value},b}`] },
  { kind: 'HelmRelease', spec: { values: { image: { login: value }, server: `me:${value}@db` } } },
  { kind: 'Database', metadata: { name: 'a' }, spec: { login: value, values: [value] } },
  { patch: { database: 'a', namespace: 'b', merge: { spec: { login: value } } } },
  { patch: { database: 'a', json: [{ op: 'add', path: '/spec/login', value }] } },
  { patch: { pod: 'a', merge: { metadata: { annotations: { name: value } } } } },
  { patch: { pod: 'a', json: [{ op: 'add', path: '/metadata/annotations/a.io~1sig', value }] } },
  { kind: 'HelmRelease', spec: { values: { stripe: { sk: value } } } },
  { apiVersion: 'example.com/v1', kind: 'Database', spec: { login: [value] } },
  { apiVersion: 'v1', kind: 'Service', metadata: { annotations: { 'example.com/sig': value } } },
  { kind: 'StorageClass', parameters: { restauth: value }, mountOptions: [`pw=${value}`] },
  { kind: 'ConfigMap', binaryData: { a: btoa(value) } },
  pod({ livenessProbe: { httpGet: { path: `/health?k=${value}` } } }),
];

it.each([
  'changeme',
  'ChangeMe',
  'open-sesame',
  'sk_live_4eC39HqLyjWD',
  '9f86d081884c7d659a2f',
  'c2VjcmV0dA==',
  'Tr0ub4dor&3',
])('removes %s from a setting with any name', (credential) => {
  const values = [...settingsWith(credential), ...namesWith(credential)];
  for (const value of values) {
    const text = exportsOf(value, `\n# It was ${credential}.\n`);
    expect(text).not.toContain(credential.slice(0, 8));
    expect(text).not.toContain(btoa(credential));
  }
});

it('keeps the words that a run depends on', () => {
  const values = [
    pod({
      command: ['sh', '-ec', 'until nc -z db 5432; do sleep 2; done; sleep 100000 && exit 3'],
      args: ['--join=db-0.db,db-1.db', '--listen', ':8080', '--peers=a=http://a:2380,b=http://b:2380'],
      env: [
        { name: 'DB_HOST', value: 'db' },
        { name: 'CACHE', value: 'cache:6379' },
        { name: 'MODE', value: 'fast' },
        { name: 'IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } },
      ],
    }),
    {
      file: 'chart',
      values: ['Prod_2a9f31c.yaml'],
      set: ['k8s.type=NodePort,version=1.2', 'image.tag=v1.2.3'],
    },
    {
      apiVersion: 'example.com/v1',
      kind: 'Database',
      spec: { accessModes: ['ReadWriteOnce'], replicas: 3, at: '*/5 * * * *' },
    },
    {
      patch: {
        pod: 'a',
        json: [{ op: 'add', path: '/metadata/labels/a.io~1hostname', value: '7d9f8c6b5x' }],
      },
    },
    { patch: { node: 'a', merge: { spec: { taints: [{ effect: 'NoExecute' }], type: 'ClusterIP' } } } },
    { kind: 'Job', metadata: { annotations: { 'helm.sh/hook': 'pre-install,pre-upgrade' } } },
    { behaviours: [{ exec: [{ command: 'pg_ctl promote *' }] }] },
    { kind: 'CustomResourceDefinition', spec: { properties: { env: { type: 'array' } } } },
  ];
  const scenarios = values.flatMap(scenariosWith);
  expect(scenarios.map((one) => selecting('MODE=fast').data(one))).toEqual(scenarios);
});

it.each([
  'echo warming the cache; sleep 5',
  'until nc -z db 5432; do echo "Waiting for the database..." >&2; sleep 1; done && echo started',
  'cat /data/0',
  'echo $VALUE >>/data/0 2>&1',
])('keeps the harmless command %s', (command) => {
  const scenario = {
    objects: [pod({ command: ['sh', '-c', command] })],
    workload: { set: [{ read: command }] },
  };
  expect(create({ scenario }).data(scenario)).toEqual(scenario);
});

it('marks only fields that the API has', () => {
  for (const [type, marks] of Object.entries(freeTextFields))
    expect(structNamed(type).fields.map(({ name }) => name)).toEqual(
      expect.arrayContaining(Object.keys(marks)),
    );
});

it('keeps a word of a value only if the input has it as a name or a choice', () => {
  const set = ['a=replication', 'b=gold', 'c=fast', 'd=read-only', 'e=blue', 'f=changeme', 'g=opensesame'];
  const definition = { kind: 'CustomResourceDefinition', spec: { enum: ['fast'], description: 'changeme' } };
  const metadata = { name: 'shop-read-only', annotations: { login: 'changeme' } };
  const sources = {
    'templates/a.yaml': '{{ if eq .Values.a "replication" }}{{ .Values.g | default "opensesame" }}{{ end }}',
    'values.schema.json': '{"properties": {"b": {"enum": ["gold"]}, "f": {"default": "changeme"}}}',
  };
  const scenario = { labels: { team: 'blue' }, objects: [{ file: 'chart', set }] };
  const files = [
    JSON.stringify(definition),
    { documents: [{ object: { kind: 'Service', metadata } }], sources },
  ];
  expect(create({ scenario, files }).data(scenario).objects[0].set).toEqual([
    ...set.slice(0, -2),
    'f=redacted-1',
    'g=redacted-2',
  ]);
});

const applied = (value) => ({ annotations: { 'kubectl.kubernetes.io/last-applied-configuration': value } });

it.each([
  [applied('{"data":{"pin":"1234"}}'), applied('redacted-1')],
  [{ env: [{ name: 'PASSWORD', value: '1234' }] }, { env: [{ name: 'PASSWORD', value: 'redacted-1' }] }],
  [{ server: 'nfs://me:changeme@files/a' }, { server: 'nfs://redacted-1@files/a' }],
  [
    { stringData: { '.dockerconfigjson': '{"auths":{"a":{}}}' } },
    { stringData: { '.dockerconfigjson': '{"auths":{},"value":"redacted-1"}' } },
  ],
])('redacts %j, which no allow list would', (value, expected) => {
  expect(new Redaction().data(value)).toEqual(expected);
});

it("drops comments and a chart's sources, and the lines of Secrets from output", () => {
  const redaction = new Redaction();
  expectClean(redaction.file('kind: Pod # It was CANARY.'));
  expect(redaction.file({ documents: [], sources: { 'a.yaml': 'CANARY' } }).sources).toEqual({});
  expect(
    redaction.learn({ objects: [secret({ data: { a: btoa('first\nCANARY') } })] }).output('no CANARY!'),
  ).toBe('no redacted-2!');
});

it('replaces a number that can be a credential with another number', () => {
  const values = { pin: 48_151_623, password: 1234, port: 8080 };
  const { spec } = create().data({ kind: 'HelmRelease', spec: { values } });
  expect(spec).toEqual({ values: { pin: 1, password: 2, port: 8080 } });
});

it('omits the output of programs from the page of a real run unless a flag asks for it', () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-redaction-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const violations = [
    '`login` in default/db exited with 1: CANARY',
    "`login` in default/db did not exit within the step's `timeout` of 1.0 s: CANARY",
    '`login` in default/db failed (the connection was closed): CANARY',
    'Running: container db: exited with code 1 (Error: no\nCANARY); restarts: 1',
    'Running: container db: not ready (last warning: Unhealthy: Readiness probe failed: CANARY)',
  ].map((message) => ({ message }));
  const recording = {
    version: 1,
    report: { scenario: 'a', seed: 1, notices: [], violations },
    outputs: [{ file: 'a.log', omitted: 2, lines: [{ at: 0, text: 'CANARY' }] }],
  };
  writeFileSync(join(directory, 'recording.json'), JSON.stringify({ recording }));
  const shown = readSavedPage(directory, {}).recording;
  expectClean(JSON.stringify(shown));
  expect(shown.report.violations[0].message).toBe('`login` in default/db exited with 1 [output omitted]');
  expect(shown.outputs).toEqual([{ file: 'a.log', omitted: 3, lines: [] }]);
  expect(readSavedPage(directory, { includeSecrets: true })).toEqual({ recording });
});

it('changes nothing in a file without credentials or comments', () => {
  const text = `kind: Pod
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
    objects: [
      { file: 'secret.yaml' },
      secret({ metadata: { name: 'inline', annotations: { team: 'blue' } }, data: { a: encoded } }),
      {
        ...pod({
          name: 'a',
          image: 'a',
          env: [{ name: 'SK', value: 'CANARY' }],
          readinessProbe: { exec: { command: ['check', 'CANARY'] } },
        }),
        metadata: { name: 'a' },
      },
    ],
    timeline: [{ at: '1s', patch: { secret: 'db', merge: { stringData: { a: 'CANARY-2' } } } }],
    // The run fails, so that its report has the step.
    expect: { finally: [{ 'pods-running': { count: 2 } }], within: '1s' },
    duration: '2s',
  };
  const file = secret({ metadata: { name: 'db', labels: { team: 'blue' } }, stringData: { a: 'CANARY' } });
  writeFileSync(join(directory, 'secret.yaml'), JSON.stringify(file));
  writeFileSync(join(directory, 'scenario.yaml'), JSON.stringify(scenario));
  const source = { type: 'file', file: join(directory, 'scenario.yaml') };

  const page = await recordPage(source, 1);
  expect(JSON.stringify(page.recording.report.chain)).toContain('patch');
  expectClean(JSON.stringify(page));
  expect(page.hasPlaceholders).toBe(true);
  expect(parseScenario(page.recording.scenario, 'page', (...read) => page.files[readKeyOf(...read)]).ok).toBe(
    true,
  );
  const text = exporterFor(source, scenario, {})(scenario);
  expectClean(text);
  // Only the file has this word as a label.
  for (const copy of [text, page.recording.scenario]) expect(copy).toContain('team: blue');

  expect(JSON.stringify(await recordPage(source, 1, { includeSecrets: true }))).toContain('CANARY');
  expect(exporterFor(source, scenario, { includeSecrets: true })(scenario)).toContain('CANARY');
  expect(exporterFor({ type: 'generated', name: 'swarm' }, scenario, {})(scenario)).toContain('CANARY');
});
