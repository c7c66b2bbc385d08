import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { ApplicationRunner } from '../../../sim/application/runner/application-runner.ts';
import { runApplicationTest } from '../../../sim/application/runner/application-test.ts';
import { renderTest } from '../../../sim/application/runner/application-text.ts';
import { hashOf, pruneEntries, writeEntry } from '../../../sim/runner/cache-files.ts';
import { TestCache } from '../../../sim/runner/test-cache.ts';
import { loadScenario } from '../../../sim/runner/source.ts';
import { baselineText, parseBaseline } from '../../../sim/application/findings/baseline.ts';
import { junitText } from '../../../sim/application/junit.ts';
import { mergeChanges } from '../../../sim/application/remedies/merge-changes.ts';
import { loadGroups } from '../../../src/cli/commands/sim/test/application.ts';
import { service, workload } from './application-manifests.ts';
import { fileWith, load, separableExamples } from '../scenario/outage-examples.ts';
import { generatedSourceOf } from '../../../sim/application/runner/source.ts';

const split = (objects, flags = {}) => load(fileWith(objects), flags, loadGroups);
const object = (apiVersion, kind, fields) => ({ apiVersion, kind, metadata: { name: 'shared' }, ...fields });
const calls = (name) => ({ container: { env: [{ name: 'URL', value: `http://${name}` }] } });
const namesIn = (workloads) =>
  workloads
    .map(({ manifest }) => manifest.object.metadata.name)
    .toSorted()
    .join(' ');
const webhook = (failurePolicy) =>
  object('admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', {
    webhooks: [
      {
        name: 'a.example.com',
        failurePolicy,
        sideEffects: 'None',
        admissionReviewVersions: ['v1'],
        clientConfig: { service: { name: 'a', namespace: 'default', port: 80 } },
        rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }],
      },
    ],
  });
const paths = ['a', 'b'].map((name) => ({
  path: `/${name}`,
  pathType: 'Prefix',
  backend: { service: { name, port: { number: 80 } } },
}));
const claim = (mode) =>
  object('v1', 'PersistentVolumeClaim', {
    spec: { accessModes: [mode], resources: { requests: { storage: '1Gi' } } },
  });
const mounts = { pod: { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'shared' } }] } };
const pair = (options) => ['a', 'b'].flatMap((name) => [workload(name, options), service(name)]);

describe('groups', () => {
  it.each([
    [
      'a ConfigMap',
      object('v1', 'ConfigMap'),
      { container: { envFrom: [{ configMapRef: { name: 'shared' } }] } },
    ],
    [
      'a default-deny policy',
      object('networking.k8s.io/v1', 'NetworkPolicy', { spec: { podSelector: {} } }),
      {},
    ],
    ['an Ingress', object('networking.k8s.io/v1', 'Ingress', { spec: { rules: [{ http: { paths } }] } }), {}],
    ['a ReadWriteMany claim', claim('ReadWriteMany'), mounts],
  ])('each get %s that they share', async (_, shared, options) => {
    const plans = (await split([shared, ...pair(options)])).groups.map(({ plan }) => plan.value);
    expect(plans.map(({ workloads }) => namesIn(workloads))).toEqual(['a', 'b']);
    expect(plans.map(({ application }) => application.services)).toMatchObject([
      [{ name: 'a' }],
      [{ name: 'b' }],
    ]);
    for (const { application } of plans) expect(application.objects.at(-1).items).toContainEqual(shared);
  });

  it.each([
    ['a call', pair(calls('a')), {}, 1],
    ['a quota', [...pair(), object('v1', 'ResourceQuota')], {}, 1],
    ['a budget', [...pair(), object('policy/v1', 'PodDisruptionBudget', { spec: { selector: {} } })], {}, 1],
    ['a disk', [...pair(mounts), claim('ReadWriteOnce')], {}, 1],
    ['a host port', pair({ container: { ports: [{ containerPort: 80, hostPort: 80 }] } }), {}, 1],
    ['a stated capacity', pair(), { nodeCapacity: 'cpu=2' }, 1],
    ['a required webhook', [...pair(), webhook('Fail')], {}, 1],
    ['an optional webhook', [...pair(), webhook('Ignore')], {}, 2],
  ])('follow from %s', async (_, objects, flags, count) => {
    expect((await split(objects, flags)).groups).toHaveLength(count);
  });

  it('run a copy of a database that many workloads call', async () => {
    const callers = Array.from({ length: 9 }, (_, i) => `web${i}`);
    const { groups } = await split([
      workload('db'),
      service('db'),
      ...callers.map((name) => workload(name, calls('db'))),
    ]);
    expect(groups.map(({ workloads }) => namesIn(workloads))).toEqual(['db', ...callers]);
    expect(groups.map(({ plan }) => namesIn(plan.value.workloads))).toEqual([
      'db',
      ...callers.map((name) => `db ${name}`),
    ]);
  });

  it('run no copy for an address that all workloads read, unless a policy may block the call', async () => {
    const container = { envFrom: [{ configMapRef: { name: 'shared' } }] };
    const readers = Array.from({ length: 9 }, (_, i) => workload(`web${i}`, { container }));
    const objects = [
      workload('db'),
      service('db'),
      object('v1', 'ConfigMap', { data: { URL: 'http://db' } }),
      ...readers,
    ];
    const policy = object('networking.k8s.io/v1', 'NetworkPolicy', { spec: { podSelector: {} } });
    const { workloads, assumptions } = (await split(objects)).groups[1].plan.value;
    expect(namesIn(workloads)).toBe('web0');
    expect(assumptions.map(({ text }) => text).join()).toContain('another group tests it');
    expect(namesIn((await split([...objects, policy])).groups[1].plan.value.workloads)).toBe('db web0');
  });

  it('get only their own behaviours, flags and previous objects', async () => {
    const behaviours = fileWith(
      '[{image: a, start: 5s}, {workload: Deployment/default/b, stop: 1s}, {workload: "Deployment/default/*", stop: 2s}]',
    );
    const from = fileWith([workload('a'), service('a'), workload('a-gone')]);
    const { groups, source } = await split(pair(), { behaviours, from, faults: 'rollout', quorum: ['b=1'] });
    const applications = groups.map(({ plan }) => plan.value.application);
    expect(applications.map(({ previous }) => previous?.removed)).toEqual([
      [{ deployment: 'a-gone' }],
      undefined,
    ]);
    for (const application of applications)
      expect(() => loadScenario(generatedSourceOf({ ...source, application }), 1)).not.toThrow();
    for (const flags of [{ group: 'b' }, { service: ['b'] }])
      expect((await split(pair(), flags)).groups).toMatchObject([{ name: 'Deployment/default/b' }]);
    await expect(split(pair(), { group: 'c' })).rejects.toThrow('invalid --group');
    await expect(split(pair(), { service: ['c'] })).rejects.toThrow('invalid --service');
  });

  it('have the same scenarios for the examples together as alone', async () => {
    const scenariosOf = async (objects) =>
      (await split(objects)).groups.map(({ name, plan }) => [name, plan.value.application]);
    const property = fc.property(
      fc.shuffledSubarray(separableExamples(), { minLength: 2 }),
      async (examples) => {
        const alone = await Promise.all(examples.map(({ objects }) => scenariosOf(objects)));
        const together = await scenariosOf(examples.flatMap(({ objects }) => objects));
        expect(Object.fromEntries(together)).toEqual(Object.fromEntries(alone.flat()));
      },
    );
    await fc.assert(property, { numRuns: 3, endOnFailure: true });
  });

  it('combine their patches of a shared object', () => {
    const policy = (...ingress) => object('networking.k8s.io/v1', 'NetworkPolicy', { spec: { ingress } });
    const before = policy('old');
    const changes = ['a', 'b', 'a'].map((rule) => ({ before, after: policy('old', rule) }));
    expect(mergeChanges(changes)).toEqual([{ before, after: policy('old', 'a', 'b') }]);
  });
});

/** Tests with a simulator in which the name of a group's workload decides what happens. */
async function gate(objects, options = {}, flags = {}) {
  const spy = vi
    .spyOn(ApplicationRunner.prototype, 'run')
    .mockImplementation(async ({ application }, seed) => {
      const names = application.restartable.map(({ deployment }) => deployment);
      if (names.includes('crashes')) throw new Error('its thread exited');
      const disrupted = names.filter((name) => name !== 'missed').map((name) => `Deployment default/${name}`);
      const workloads = disrupted.map((label) => ({ workload: label, longestOutageMillis: 0, outages: [] }));
      const run = { seed, violations: [], podProblems: [], steps: { heal: 1 }, disrupted, workloads };
      if (!names.includes('stuck')) return run;
      const culprit = { kind: 'Deployment', namespace: 'default', name: 'stuck' };
      const causes = [
        { reason: 'container-exit', severity: 'error', cause: 'it exits', objects: [], culprit },
      ];
      return { ...run, steps: {}, causes, violations: [{ checker: 'scenario', message: 'timeout' }] };
    });
  onTestFinished(() => spy.mockRestore());
  const defaults = { baseline: [], jobs: 2, verify: 'never', onProgress() {} };
  return (
    await runApplicationTest(await split(objects, { faults: 'drain', ...flags }), { ...defaults, ...options })
  ).report;
}

describe('the verdict', () => {
  const objects = [workload('fine'), workload('missed')];

  it.each([undefined, 'error', 'warning', 'incomplete'])(
    'fails for an untested workload with --fail-on %s',
    async (failOn) => {
      const report = await gate(objects, { failOn });
      expect(report).toMatchObject({ verdict: 'failed', outcome: 'incomplete' });
      expect(renderTest(report).trim().split('\n').at(-1)).toContain('1 of 2 workloads went through faults');
      expect((await gate(objects, { failOn, failOnGaps: 'major' })).verdict).toBe('failed');
      expect((await gate(objects, { failOn, failOnGaps: 'none' })).verdict).toBe('passed');
      expect(junitText(report)).toContain('<failure');
    },
  );

  it('does not pass without a measurement, whatever is accepted', async () => {
    const input = [workload('missed')];
    const baseline = gapsOf(await gate(input)).map((id) => ({ id }));
    const report = await gate(input, { baseline, failOnGaps: 'none' });
    expect(report).toMatchObject({ verdict: 'failed', outcome: 'incomplete' });
    expect(gapsOf(report)).toContain('untested/everything');
    expect(baselineText([], [], report.untested)).not.toContain('untested/everything');
  });

  it('is incomplete if the runs ignore a suspected failure, until the gap or its warning is accepted', async () => {
    const container = { ports: [{ containerPort: 80 }], readinessProbe: { httpGet: { port: 8080 } } };
    const input = [workload('fine', { container })];
    const report = await gate(input);
    expect(report).toMatchObject({ verdict: 'failed', outcome: 'incomplete' });
    const ids = [...gapsOf(report), report.findings[0].id];
    expect(ids).toEqual([
      'untested/Deployment/default/fine/probe-port',
      'probe-port/Deployment/default/fine',
    ]);
    for (const id of ids) expect((await gate(input, { baseline: [{ id }] })).outcome).toBe('passed');
  });

  it('is incomplete if a behaviour acts only after the runs have ended', async () => {
    const behaviours = fileWith('- {image: "*", exit: {after: 60m, code: 1}}');
    const report = await gate([workload('fine')], {}, { behaviours });
    expect([report.outcome, ...gapsOf(report)]).toEqual([
      'incomplete',
      'untested/Deployment/default/fine/late-behaviour',
    ]);
  });

  it('passes if the baseline names the workload', async () => {
    const baseline = parseBaseline(baselineText([], [], (await gate(objects)).untested)).value;
    expect(baseline).toEqual([{ id: 'untested/Deployment/default/missed' }]);
    expect(await gate(objects, { baseline })).toMatchObject({ outcome: 'passed', unusedBaseline: [] });
  });

  it('applies an accepted failure to start only to its own workload', async () => {
    const baseline = [{ id: 'container-exit/Deployment/default/stuck' }];
    const both = [workload('stuck'), workload('fine')];
    expect((await gate(both, { baseline })).outcome).toBe('passed');
    expect((await gate([...both, object('v1', 'ResourceQuota')], { baseline })).outcome).toBe('incomplete');
  });

  it('covers the other groups if one crashes, does not start or cannot be planned', async () => {
    const report = await gate([
      ...['crashes', 'stuck', 'fine'].map((name) => workload(name)),
      workload('huge', { replicas: 3000 }),
    ]);
    expect(report.coverage.tested).toEqual(['Deployment/default/fine']);
    expect(renderTest(report).split('\n\n')[0]).toMatch(
      /3 of 4.*\n.*failed.*crashes.*\n.*failed.*stuck.*\n.*incomplete.*huge/,
    );
  });

  it('counts a custom resource that deploys pods', async () => {
    const report = await gate([object('postgresql.cnpg.io/v1', 'Cluster', { spec: { instances: 3 } })]);
    expect(report).toMatchObject({
      verdict: 'failed',
      outcome: 'incomplete',
      coverage: { untested: ['Cluster/default/shared'] },
    });
    expect(gapsOf(report)).toEqual(['untested/Cluster/default/shared', 'untested/everything']);
  });
});

const gapsOf = ({ untested }) => untested.flatMap(({ id }) => id ?? []);

describe('an object that has no effect in the runs', () => {
  const route = object('networking.istio.io/v1', 'VirtualService');
  const source = object('source.toolkit.fluxcd.io/v1', 'GitRepository');
  const gateway = 'gateway.networking.k8s.io/v1';
  const defined = (one) => {
    const [group, version] = one.apiVersion.split('/');
    const plural = `${one.kind.toLowerCase()}s`;
    const versions = [
      { name: version, served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } },
    ];
    const definition = object('apiextensions.k8s.io/v1', 'CustomResourceDefinition', {
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: 'Namespaced', names: { kind: one.kind, plural }, versions },
    });
    return [one, definition];
  };
  const aggregated = object('apiregistration.k8s.io/v1', 'APIService', {
    metadata: { name: 'v1.example.com' },
    spec: {
      group: 'example.com',
      version: 'v1',
      groupPriorityMinimum: 1,
      versionPriority: 1,
      service: { namespace: 'default', name: 'api' },
    },
  });
  const workloads = [workload('a'), workload('b')];

  it.each([
    ['without a definition', [route]],
    ['with a definition', defined(route)],
    ['of the Gateway API', [object(gateway, 'BackendTLSPolicy')]],
    ['of a later Kubernetes', [object('resource.k8s.io/v1', 'DeviceTaintRule')]],
    ['of an aggregated API', [aggregated]],
  ])('is a minor gap: %s', async (_, objects) => {
    const title = `${objects[0].kind} ${objects[0].metadata.name} is`;
    const input = [...workloads, ...objects];
    const report = await gate(input);
    expect(report).toMatchObject({ verdict: 'failed', outcome: 'incomplete' });
    expect(renderTest(report).split(title)).toHaveLength(2);
    expect((await gate(input, { failOnGaps: 'major' })).verdict).toBe('passed');
    const baseline = parseBaseline(baselineText([], [], report.untested)).value;
    expect(baseline).toHaveLength(1);
    expect((await gate(input, { baseline })).outcome).toBe('passed');
  });

  it.each([
    ['one of the Prometheus operator', [object('monitoring.coreos.com/v1', 'ServiceMonitor')]],
    ['an alert of Flux', [object('notification.toolkit.fluxcd.io/v1beta3', 'Alert')]],
    ['a source of Flux', [source]],
    ['a source of Flux with its definition', defined(source)],
    ['a Gateway', [object(gateway, 'Gateway')]],
    [
      'a test hook',
      [object('v1', 'ConfigMap', { metadata: { name: 't', annotations: { 'helm.sh/hook': 'test' } } })],
    ],
  ])('is not a gap: %s', async (_, objects) => {
    expect((await gate([...workloads, ...objects], { failOnGaps: 'all' })).outcome).toBe('passed');
  });

  it('concerns the selected groups of its namespace or cluster', async () => {
    const elsewhere = { ...route, metadata: { name: 'other', namespace: 'other' } };
    const policy = { ...elsewhere, apiVersion: 'kyverno.io/v1', kind: 'ClusterPolicy' };
    expect(
      gapsOf(await gate([...workloads, route, elsewhere, policy, aggregated], {}, { group: 'b' })),
    ).toEqual([
      'untested/VirtualService/default/shared',
      'untested/ClusterPolicy/other',
      'untested/APIService/v1.example.com',
    ]);
  });
});

describe('the cache', () => {
  it('repeats only the groups that changed, crashed or are damaged, and has no stale positions', async () => {
    const directory = dirname(fileWith(''));
    const options = { cache: new TestCache(directory, 'runs') };
    const cached = ({ groups }) => groups.map(({ isCached }) => isCached);
    const [crashes, stuck] = [workload('crashes'), workload('stuck')];
    expect((await gate([stuck, crashes, workload('fine')], options)).findings).toMatchObject([{ line: 1 }]);
    const changed = [crashes, workload('fine', { replicas: 2 }), stuck];
    const report = await gate(changed, options);
    expect([cached(report), report.findings]).toMatchObject([[false, false, true], [{ line: 5 }]]);
    for (const path of readdirSync(join(directory, 'runs')).map((name) => join(directory, 'runs', name)))
      writeFileSync(path, readFileSync(path).subarray(0, -1));
    expect(cached(await gate(changed, options))).toEqual([false, false, false]);
    expect(cached(await gate(changed, options))).toEqual([false, true, true]);
  });

  it('prunes only its own files', () => {
    const directory = dirname(fileWith(''));
    for (const text of ['a', 'b', 'c']) writeEntry(join(directory, hashOf(text)), text);
    pruneEntries(directory, 1);
    expect(readdirSync(directory).toSorted()).toEqual([expect.any(String), 'input.yaml']);
  });
});
