import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { ObjectCatalog } from '../../../sim/manifests/object-catalog.ts';
import { templateLocation } from '../../../sim/manifests/template-location.ts';
import { renderTest } from '../../../sim/application/runner/application-text.ts';
import { faultKinds } from '../../../sim/application/application.ts';
import { baselineText, parseBaseline } from '../../../sim/application/findings/baseline.ts';
import { junitText } from '../../../sim/application/junit.ts';
import { planApplication } from '../../../sim/application/plan-application.ts';
import { Draft } from '../../../sim/application/remedies/draft.ts';
import { verifyRemedies } from '../../../sim/application/remedies/verify.ts';
import { withRemedies } from '../../../sim/application/remedies/with-remedies.ts';
import { sarifText } from '../../../sim/application/sarif.ts';
import { TestSummary } from '../../../sim/application/test-report.ts';
import { parseCluster, parseSettings } from '../../../src/cli/commands/sim/test/options.ts';
import { readInput } from '../../../src/host/files/input-file.ts';
import { checkTestOutputs, writeOutputs } from '../../../src/cli/commands/sim/test/outputs.ts';
import { service, workload } from './application-manifests.ts';

const zone = 'topology.kubernetes.io/zone';
const spread = { topologyKey: 'kubernetes.io/hostname', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' };
const workloads = [
  workload('lone'),
  workload('other'),
  workload('redis'),
  workload('db', { container: { ports: [{ containerPort: 80 }, { containerPort: 5432 }] } }),
  workload('recreated', { spec: { strategy: { type: 'Recreate' } } }),
  workload('operator', { spec: { strategy: { type: 'Recreate' } }, pod: { serviceAccountName: 'operator' } }),
  workload('kafka', { spec: { strategy: { type: 'Recreate' } } }),
  workload('elected', { container: { args: ['--leader-elect'] } }),
  workload('pinned', { replicas: 2, pod: { nodeSelector: { [zone]: 'a' } } }),
  workload('pair', { replicas: 2 }),
  workload('spread', { replicas: 2, pod: { topologySpreadConstraints: [spread] } }),
  workload('disk', { pod: { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] } }),
];
const names = workloads.map(({ metadata }) => metadata.name);
const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const objects = [
  ...workloads,
  ...names.map((name) => service(name)),
  { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' }, spec: claim },
  { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'operator' } },
  {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'RoleBinding',
    metadata: { name: 'operator' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' },
    subjects: [{ kind: 'ServiceAccount', name: 'operator' }],
  },
];
const text = objects.map((object) => JSON.stringify(object, null, 1)).join('\n---\n');
const manifests = new ObjectCatalog({ readFile: () => text, directory: '' }).add([
  { item: { file: 'app.yaml' }, locate: () => '' },
]).value;

function outage(name, reason, fields = {}) {
  return {
    name,
    reason,
    cause: `${reason} of ${name}`,
    remedy: `advice for ${name}`,
    culprit: { kind: 'Deployment', namespace: 'default', name },
    objects: [`Service default/${name}`],
    extent: 'full',
    startMillis: 0,
    endMillis: 27_600,
    failures: 5,
    lost: /^(node|zone)-failure$/.test(reason) ? 0 : 5,
    ...fields,
  };
}

/** `runs` has the outages in the run of each kind of fault. */
function summarize(runs, { failOn = 'error', baseline = [], ...flags } = {}) {
  const settings = { ...parseSettings(flags), behaviours: [] };
  const plan = planApplication(manifests, objects, {
    settings,
    cluster: parseCluster({}),
    services: [],
  }).value;
  const summary = new TestSummary(plan, (seed) => `replay ${seed}`, { failOn, baseline });
  for (const [fault, all] of Object.entries(runs)) {
    const services = names.map((name) => {
      const outages = all.filter((one) => one.name === name);
      const longestOutageMillis = Math.max(0, ...outages.map(({ endMillis }) => endMillis));
      return {
        service: `default/${name}`,
        status: 'measured',
        requests: 10,
        failures: 5,
        availability: 0.5,
        outages,
        longestOutageMillis,
      };
    });
    summary.add({
      seed: faultKinds.indexOf(fault) + 1,
      violations: [],
      podProblems: [],
      steps: {},
      notices: [],
      disrupted: plan.workloads.map(
        ({ kind, manifest }) => `${kind} default/${manifest.object.metadata.name}`,
      ),
      services,
    });
  }
  const report = summary.report();
  return { plan, report, findings: report.findings, runs: summary.runs };
}

const evicted = (name, fields) => outage(name, 'eviction', fields);

describe('findings', () => {
  it('group the outages of a cause, including those of dependents', () => {
    const dependent = outage('pair', 'dependency', { details: { service: 'default/lone' } });
    const { findings, report } = summarize({
      drain: [evicted('lone'), dependent, evicted('other')],
      'node-loss': [outage('lone', 'node-failure')],
    });
    expect(findings).toMatchObject([
      {
        id: 'single-replica/Deployment/default/lone',
        file: 'app.yaml',
        services: ['default/lone', 'default/pair'],
      },
      { id: 'single-replica/Deployment/default/other' },
    ]);
    expect(text.split('\n')[findings[0].line - 1]).toContain('"replicas": 1');
    expect(
      [false, true].map((details) => renderTest(report, details).match(/single-replica/g).length),
    ).toEqual([1, 2]);
  });

  it.each([
    ['lone', 'node-loss', 'node-failure', {}, 'error'],
    ['disk', 'node-loss', 'node-failure', {}, 'warning'],
    ['disk', 'drain', 'eviction', {}, 'warning'],
    ['db', 'drain', 'eviction', {}, 'warning'],
    ['redis', 'drain', 'eviction', {}, 'warning'],
    ['redis', 'rollout', 'rollout', {}, 'warning'],
    ['redis', 'rollout', 'container-exit', {}, 'error'],
    ['lone', 'rollout', 'no-readiness-probe', {}, 'error'],
    ['operator', 'rollout', 'recreate-strategy', {}, 'warning'],
    ['kafka', 'rollout', 'recreate-strategy', {}, 'warning'],
    ['recreated', 'rollout', 'recreate-strategy', {}, 'warning'],
    ['pair', 'rollout', 'recreate-strategy', {}, 'error'],
    ['recreated', 'node-loss', 'node-failure', {}, 'warning'],
    ['disk', 'node-loss', 'node-failure', { ongoing: true }, 'error'],
    ['pair', 'rollout', 'stopped-while-in-endpoints', { extent: 'partial' }, 'warning'],
    ['pair', 'rollout', 'no-readiness-probe', { extent: 'partial' }, 'error'],
    ['pair', 'zone-loss', 'zone-failure', {}, 'error'],
    ['pair', 'zone-loss', 'zone-failure', { details: { topologyKey: zone } }, 'warning'],
    ['pinned', 'zone-loss', 'zone-failure', { details: { topologyKey: zone } }, 'error'],
    ['redis', 'rollout', 'no-readiness-probe', {}, 'warning'],
    ['redis', 'rollout', 'no-readiness-probe', { extent: 'partial' }, 'warning'],
    ['elected', 'drain', 'eviction', {}, 'warning'],
    ['elected', 'drain', 'eviction', { ongoing: true }, 'error'],
    ['pair', 'placement', 'node-failure', {}, 'warning'],
    ['spread', 'placement', 'node-failure', {}, 'error'],
    ['spread', 'placement', 'zone-failure', {}, 'warning'],
    ['pair', 'node-loss', 'node-failure', { extent: 'partial' }, undefined],
  ])('rate %s in %s with %s %j as %s', (name, fault, reason, fields, severity) => {
    expect(summarize({ [fault]: [outage(name, reason, fields)] }).findings[0]?.severity).toBe(severity);
  });

  it.each([
    ['simulated', 'eviction', {}],
    ['static', 'ingress-backend', {}],
    ['inferred', 'eviction', { basis: 'inferred' }],
  ])('show the basis %s in every format', (basis, reason, fields) => {
    const { report } = summarize({ drain: [outage('pair', reason, fields)] });
    expect(report.findings).toMatchObject([{ basis }]);
    expect(renderTest(report)).toContain(`(${basis})`);
    expect(junitText(report)).toContain(`(${basis})`);
    expect(JSON.parse(sarifText(report, (uri, line) => ({ uri, line }))).runs[0].results).toMatchObject([
      { properties: { basis } },
    ]);
  });

  it('look beyond Services that depend on each other', () => {
    const waits = (name, other) => outage(name, 'dependency', { details: { service: `default/${other}` } });
    const { findings } = summarize({
      drain: [waits('pair', 'spread'), waits('spread', 'pair'), evicted('disk')],
    });
    expect(findings).toMatchObject([{ id: 'single-replica/Deployment/default/disk', severity: 'warning' }]);
  });

  it('leave a test incomplete if their cause is unknown, however short the outage', () => {
    const { report } = summarize({ drain: [outage('pair', 'unknown', { endMillis: 100, lost: 0 })] });
    expect(report).toMatchObject({
      verdict: 'failed',
      outcome: 'incomplete',
      findings: [{ severity: 'warning' }],
    });
  });

  it('fail a test for lost requests, whatever their cause', () => {
    const { report } = summarize({ drain: [outage('pair', 'unknown', { endMillis: 100 })] });
    expect(report).toMatchObject({ outcome: 'failed', findings: [{ severity: 'error' }] });
  });

  it('apply an explicit --max-outage to accepted risks', () => {
    expect(summarize({ drain: [evicted('disk')] }, { maxOutage: '5s' }).report.verdict).toBe('failed');
  });

  it.each([
    [{ drain: [evicted('disk')] }, ['passed', 'failed', 'failed']],
    [{ spot: [] }, ['incomplete', 'incomplete', 'incomplete']],
    [{ drain: [] }, ['passed', 'passed', 'passed']],
  ])('fail at the level of --fail-on in every format (%#)', (runs, outcomes) => {
    for (const [i, failOn] of ['error', 'warning', 'incomplete'].entries()) {
      const { report } = summarize(runs, { failOn });
      expect(report.outcome).toBe(outcomes[i]);
      expect(renderTest(report).trim().split('\n').at(-1)).toContain(outcomes[i]);
      expect(report.untested.filter(({ isGap, id }) => isGap && id === undefined)).toEqual([]);
      expect(junitText(report).includes('<failure')).toBe(outcomes[i] !== 'passed');
    }
  });
});

describe('a baseline', () => {
  const runs = { drain: [evicted('lone')] };
  const id = 'single-replica/Deployment/default/lone';

  it('accepts its findings, keeps their notes, and reports unused entries', () => {
    const baseline = parseBaseline(baselineText(summarize(runs).findings, [{ id, note: 'a demo' }])).value;
    expect(baseline).toEqual([{ id, severity: 'error', note: 'a demo' }]);
    const { report } = summarize(runs, { baseline: [...baseline, { id: 'gone' }] });
    expect(report).toMatchObject({ verdict: 'passed', unusedBaseline: ['gone'] });
    expect(junitText(report)).not.toContain('<failure');
    expect(JSON.parse(sarifText(report, (uri, line) => ({ uri, line }))).runs[0].results).toEqual([]);
    expect(
      JSON.parse(sarifText(summarize(runs).report, (uri, line) => ({ uri, line }))).runs[0].results,
    ).toMatchObject([
      {
        ruleId: 'single-replica',
        level: 'error',
        locations: [
          { physicalLocation: { artifactLocation: { uri: 'app.yaml' }, region: { startLine: 8 } } },
        ],
      },
    ]);
  });

  it('does not accept a warning that has become an error', () => {
    expect(summarize(runs, { baseline: [{ id, severity: 'warning' }] }).report.verdict).toBe('failed');
  });

  it.each(['', '[', 'accepted: [a]', 'accepted: [{id: a, severty: error}]', 'accepted: []\nx: 1'])(
    'cannot be %j',
    (input) => {
      expect(parseBaseline(input).ok).toBe(false);
    },
  );
});

describe('remedies', () => {
  /** `runsOf` returns the outages with the objects that the patches have changed. */
  async function verify(runsOf) {
    const before = summarize(runsOf(() => ''));
    const verification = await verifyRemedies(before, {
      plan: before.plan,
      newDraft: () => new Draft([objects], undefined),
      test: async (draft) =>
        summarize(
          runsOf((name) =>
            draft
              .changes()
              .filter(({ after }) => after.metadata.name === name)
              .map(({ after }) => JSON.stringify(after))
              .join(),
          ),
        ),
    });
    const patched = [...new Set(verification.changes.map(({ after }) => after.metadata.name))];
    return { ...withRemedies(before.report, verification, before.plan), patched };
  }
  const unpatched = (changed, ...all) => all.filter((name) => !changed(name)).map((name) => evicted(name));

  it('are verified together, and never replicate data', async () => {
    const report = await verify((changed) => ({
      drain: unpatched(changed, 'lone', 'other', 'redis', 'disk'),
    }));
    expect(report).toMatchObject({ patched: ['lone', 'other'], verification: { rounds: 1, verified: 2 } });
    expect(renderTest(report)).toContain('27.6 s of outage, 0 s with this patch');
    expect(workloads[0].spec.replicas).toBe(1);
  });

  it.each([
    ['has no effect', (changed) => ({ drain: [evicted('lone'), ...unpatched(changed, 'other')] })],
    [
      'breaks another run',
      (changed) => ({
        drain: unpatched(changed, 'lone', 'other'),
        rollout: changed('lone') ? [outage('lone', 'not-ready')] : [],
      }),
    ],
    [
      'prolongs an outage',
      (changed) => ({
        drain: unpatched(changed, 'lone', 'other'),
        rollout: [
          outage('lone', 'not-ready', { remedy: undefined, endMillis: changed('lone') ? 90_000 : 5000 }),
        ],
      }),
    ],
  ])('are not shown if the patch %s', async (_, runsOf) => {
    const report = await verify(runsOf);
    expect(report.patched).toEqual(['other']);
    expect(JSON.stringify(report)).not.toContain('advice for lone');
  });

  it('include the patch for a fault that the first one hid', async () => {
    const early = outage('lone', 'stopped-while-in-endpoints', {
      details: { container: 'lone', seconds: 5 },
    });
    const { verification } = await verify((changed) => ({
      drain: changed('lone').includes('preStop') ? [] : [changed('lone') ? early : evicted('lone')],
    }));
    expect(verification).toMatchObject({
      rounds: 2,
      remaining: [],
      followUps: [{ cause: early.reason, remedy: { isVerified: true } }],
    });
  });
});

describe('the output files of sim test', () => {
  it("never replace the user's", () => {
    const directory = mkdtempSync(join(tmpdir(), 'drydock-outputs-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = join(directory, 'app.resources.yaml');
    writeFileSync(file, 'kind: Pod');
    readInput(file);
    expect(() => checkTestOutputs([directory], { sarif: file })).toThrow('would overwrite');
    expect(() => checkTestOutputs([], { patch: join(directory, 'app.yaml') })).toThrow('would overwrite');
    expect(() => checkTestOutputs([], { writeBaseline: file })).toThrow('invalid --write-baseline');
    expect(readFileSync(file, 'utf8')).toBe('kind: Pod');
  });
});

it('locates a field in a template whose kind depends on a condition', () => {
  const template = `{{ if .Values.stateful }}
kind: StatefulSet
spec:
  replicas: 1
{{ else }}
kind: Deployment
spec:
  replicas: 2
{{ end }}
  template: {}
---
kind: Service
spec:
  selector: {}`;
  const locationsIn = (kind) =>
    ['replicas', 'template', 'selector'].map((key) =>
      templateLocation({ t: template }, 't', kind, ['spec', key]),
    );
  expect(locationsIn('StatefulSet')).toEqual(['t:4', 't:10', 't:3']);
  expect(locationsIn('Deployment')).toEqual(['t:8', 't:10', 't:7']);
});

it('points SARIF results for piped manifests to --sarif-source', () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-sarif-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const options = { sarif: join(directory, 'report.sarif'), sarifSource: 'package.json' };
  const { report } = summarize({ drain: [evicted('lone')] });
  const findings = ['<stdin>', '/dev/fd/63', 'README.md'].map((file) => ({ ...report.findings[0], file }));
  writeOutputs({ ...report, findings }, [], {}, options);
  const places = JSON.parse(readFileSync(options.sarif, 'utf8')).runs[0].results.map(
    ({ locations: [{ physicalLocation: place }] }) =>
      `${place.artifactLocation.uri}:${place.region.startLine}`,
  );
  expect(places).toEqual(['package.json:1', 'package.json:1', 'README.md:8']);
  expect(() => checkTestOutputs([], { ...options, sarifSource: directory })).toThrow('an existing file');
  expect(() => checkTestOutputs([], { sarifSource: 'package.json' })).toThrow('requires --sarif');
});
