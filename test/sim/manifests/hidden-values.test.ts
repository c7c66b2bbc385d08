import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { redactFiles, runRedactionOf } from '../../../sim/live/record/run-redaction.ts';
import { Redaction } from '../../../sim/manifests/redaction.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { scenarioSchema } from '../../../sim/scenario/scenario-schema.ts';
import { quoteArgument } from '../../../src/host/command-line.ts';

const secret = (stringData, name = 'db') => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name },
  stringData,
});
const pod = (container) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'app' },
  spec: { containers: [{ name: 'app', image: 'app', ...container }] },
});
const knowing = (...objects) => new Redaction(scenarioSchema).learn({ scenario: { objects } });
const base64 = (text) => Buffer.from(text).toString('base64');
const parse = (fields) =>
  readScenario(
    { name: 'a', cluster: { servers: 1, agents: 1 }, expect: {}, duration: '1s', ...fields },
    'a.yaml',
    '.',
  );

const forms = {
  plain: (value) => value,
  JSON: (value) => JSON.stringify(value).slice(1, -1),
  'JSON twice': (value) => JSON.stringify(JSON.stringify(value)).slice(3, -3),
  'a URL': encodeURIComponent,
  'a form': (value) => new URLSearchParams({ a: value }).toString().slice(2),
  XML: (value) => value.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;'),
  Markdown: (value) => value.replaceAll(/[*_<\\]/g, '\\$&'),
  'a shell': (value) => quoteArgument(`a ${value} b`).slice(3, -3),
  base64,
  'base64 with a line break': (value) => base64(`${value}\n`),
  ...Object.fromEntries(
    ['u', 'me', 'you'].map((user) => [`Basic for ${user}`, (value) => base64(`${user}:${value}`)]),
  ),
};

describe.each(['s3cr3t/Tok+en=value', 'literal-hunter2-pass', `p"a'ss <w*ör_d&\\9`])(
  'the credential %s',
  (value) => {
    it.each([
      ['a Secret', secret({ a: value })],
      ['a variable', pod({ env: [{ name: 'PGPASSWORD', value }] })],
      ['an argument', pod({ args: ['--token', value] })],
      [
        'a URL',
        pod({ env: [{ name: 'A', value: `db://me:${encodeURIComponent(value).replace("'", '%27')}@db` }] }),
      ],
    ])('of %s is hidden in every form', (_, object) => {
      const redaction = knowing(object);
      for (const [name, form] of Object.entries(forms))
        for (const method of ['text', 'output'])
          expect(redaction[method](`got (${form(value)}).`), name).toMatch(/^got \(redacted-?\d+\)\.$/);
    });
  },
);

it('knows a random word of any setting, of a command and of a file in a Secret', () => {
  const redaction = knowing(
    pod({ env: [{ name: 'SK', value: 'k=a1B2c3D4e5' }], command: ['mysql', '-pf6G7h8J9k0'] }),
    secret({ config: '[db]\npassword = open-sesame\nsalt: "l1M2n3P4q5"\n' }),
  );
  expect(redaction.text('a1B2c3D4e5 f6G7h8J9k0 open-sesame l1M2n3P4q5')).toMatch(/^(redacted-\d+ ?){4}$/);
});

it('hides a long value, and ignores a binary one', () => {
  const long = 'a1B2c3D4e5 '.repeat(500).trim();
  const keystore = {
    kind: 'Secret',
    data: { a: Buffer.from('\xff q1W2e3R4t5'.repeat(500), 'latin1').toString('base64') },
  };
  expect(knowing(secret({ long }), keystore).text(`${long} q1W2e3R4t5`)).toBe('redacted-1 q1W2e3R4t5');
});

it('hides each line of wrapped base64', () => {
  const token = 'a1B2c3D4e5f6G7h8J9k0l1M2n3P4q5r6S7t8U9v0w1X2y3Z4a5B6c7D8e9f0G1h2J3k4L5m6N7p8Q9r0';
  const wrapped = base64(`u:${token}`).replace(/.{76}/, '$&\n');
  expect(knowing(secret({ token })).output(wrapped)).toMatch(/^redacted\d+\nredacted\d+$/);
});

it('hides an ordinary word or a name only in the output of a program', () => {
  const values = { a: 'test', b: 'passed', c: '1000000', d: 'shop-db', e: '"name": "web",' };
  const redaction = knowing(secret(values, 'shop-db'));
  const report = JSON.stringify(
    { name: 'web', replay: 'sim test shop-db', verdict: 'passed', bytes: 1e6 },
    null,
    1,
  );
  expect(redaction.text(report)).toBe(report);
  for (const value of Object.values(values)) expect(redaction.output(value)).toMatch(/^redacted-\d+$/);
});

it('hides a credential in a field that no schema marks, and changes no placeholder', () => {
  const scenario = { about: 'uses Xy12abC9q', objects: [secret({ a: 'Xy12abC9q', b: 'acted' })] };
  const redaction = new Redaction(scenarioSchema).learn({ scenario });
  expect(redaction.data(scenario).about).toBe('uses redacted-1');
  expect(redaction.output('Xy12abC9q')).toBe('redacted-1');
});

it("hides the values in a remedy's changes, even short and shortened ones", () => {
  const scenario = parse({
    objects: [secret({ a: 'one' }), pod({ env: [{ name: 'SK', value: 'two' }] })],
    remedy: {
      cluster: { agents: 3 },
      objects: [
        secret({ a: 'was', b: 'word '.repeat(30) }),
        pod({
          env: [
            { name: 'SK', value: 'a "b"' },
            { name: 'PIN', value: 'three' },
          ],
        }),
      ],
    },
  });
  const { changes } = scenario.remedy;
  const redaction = new Redaction(scenarioSchema).learn({ scenario: scenario.raw, changes });
  const expected = [
    'line 1: sets cluster.agents to 3 (was 1)',
    'line 1: sets Secret db.stringData.a to redacted-3 (was redacted-1)',
    'line 1: sets Secret db.stringData.b to redacted-4…',
    'line 1: sets Pod app.spec.containers[app].env[SK].value to redacted-5 "redacted-6" (was redacted-2)',
    'line 1: adds to Pod app.spec.containers[app].env as #2: {name: PIN, value: redacted-7}',
  ];
  expect(redaction.report(changes)).toEqual(expected);
  expect(JSON.parse(redaction.text(JSON.stringify(changes)))).toEqual(expected);
});

describe('a real run', () => {
  const objects = [
    pod({
      env: [
        { name: 'PGPASSWORD', value: 'hunter-2' },
        { name: 'AUTH', value: 'changeme' },
      ],
    }),
  ];

  it("hides the credentials of pods and of later Secrets in a client's output", () => {
    const redaction = runRedactionOf(parse({ objects }));
    redaction.learn({ objects: [{ kind: 'Secret', data: { a: base64('generated') } }] });
    const output = `failed: hunter-2 changeme generated db://u:inline@db Basic ${base64('u:pw')}`;
    expect(redaction.output(output).replaceAll(/redacted-\d+/g, '*')).toBe('failed: * * * db://*@db Basic *');
  });

  it('hides them in the logs and the history of its directory', () => {
    const directory = mkdtempSync(join(tmpdir(), 'drydock-redaction-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const paths = ['agent-1.log', 'data-history.jsonl'].map((name) => join(directory, name));
    for (const path of paths) writeFileSync(path, '{"error":"no\\nhunter-2"}\n');
    redactFiles(directory, runRedactionOf(parse({ objects })));
    for (const path of paths) expect(readFileSync(path, 'utf8')).toBe('{"error":"no\\nredacted-1"}\n');
  });
});
