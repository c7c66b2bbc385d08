import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { ApplicationInput } from '../../../sim/application/runner/application-input.ts';
import { runApplicationTest } from '../../../sim/application/runner/application-test.ts';
import { loadGroups } from '../../../src/cli/commands/sim/test/application.ts';
import { service, workload } from './application-manifests.ts';

const graceful = { lifecycle: { preStop: { sleep: { seconds: 2 } } } };

async function run(objects, flags, baseline = []) {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-causes-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'app.yaml');
  writeFileSync(file, objects.map((object) => JSON.stringify(object, null, 1)).join('\n---\n'));
  const input = new ApplicationInput();
  await input.add(file);
  // A stated capacity puts all workloads into one group. A cluster for each would cost several times as much.
  const cluster = { nodeCapacity: 'cpu=2', ...(flags.faults === 'rollout' && { zones: '1', nodes: '1' }) };
  const test = loadGroups(input, new ApplicationInput(), { ...cluster, ...flags });
  const { report } = await runApplicationTest(test, {
    seeds: [1],
    failOn: 'error',
    baseline,
    jobs: 1,
    failFast: false,
    verify: 'never',
    onProgress: () => {},
  });
  expect(report.drydockViolations).toEqual([]);
  const lines = readFileSync(file, 'utf8').split('\n');
  const found = report.findings
    .map(({ severity, basis, cause, culprit }) => `${culprit?.name}: ${cause} ${severity} ${basis}`)
    .toSorted();
  return { report, found, fields: report.findings.map(({ line }) => lines[line - 1].split('"')[1]) };
}

function member(name, app, label, value) {
  return service(name, { selector: { app, [label]: value } });
}

function spread(app, fields) {
  const constraint = {
    topologyKey: 'topology.kubernetes.io/zone',
    maxSkew: 1,
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector: { matchLabels: { app } },
    ...fields,
  };
  return workload(app, { replicas: 3, pod: { topologySpreadConstraints: [constraint] } });
}

function cronJob(name, schedule, seconds, job) {
  const containers = [{ name, image: `${name}:1`, command: ['sleep', seconds] }];
  const jobTemplate = { spec: { template: { spec: { restartPolicy: 'Never', containers } }, ...job } };
  return {
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata: { name },
    spec: { schedule, concurrencyPolicy: 'Forbid', jobTemplate },
  };
}

function inWave(number, object, release = 'Application argocd/shop', more = {}) {
  const annotations = {
    'drydock.dev/release': release,
    'argocd.argoproj.io/sync-wave': String(number),
    ...more,
  };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

const configMap = (name) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } });
const mounting = (name, source) =>
  workload(name, {
    pod: { volumes: [{ name: 'v', configMap: source }] },
    container: { volumeMounts: [{ name: 'v', mountPath: '/v' }] },
  });

describe('waves', () => {
  it('do not start after a workload that never becomes healthy', async () => {
    const { found, report } = await run(
      [
        inWave(0, mounting('early', { name: 'late' })),
        inWave(0, mounting('keyless', { name: 'empty', items: [{ key: 'a', path: 'a' }] })),
        inWave(0, configMap('empty')),
        inWave(1, configMap('late')),
        inWave(0, mounting('next', { name: 'late' }), 'Application argocd/next', {
          'drydock.dev/awaits': 'Deployment default/keyless',
        }),
      ],
      { faults: 'rollout' },
    );
    expect(found).toEqual(['early: helm-hook error static', 'keyless: missing-reference error simulated']);
    expect(report.findings[1].message).toMatch(/; this blocks wave 1 and 1 more$/);
    expect(report.problems[0].message).toMatch(/is blocked, because Deployment \w+ did not become healthy/);
  });

  it('are not blocked by a later independent release, or by a guess', async () => {
    const initContainers = [
      { name: 'wait', image: 'busybox', command: ['sh', '-c', 'until wget http://db; do :; done'] },
    ];
    const { found, report } = await run(
      [
        inWave(
          0,
          workload('web', {
            pod: { initContainers },
            container: { envFrom: [{ configMapRef: { name: 'shared' } }] },
          }),
        ),
        inWave(0, workload('bare', { kind: 'ReplicaSet' })),
        inWave(0, workload('agent', { kind: 'DaemonSet', spec: { replicas: undefined } })),
        inWave(0, workload('store', { kind: 'StatefulSet', replicas: 2 })),
        inWave(1, workload('db', { container: graceful })),
        inWave(1, service('db')),
        inWave(0, configMap('shared'), 'Application argocd/other'),
      ],
      { faults: 'rollout' },
    );
    expect(found.filter((one) => !one.startsWith('agent'))).toEqual([
      'web: hook-dependency warning inferred',
    ]);
    expect(report.problems).toEqual([]);
    expect(report.coverage.tested).toContain('Deployment/default/db');
  });
});

describe('sim test', () => {
  it('names the constraint or the quota that keeps a pod from starting', async () => {
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '2Gi' } } };
    const terms = [
      { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: { app: 'store' } } },
    ];
    const { report } = await run(
      [
        {
          apiVersion: 'v1',
          kind: 'ResourceQuota',
          metadata: { name: 'disks' },
          spec: { hard: { 'requests.storage': '1Gi' } },
        },
        workload('store', {
          kind: 'StatefulSet',
          spec: { volumeClaimTemplates: [{ metadata: { name: 'data' }, spec }] },
        }),
        workload('near', {
          pod: { affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: terms } } },
        }),
        workload('port', { replicas: 2, container: { ports: [{ containerPort: 80, hostPort: 80 }] } }),
      ],
      { faults: 'rollout', wait: '20s' },
    );
    expect(report.findings.map(({ details }) => details.exceeded ?? details.constraint)).toEqual([
      'requests.storage',
      'pod-affinity',
      'host-port',
    ]);
  });

  it('blames a slow registration and not the preStop hook, and warns if the Namespace is unknown', async () => {
    const target = { 'service.beta.kubernetes.io/aws-load-balancer-nlb-target-type': 'ip' };
    const objects = ['default', 'unknown'].flatMap((namespace) =>
      [workload(namespace, { container: graceful }), service(namespace, { type: 'LoadBalancer' })].map(
        (one) => inWave(0, { ...one, metadata: { name: namespace, namespace } }, undefined, target),
      ),
    );
    expect((await run(objects, { faults: 'rollout' })).found).toEqual([
      'default: load-balancer-registration error simulated',
      'unknown: load-balancer-registration warning simulated',
    ]);
  });

  it('requires of a Service for one member only that it answers and recovers', async () => {
    const podName = 'statefulset.kubernetes.io/pod-name';
    const { found } = await run(
      [
        workload('store', { kind: 'StatefulSet', replicas: 2, container: graceful }),
        member('first', 'store', podName, 'store-0'),
        member('second', 'store', 'apps.kubernetes.io/pod-index', '1'),
        member('absent', 'store', podName, 'store-2'),
        workload('lone', { kind: 'StatefulSet', container: graceful }),
        member('only', 'lone', podName, 'lone-0'),
      ],
      { faults: 'rollout' },
    );
    expect(found).toEqual(['absent: no-pods error simulated', 'lone: single-replica warning simulated']);
  });

  it('explains a drain of members that have no budget and are published while down', async () => {
    const readinessProbe = { httpGet: { port: 80 }, initialDelaySeconds: 20 };
    const { found, fields, report } = await run(
      [
        workload('store', { kind: 'StatefulSet', replicas: 2, container: { ...graceful, readinessProbe } }),
        service('store', { clusterIP: 'None' }),
        workload('peer', { replicas: 2, container: { lifecycle: { preStop: { sleep: { seconds: 8 } } } } }),
        service('peer', { publishNotReadyAddresses: true }),
      ],
      { faults: 'drain', service: ['store', 'peer'] },
    );
    expect(found).toEqual(['peer: not-ready-published error simulated', 'store: eviction error simulated']);
    expect(fields[1]).toBe('publishNotReadyAddresses');
    expect(report.findings[0]).toMatchObject({
      message: expect.stringContaining('a drain evicted both'),
      remedy: { text: 'add a PodDisruptionBudget with maxUnavailable: 1' },
    });
  });

  it('checks a workload with only metrics ports as a worker, unless --service names them', async () => {
    const ports = [{ name: 'http-metrics', port: 80 }];
    const objects = [
      workload('controller', { replicas: 2, container: { ...graceful, readinessProbe: undefined } }),
      service('controller', { ports }),
      workload('web', { replicas: 2, container: graceful }),
      service('web', {
        ports: [
          { name: 'metrics', port: 90, targetPort: 'absent' },
          { name: 'http', port: 80 },
        ],
      }),
      service('broken', { selector: { app: 'web' }, ports: [{ ...ports[0], targetPort: 'absent' }] }),
    ];
    const { report } = await run(objects, { faults: 'rollout' });
    expect(report).toMatchObject({
      verdict: 'passed',
      findings: [{ id: 'target-port/Service/default/broken', severity: 'warning' }],
      workloads: [{ workload: 'Deployment default/controller' }],
    });
    expect(report.assumptions.filter(({ topic }) => topic === 'role')).toHaveLength(2);
    const { found } = await run(objects, { faults: 'rollout', service: ['controller'] });
    expect(found).toEqual(['controller: no-readiness-probe error simulated']);
  });

  it('injects faults although guessed waits cannot end, and objects are missing', async () => {
    const waiting = (name, url, pod = {}) => {
      const initContainers = [
        { name: 'wait', image: 'busybox', command: ['sh', '-c', `until wget ${url}; do :; done`] },
      ];
      return [workload(name, { pod: { initContainers, ...pod } }), service(name)];
    };
    const volumes = ['outside', 'bound'].map((name) => ({
      name,
      persistentVolumeClaim: { claimName: name },
    }));
    const spec = {
      volumeName: 'nas',
      accessModes: ['ReadWriteMany'],
      resources: { requests: { storage: '1Gi' } },
    };
    const { found } = await run(
      [
        ...waiting('hen', 'http://egg'),
        ...waiting('egg', 'http://hen'),
        ...waiting('fox', 'http://hen:81', { volumes }),
        { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'bound' }, spec },
      ],
      { faults: 'drain' },
    );
    expect(found).toEqual(
      expect.arrayContaining([
        'bound: assumed-object warning static',
        expect.stringMatching(/^(hen|egg): dependency warning inferred/),
        'hen: single-replica error simulated',
        'fox: service-port warning inferred',
        'fox: single-replica warning simulated',
      ]),
    );
  });

  it('follows a call through a placeholder port to the cause of its failure', async () => {
    const spec = { maxUnavailable: 1, selector: { matchLabels: { app: 'scaner' } } };
    const { report } = await run(
      [
        workload('web', {
          replicas: 3,
          container: { env: [{ name: 'HOST', value: 'scanner' }], ...graceful },
        }),
        service('web'),
        workload('scanner'),
        service('scanner', { clusterIP: 'None', ports: [{ port: 1 }] }),
        { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name: 'typo' }, spec },
      ],
      { faults: 'drain' },
    );
    const outage = report.services[0].outages.find(({ source }) => source !== undefined);
    expect(outage.cause).toMatch(/^web depends on scanner, which was down: a drain .* typo selects no pod/);
    expect(outage.objects).toContain('PodDisruptionBudget default/typo');
  });

  it('moves a disk that is mounted with a subPath', async () => {
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    const files = workload('files', {
      kind: 'StatefulSet',
      spec: { volumeClaimTemplates: [{ metadata: { name: 'data' }, spec }] },
      container: { volumeMounts: [{ name: 'data', mountPath: '/data', subPath: 'html' }] },
    });
    expect((await run([files], { faults: 'drain' })).found).toEqual([
      'files: single-replica warning simulated',
    ]);
  });

  it('points to a security context that forbids its user, and accepts the former ID', async () => {
    const securityContext = { runAsNonRoot: true, runAsUser: 0 };
    const { found, fields, report } = await run(
      [
        workload('own', { pod: { initContainers: [{ name: 'chown', image: 'busybox', securityContext }] } }),
        workload('shared', { pod: { securityContext } }),
      ],
      { faults: 'rollout', wait: '20s' },
      ['own', 'shared'].map((name) => ({ id: `missing-reference/Deployment/default/${name}` })),
    );
    expect(found).toEqual([
      'own: security-context error simulated',
      'shared: security-context error simulated',
    ]);
    expect(fields).toEqual(['securityContext', 'securityContext']);
    expect(report.findings).toMatchObject([{ isAccepted: true }, { isAccepted: true }]);
    // No pod ran, so the test has measured nothing.
    expect(report).toMatchObject({ outcome: 'incomplete', unusedBaseline: [] });
  });

  it('reports replicas that are not replaced while a zone is down', async () => {
    const { found, fields, report } = await run(
      [
        spread('strict'),
        spread('sound', { nodeTaintsPolicy: 'Honor' }),
        spread('by-node', { topologyKey: 'kubernetes.io/hostname' }),
        workload('store', { kind: 'StatefulSet', replicas: 3 }),
        workload('tolerant', { replicas: 3, pod: { tolerations: [{ operator: 'Exists' }] } }),
      ],
      { faults: 'zone-loss' },
    );
    expect(found).toEqual([
      'strict: capacity-loss warning simulated',
      'tolerant: capacity-loss warning simulated',
    ]);
    expect(fields).toEqual(['topologySpreadConstraints', 'tolerations']);
    expect(report.untested.map(({ text }) => text).join()).toContain('add placement to --faults');
  });

  it('reports a rollout that leaves less than half of the replicas for long', async () => {
    const rolling = (name, maxUnavailable, initialDelaySeconds = 80) =>
      workload(name, {
        replicas: 4,
        container: { readinessProbe: { httpGet: { port: 80 }, initialDelaySeconds } },
        spec: { strategy: { rollingUpdate: { maxUnavailable } } },
      });
    const { found } = await run(
      [rolling('hasty', 3), rolling('sound', 1), rolling('brief', 3, 35), rolling('down', 4)],
      { faults: 'rollout' },
    );
    expect(found).toEqual(['down: rollout warning simulated', 'hasty: capacity-loss warning simulated']);
  });

  it('accepts that most replicas wait for the eviction from a lost zone', async () => {
    const { found } = await run([spread('sound', { nodeTaintsPolicy: 'Honor' })], {
      faults: 'zone-loss',
      zones: '2',
      nodes: '2',
    });
    expect(found).toEqual([]);
  });

  it('reports an evicted pod that has no controller', async () => {
    const { spec } = workload('bare').spec.template;
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'bare' }, spec };
    const containers = [{ name: 'task', image: 'task:1', command: ['sleep', 'infinity'] }];
    const task = { ...pod, metadata: { name: 'task' }, spec: { containers, restartPolicy: 'Never' } };
    expect((await run([pod, task], { faults: 'drain' })).found).toEqual([
      'bare: capacity-loss warning simulated',
    ]);
  });

  it('is incomplete if no workload has a pod for the fault', async () => {
    const { report } = await run([cronJob('nightly', '0 3 * * *', '5')], { faults: 'drain' });
    expect(report.outcome).toBe('incomplete');
    expect(report.untested).toContainEqual(
      expect.objectContaining({ id: 'untested/CronJob/default/nightly', isGap: true }),
    );
  });

  it('counts a workload without lasting pods only if it ran or is turned off', async () => {
    const nightly = (name) => cronJob(name, '0 3 * * *', '5');
    const [suspended, gated] = [nightly('suspended'), nightly('gated')];
    suspended.spec.suspend = true;
    gated.spec.jobTemplate.spec.template.spec.initContainers = [
      { name: 'wait', image: 'busybox', command: ['sleep', 'infinity'] },
    ];
    const { report } = await run(
      [
        nightly('nightly'),
        suspended,
        gated,
        {
          apiVersion: 'batch/v1',
          kind: 'Job',
          metadata: { generateName: 'once-' },
          ...nightly('once').spec.jobTemplate,
        },
        workload('off', { replicas: 0 }),
        workload('scaled', { replicas: 0 }),
        {
          apiVersion: 'keda.sh/v1alpha1',
          kind: 'ScaledObject',
          metadata: { name: 'scaled' },
          spec: { scaleTargetRef: { name: 'scaled' }, triggers: [{ type: 'kafka' }] },
        },
      ],
      { faults: 'drain' },
    );
    expect(report.coverage).toEqual({
      tested: [],
      untested: ['Deployment/default/scaled', 'CronJob/default/gated'],
      jobs: ['Job/default/once-*', 'CronJob/default/nightly'],
      idle: ['Deployment/default/off', 'CronJob/default/suspended'],
    });
  });

  it('drains the other workloads after one has blocked the drain', async () => {
    const objects = ['a', 'b'].flatMap((name) => [
      workload(name, { container: { ports: [{ containerPort: 80, hostPort: 80 }] } }),
      {
        apiVersion: 'policy/v1',
        kind: 'PodDisruptionBudget',
        metadata: { name },
        spec: { minAvailable: 1, selector: { matchLabels: { app: name } } },
      },
    ]);
    const { found } = await run(objects, { faults: 'drain' });
    expect(found).toEqual(['a: blocked-drain error simulated', 'b: blocked-drain error simulated']);
  });

  it('shows no availability for a group that did not start', async () => {
    const stuck = workload('stuck', {
      pod: { initContainers: [{ name: 'wait', image: 'busybox', command: ['sleep', 'infinity'] }] },
    });
    const { report } = await run([workload('web'), service('web'), stuck], {
      faults: 'drain',
      wait: '30s',
    });
    expect(report.services).toMatchObject([{ verdict: 'not-tested', requests: 0 }]);
  });

  it('names the file and line of an object that the API server rejects', async () => {
    const clashing = ['a', 'b'].map((name) =>
      service(name, { type: 'NodePort', selector: { app: 'web' }, ports: [{ port: 80, nodePort: 30_080 }] }),
    );
    const { report } = await run([workload('web'), ...clashing], { faults: 'drain' });
    expect(report.problems[0].message).toMatch(/app\.yaml:\d+: .*Service b/);
  });

  it('reports a CronJob that one hung Job blocks', async () => {
    const { found } = await run(
      [
        cronJob('hung', '* * * * *', 'infinity'),
        cronJob('nightly', '0 3 * * *', '5'),
        cronJob('bounded', '* * * * *', '5', { activeDeadlineSeconds: 50 }),
      ],
      { faults: 'rollout' },
    );
    expect(found).toEqual([
      'hung: job-blocks-schedule warning simulated',
      'nightly: job-blocks-schedule warning static',
    ]);
  });
});
