/** A value that is planted in any Secret, credential or remedy of a generated scenario is in no output. */

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { generateScenario } from '../../../sim/swarm/scopes.ts';
import { formatYaml } from '../../../src/api/yaml/format.ts';
import { scriptPath } from '../../../src/host/program.ts';
import { oneOf, seedsUpTo } from '../../thorough.ts';

const secret = (name, fields) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name }, ...fields });

/**
 * Returns a generated scenario with planted values, and the texts that would reveal one. It keeps the nodes, the Secrets
 * and one workload, because the rest only costs time.
 */
function plant(seed: number) {
  const planted: string[] = [];
  const digest = () => createHash('sha256').update(`${seed} ${planted.length}`).digest();
  const keep = (value: string) => planted[planted.push(value) - 1];
  const random = () => keep(`x7Q${digest().toString('hex').slice(0, 11)}`);
  const word = () =>
    keep(
      String.fromCodePoint(
        ...digest()
          .subarray(0, 9)
          .map((byte) => 97 + (byte % 26)),
      ),
    );
  const any = () => (digest()[31] % 2 === 0 ? random() : word());
  const [inSecret, inVariable] = [random(), random()];
  const secrets = (name) =>
    secret(name, { stringData: { a: any(), url: `db://me:${any()}@db/a` }, data: { b: btoa(any()) } });
  const settings = () => ({
    args: [`--password=${any()}`, '--token', any()],
    env: [
      { name: 'API_TOKEN', value: inVariable },
      { name: 'SIGNING', value: any() },
    ],
  });
  const generated = JSON.parse(JSON.stringify(generateScenario(seed, 'cluster')), (_, value) => {
    if (value?.kind === 'Secret' && value.metadata)
      return { ...value, stringData: { ...value.stringData, planted: any() } };
    return value?.image && value.name && !value.env ? { ...value, ...settings() } : value;
  });
  const pod = (container) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'planted' },
    spec: { containers: [{ name: 'main', image: 'planted', ...container }] },
  });
  const objects = [secret('quoted', { stringData: { a: inSecret } }), secrets('planted'), pod(settings())];
  const quotation = `${inSecret} ${btoa(`me:${inSecret}`)} ${inVariable}`;
  const scenario = {
    name: generated.name,
    cluster: { servers: 1, agents: generated.cluster.agents, 'control-plane': 'lean' },
    about: quotation,
    objects: [
      ...(generated.objects ?? []).filter(({ kind }) => ['Namespace', 'Secret'].includes(kind)),
      ...(generated.objects ?? []).filter(({ spec }) => spec?.template).slice(0, 1),
      { file: 'objects.yaml' },
    ],
    timeline: [
      { at: '0s', patch: { secret: 'planted', merge: { stringData: { c: any() } } } },
      { at: '0s', apply: secrets('late') },
    ],
    duration: generated.duration,
    // The report quotes this assertion, and its violation ends the run early.
    expect: {
      always: [
        { name: 'quoting', cel: `'${quotation}' == '' || !secrets.exists(s, s.metadata.name == 'late')` },
      ],
    },
    remedy: { objects: [secrets('planted'), pod(settings()), secrets('added')] },
  };
  return {
    scenario,
    objects,
    inSecret,
    planted: planted.flatMap((value) => [value, btoa(value).slice(0, 12)]),
  };
}

const application = (value) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web' },
  spec: {
    selector: { matchLabels: { app: 'web' } },
    template: {
      metadata: { labels: { app: 'web' } },
      // The report quotes a key that the Secret lacks.
      spec: {
        containers: [
          {
            name: 'web',
            image: 'web',
            env: [{ name: 'A', valueFrom: { secretKeyRef: { name: 'quoted', key: value } } }],
          },
        ],
      },
    },
  },
});

describe.each(oneOf(seedsUpTo(11)))('the scenario of seed %i', { timeout: 300_000 }, (seed) => {
  const { scenario, objects, inSecret, planted } = plant(seed);

  /** Returns what the command prints, and the files that it writes in `out`. */
  function outputsOf(command: string): string {
    const cwd = mkdtempSync(join(tmpdir(), 'drydock-planted-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    mkdirSync(join(cwd, 'out'));
    const { remedy: _, ...single } = scenario;
    const files = {
      pair: [scenario],
      single: [single],
      objects,
      application: [objects[0], application(inSecret)],
    };
    for (const [name, documents] of Object.entries(files))
      writeFileSync(join(cwd, `${name}.yaml`), documents.map((one) => formatYaml(one)).join('---\n'));
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [scriptPath('drydock'), 'sim', ...command.split(' ')],
      {
        cwd,
        encoding: 'utf8',
        maxBuffer: 2 ** 30,
      },
    );
    expect(status, stderr).toBeLessThan(2);
    if (command.includes('--json')) JSON.parse(stdout);
    const written = readdirSync(join(cwd, 'out')).map((name) => readFileSync(join(cwd, 'out', name), 'utf8'));
    return [stdout, stderr, ...written].join('\n');
  }

  // Each command takes seconds, so a quick run has the plain report and one other.
  it.each([
    'pair.yaml --log',
    ...oneOf([
      'pair.yaml --seeds 1..1 --jobs 1 --json',
      'pair.yaml --print',
      'view pair.yaml --out out/page.html',
      'shrink single.yaml --seed 1 --runs 1 --out out/shrunk.yaml',
      'test application.yaml --seed 1 --jobs 1 --skip-remedies --json --junit out/a.xml --sarif out/a.sarif --markdown out/a.md',
    ]),
  ])('has no planted value in the outputs of sim %s', (command) => {
    const outputs = outputsOf(command);
    expect(planted.filter((value) => outputs.includes(value))).toEqual([]);
    expect(outputs).toMatch(/redacted-\d/);
  });

  it('has the values with --include-secrets', () => {
    expect(outputsOf('pair.yaml --print --include-secrets')).toContain(inSecret);
  });
});
