import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { applicationScenario } from '../../../sim/application/application-scenario.ts';
import { idleFaults } from '../../../sim/application/findings/workload-coverage.ts';
import { junitText } from '../../../sim/application/junit.ts';
import { planApplication, type TestPlan } from '../../../sim/application/plan-application.ts';
import { TestSummary, type TestReport } from '../../../sim/application/test-report.ts';
import type { Outage, ServiceReport } from '../../../sim/cluster/service-report.ts';
import { ObjectCatalog, type RawObject } from '../../../sim/manifests/object-catalog.ts';
import { renderTest } from '../../../sim/application/runner/application-text.ts';
import { loadScenario } from '../../../sim/runner/source.ts';
import {
  argumentsText,
  parseCluster,
  parseSettings,
  type ScenarioFlags,
} from '../../../src/cli/commands/sim/test/options.ts';
import { service, workload } from './application-manifests.ts';
import { fileWith, root, run } from '../scenario/outage-examples.ts';
import { defaultSeeds } from '../../../sim/application/trials.ts';
import { generatedSourceOf } from '../../../sim/application/runner/source.ts';

function manifestsOf(objects: readonly RawObject[]) {
  const catalog = new ObjectCatalog({ readFile: () => '', directory: '' });
  const added = catalog.add(objects.map((item) => ({ item, locate: () => 'test' })));
  if (!added.ok) throw new Error(added.error[0]!.text);
  return added.value;
}

function planOf(
  objects: readonly RawObject[],
  flags: ScenarioFlags = {},
  old?: readonly RawObject[],
): TestPlan {
  const settings = { ...parseSettings(flags), behaviours: [] };
  const plan = planApplication(manifestsOf(objects), objects, {
    ...(old && { from: { manifests: manifestsOf(old), objects: old } }),
    settings,
    cluster: parseCluster(flags),
    services: flags.service ?? [],
  });
  if (!plan.ok) throw new Error(plan.error);
  return plan.value;
}

const web = [workload('web'), service('web')];

describe('the cluster of an application', () => {
  const groupsOf = (objects: readonly RawObject[], flags?: ScenarioFlags) =>
    planOf(objects, flags).application.nodeGroups;

  it('has two nodes in each of three zones, unless flags say otherwise', () => {
    expect(groupsOf(web).map(({ zone, count }) => `${zone}${count}`)).toEqual(['a2', 'b2', 'c2']);
    expect(groupsOf(web, { nodes: '3', zones: '2', nodeCapacity: 'cpu=1' })).toEqual([
      { zone: 'a', count: 2, capacity: { cpu: '1', memory: '8Gi' } },
      { zone: 'b', count: 1, capacity: { cpu: '1', memory: '8Gi' } },
    ]);
  });

  it('has the zones and labels that selectors need, with a pool for each contradiction', () => {
    const groups = groupsOf([
      workload('a', { pod: { nodeSelector: { pool: 'x', 'topology.kubernetes.io/zone': 'eu-1' } } }),
      workload('b', { pod: { nodeSelector: { disk: 'ssd' } } }),
      workload('c', { pod: { nodeSelector: { pool: 'y' } } }),
    ]);
    expect(groups.map(({ zone }) => zone)).toEqual(['eu-1', 'a', 'b', 'eu-1', 'a', 'b']);
    expect([groups[0]?.labels, groups[3]?.labels]).toEqual([{ pool: 'x', disk: 'ssd' }, { pool: 'y' }]);
  });

  it('has a spare node for replicas that exclude each other, and room for their requests', () => {
    const term = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: { app: 'a' } } };
    const pod = { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } } };
    const container = { resources: { requests: { cpu: '2' }, limits: { 'nvidia.com/gpu': '1' } } };
    expect(groupsOf([workload('a', { replicas: 6, pod, container })])[0]).toMatchObject({
      count: 3,
      capacity: { cpu: '14', 'nvidia.com/gpu': '7' },
    });
    const spare = { topic: 'spare-node', text: expect.stringContaining('needs 4 nodes') };
    expect(planOf([workload('a', { replicas: 3, pod })]).assumptions).toContainEqual(spare);
  });

  it('reads quantities that are written as numbers', () => {
    const container = { resources: { requests: { cpu: 2.5, memory: 8e9 }, limits: { 'nvidia.com/gpu': 1 } } };
    expect(groupsOf([workload('a', { container, pod: { overhead: { cpu: 1 } } })])[0]?.capacity).toEqual({
      cpu: '7',
      memory: '19Gi',
      'nvidia.com/gpu': '2',
    });
  });

  it('reads empty and zero fields as unset, as the API server does', () => {
    const container = { livenessProbe: { httpGet: { port: 80 }, periodSeconds: 0 } };
    const { application } = planOf([
      workload('web', { container }),
      service('web', { ports: [{ port: 80, protocol: '' }] }),
    ]);
    expect(application.services).toEqual([{ name: 'web', delay: '900ms' }]);
    expect(application.exposure.livenessSecondsMax).toBe(30);
  });

  it('provides the classes that the manifests only refer to', () => {
    const spec = {
      accessModes: ['ReadWriteMany'],
      storageClassName: 'efs',
      resources: { requests: { storage: '1Gi' } },
    };
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'files' }, spec };
    const { application } = planOf([claim, workload('a', { pod: { priorityClassName: 'high' } })]);
    expect(application.objects.slice(0, 2)).toMatchObject([
      { kind: 'StorageClass', metadata: { name: 'efs' }, provisioner: 'file.cloud.drydock.dev' },
      { kind: 'PriorityClass', metadata: { name: 'high' } },
    ]);
  });
});

describe('the scenarios of an application', () => {
  it('are valid, and cover the faults that can affect it in the default seeds', () => {
    const actionsOf = ({ application }: TestPlan) =>
      defaultSeeds(application).map((seed) => {
        const { timeline } = loadScenario(generatedSourceOf({ application, words: '' }), seed);
        return timeline.flatMap(({ action }) => (action.name === 'heal' ? [] : action.name)).join(' ');
      });
    const common = [
      'fail-in-turn',
      'fail-in-turn',
      'upgrade-nodes',
      'deploy rollout',
      'rollout crash restart',
    ];
    const plain = planOf([workload('web', { container: { image: 'web:1' } })]);
    expect(actionsOf(plain)).toEqual([...common, 'reclaim', 'fail-in-turn']);
    expect(plain.skipped.map(({ fault }) => fault)).toEqual(['placement', 'registry', 'spot', 'dependency']);
    const exposed = planOf([workload('web', { replicas: 2, pod: { nodeSelector: { lifecycle: 'spot' } } })]);
    expect(actionsOf(exposed)).toEqual([
      ...common,
      'fail-in-turn fail-in-turn',
      'reclaim',
      'registry restart',
      'reclaim',
      'fail-in-turn',
    ]);
  });

  it('have a lean control plane unless the flag opts out', () => {
    const serversOf = (flags: ScenarioFlags) =>
      [1, 2, 3, 4, 5].map((seed) => {
        const { cluster } = applicationScenario(planOf(web, flags).application, seed);
        return cluster['control-plane'] ?? (Array.isArray(cluster.servers) ? 'zonal' : cluster.servers);
      });
    expect(new Set(serversOf({}))).toEqual(new Set(['lean']));
    expect(serversOf({ controlPlane: 'full' })).toEqual([1, 'zonal', 1, 1, 3]);
    expect(serversOf({ controlPlane: 'full', zones: '2' })).toEqual([1, 1, 1, 1, 3]);
    expect(argumentsText(['a'], { controlPlane: 'full' })).toBe('a --control-plane full');
  });

  it('deploy over the old version, and delete what the new one does not have', () => {
    const spec = {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
      maxReplicas: 3,
    };
    const autoscaler = {
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      metadata: { name: 'web' },
      spec,
    };
    const old = [...web, service('legacy'), autoscaler];
    const { application } = planOf(web, {}, old);
    const { objects, timeline } = loadScenario(generatedSourceOf({ application, words: '' }), 4).raw;
    expect([objects, applicationScenario(application, 1).objects]).toEqual([old, web]);
    expect(timeline?.slice(1, 3)).toMatchObject([
      { delete: { horizontalpodautoscaler: 'web' } },
      { deploy: { objects: web, remove: [{ service: 'legacy' }] } },
    ]);
  });

  it('cut the power in the first pass and the network in the second', () => {
    const { application } = planOf(web, { faults: 'node-loss' });
    const lastStep = (seed: number) =>
      applicationScenario(application, seed).timeline!.at(-1)!['fail-in-turn'];
    expect([1, 2, 3].map(lastStep)).toMatchObject([{ by: 'crash' }, { by: 'cut' }, { by: 'crash' }]);
  });

  it('start a rare CronJob in one run, and in any that can be the only one', () => {
    const { template } = workload('nightly', { pod: { restartPolicy: 'Never' } }).spec;
    const spec = { schedule: '0 3 * * *', jobTemplate: { spec: { template } } };
    const nightly = { apiVersion: 'batch/v1', kind: 'CronJob', metadata: { name: 'nightly' }, spec };
    const starting = (objects, faults, old) => {
      const plan = planOf([...objects, nightly], { faults }, old);
      return defaultSeeds(plan.application, idleFaults(plan))
        .map((seed) => applicationScenario(plan.application, seed))
        .filter(({ timeline }) => timeline.some(({ apply }) => apply?.kind === 'Job'))
        .map(({ name }) => name.replace('application-', ''));
    };
    expect(starting(web)).toEqual(['node-loss']);
    expect(starting(web, 'spot,cluster-restart')).toEqual(['cluster-restart']);
    expect(starting(web, undefined, web)).toEqual(['node-loss', 'rollout']);
    expect(starting([])).toEqual(['rollout']);
    expect(
      new TestSummary(planOf([...web, nightly]), () => '', { failOn: 'error', baseline: [] }).report()
        .untested,
    ).toContainEqual(expect.objectContaining({ id: 'untested/CronJob/default/nightly', isMinor: true }));
  });

  it('test a Service with a wrong selector, but not one that is idle on purpose', () => {
    const { application, untested } = planOf([
      workload('off', { replicas: 0 }),
      service('off'),
      service('typo', { selector: { app: 'ofg' } }),
    ]);
    expect(application.services).toEqual([{ name: 'typo', delay: '900ms' }]);
    expect(untested).toEqual([{ service: 'default/off', reason: 'its workload has 0 replicas' }]);
  });
});

describe('the clients of an application', () => {
  const targetOf = (objects: readonly RawObject[], flags?: ScenarioFlags) =>
    planOf(objects, flags).application.services[0];

  it('need the quorum that a budget implies or a flag states', () => {
    const spec = { minAvailable: 2, selector: { matchLabels: { app: 'db' } } };
    const others = [
      service('db'),
      { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name: 'db' }, spec },
    ];
    const quorumOf = (kind: string, quorum: string[] = []) =>
      targetOf([workload('db', { kind, replicas: 3 }), ...others], { quorum })?.quorum;
    expect([quorumOf('StatefulSet'), quorumOf('StatefulSet', ['db=1'])]).toEqual([2, undefined]);
    expect([quorumOf('Deployment'), quorumOf('Deployment', ['db=3'])]).toEqual([undefined, 3]);
  });

  it('pass through its load balancer', () => {
    const local = service('web', { type: 'LoadBalancer', externalTrafficPolicy: 'Local' });
    expect(targetOf([workload('web'), local])).toMatchObject({ via: 'load-balancer', delay: '8s' });
    expect(targetOf(web, { loadBalancerDelay: '20s' })).toMatchObject({ via: 'ingress', delay: '20s' });
  });
});

// The expectations come from kube-proxy: see "Simulated and real outages" in docs/measurements.md.
describe('a rollout behind a node’s proxy', { timeout: 120_000 }, () => {
  const file = `${root}/no-prestop/faulty.yaml`;
  const flags = { faults: 'rollout', nodes: '3', seed: '1' };

  it('loses requests for about a second without a preStop hook', async () => {
    const realMillis = 1100;
    // The real figure is also the longest of five runs.
    const { report } = await run(file, { ...flags, seed: undefined, seeds: [1, 2, 3, 4, 5] });
    const [{ reason, startMillis, endMillis }] = report.services[0].outages;
    expect(reason).toBe('stopped-while-in-endpoints');
    expect(Math.abs(endMillis - startMillis - realMillis)).toBeLessThan(realMillis / 3);
  });

  it('loses none with a hook that sleeps for a second', async () => {
    const hook = 'lifecycle: {preStop: {sleep: {seconds: 1}}}';
    const manifests = readFileSync(file, 'utf8').replace(/^( +)readinessProbe/m, `$1${hook}\n$&`);
    const { report } = await run(fileWith(manifests), flags);
    expect(report).toMatchObject({ outcome: 'passed', services: [{ failures: 0 }] });
  });
});

describe('the flags of sim test', () => {
  it.each<[ScenarioFlags, string]>([
    [{ faults: 'drian' }, 'invalid --faults "drian"'],
    [{ maxOutage: '5' }, 'invalid --max-outage "5"'],
    [{ minAvailability: '0.99' }, 'invalid --min-availability "0.99"'],
    [{ from: 'old', faults: 'drain' }, '--from has no effect'],
    [{ quorum: ['web'] }, 'invalid --quorum "web"'],
    [{ quorum: ['wbe=2'] }, 'invalid --quorum "wbe": expected one of default/web'],
    [{ maxLostRequests: '-1' }, 'invalid --max-lost-requests "-1"'],
    [{ maxDowntime: '5' }, 'invalid --max-downtime "5"'],
    [{ loadBalancerDelay: '5' }, 'invalid --load-balancer-delay "5"'],
    [{ wait: '0s' }, 'invalid --wait "0s"'],
    [{ zones: '3', nodes: '2' }, 'invalid --nodes "2"'],
    [{ nodeCapacity: 'cpus=1' }, 'invalid --node-capacity "cpus=1"'],
    [{ service: ['wbe'] }, 'invalid --service "wbe": expected one of default/web'],
  ])('reject %j', (flags, message) => {
    expect(() => planOf(web, flags)).toThrow(message);
  });

  it('are quoted for a shell', () => {
    expect(argumentsText(["it's $HOME", '-x'], { maxOutage: '2s', service: ['a', 'b'] })).toBe(
      `'it'\\''s $HOME' ./-x --service a --service b --max-outage 2s`,
    );
  });
});

describe('the report of sim test', () => {
  type Run = Parameters<TestSummary['add']>[0];

  function reportOf(runs: readonly Partial<Run>[], flags?: ScenarioFlags): TestReport {
    const summary = new TestSummary(planOf(web, flags), (seed) => `replay ${seed}`, {
      // These runs are made up, and have no pods.
      failOnGaps: 'none',
      baseline: [],
    });
    for (const run of runs)
      summary.add({ seed: 1, violations: [], podProblems: [], steps: { heal: 1 }, notices: [], ...run });
    return summary.report();
  }

  function measured(extent: Outage['extent'], millis: number): readonly ServiceReport[] {
    const outage = {
      extent,
      startMillis: 0,
      endMillis: millis,
      failures: 10,
      reason: 'eviction',
      cause: 'a <b> & \0',
      objects: [],
    } as const;
    const series = { intervalMillis: 1, requests: [], failures: [] };
    const figures = {
      firstAnswerMillis: 0,
      requests: 100,
      failures: 10,
      availability: 0.9,
      longestOutageMillis: millis,
    };
    return [
      {
        service: 'default/web',
        status: 'measured',
        ...figures,
        outages: [outage],
        outagesOmitted: 0,
        series,
      },
    ];
  }

  it('keeps the worst outage of each cause, in whichever order the runs finish', () => {
    const runs = [2000, 3000, 3000].map((millis, i) => ({ seed: i + 1, services: measured('full', millis) }));
    expect(reportOf(runs)).toMatchObject({
      verdict: 'failed',
      services: [{ longestOutageMillis: 3000, replay: 'replay 2', outages: [{ seed: 2, occurrences: 3 }] }],
    });
    expect(reportOf(runs.toReversed())).toEqual(reportOf(runs));
  });

  it('applies the limits', () => {
    expect(reportOf([{ services: measured('full', 1000) }]).verdict).toBe('passed');
    const partial = [{ services: measured('partial', 5000) }];
    expect(reportOf(partial).verdict).toBe('passed');
    expect(reportOf(partial, { minAvailability: '91%' }).verdict).toBe('failed');
  });

  it('limits the requests that planned operations lose, and the downtime of workers', () => {
    const [result] = measured('partial', 500);
    const lost = [
      {
        services: [
          { ...result, outages: [{ ...result.outages[0], reason: 'stopped-while-in-endpoints', lost: 10 }] },
        ],
      },
    ];
    expect(['9', '10'].map((maxLostRequests) => reportOf(lost, { maxLostRequests }).verdict)).toEqual([
      'failed',
      'passed',
    ]);
    const down = [{ workloads: [{ ...measured('full', 5000)[0], workload: 'Deployment default/worker' }] }];
    expect(reportOf(down).causes).toMatchObject([{ severity: 'warning', downMillis: 5000 }]);
    expect(['4s', '5s'].map((maxDowntime) => reportOf(down, { maxDowntime }).verdict)).toEqual([
      'failed',
      'passed',
    ]);
  });

  it("does not blame the application for a violation of drydock's checks", () => {
    const violations = [{ checker: 'no-double-bind', atMillis: 1, message: 'bound twice' }];
    const report = reportOf([{ violations, services: measured('partial', 1) }]);
    expect(report).toMatchObject({ verdict: 'failed', problems: [], services: [{ verdict: 'passed' }] });
    expect(renderTest(report)).toContain('a bug in drydock, not in the application');
    expect(junitText(report)).toContain('failures="0" errors="1"');
  });

  it('states what lean runs did not test', () => {
    const runs = [{ seed: 1 }, { seed: 5 }];
    expect(reportOf(runs).leanRuns).toBe(2);
    expect(renderTest(reportOf(runs))).toContain('did not test Raft');
    expect(renderTest(reportOf(runs, { controlPlane: 'full' }))).not.toContain('Raft');
  });

  it('fails for a blocked drain', () => {
    const diagnosis = { reason: 'blocked-drain', cause: 'cannot evict web-1', objects: [] } as const;
    const report = reportOf([
      { violations: [{ checker: 'blocked-drain', atMillis: 1, message: diagnosis.cause, diagnosis }] },
    ]);
    expect(report).toMatchObject({
      verdict: 'failed',
      problems: [{ type: 'blocked-drain', message: 'cannot evict web-1' }],
      drydockViolations: [],
    });
  });

  it('requires only recovery from a fault that nothing survives', () => {
    expect(reportOf([{ services: measured('full', 9000) }], { faults: 'cluster-restart' }).verdict).toBe(
      'passed',
    );
  });

  it('escapes text in JUnit XML', () => {
    expect(junitText(reportOf([{ services: measured('full', 2000) }]))).toContain(
      '<failure message="it was down for longer than 1s: a &#60;b&#62; &#38; \ufffd">',
    );
  });
});
