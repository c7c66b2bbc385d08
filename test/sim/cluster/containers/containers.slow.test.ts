import { beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';

import { parseScenario } from '../../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../../sim/scenario/simulation.ts';
import { engine } from '../../engine/engine.ts';

/** Runs a scenario on one server, and returns accessors for what happened. */
async function run({ untilMillis = Infinity, ...fields }) {
  const scenario = { name: 'containers', expect: { always: [], effects: false }, ...fields };
  const parsed = parseScenario(
    stringify(scenario, { aliasDuplicateObjects: false }),
    'containers.yaml',
    () => '',
  );
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  const facts = [];
  const recorder = {
    name: 'recorder',
    factTypes: ['container-changed', 'object-changed'],
    observe: (fact) => void facts.push(fact),
    finish() {},
  };
  const report = await simulate(parsed.value, { seed: 1, engine, recorders: [recorder], untilMillis });
  expect(report.violations).toEqual([]);
  const versions = (kind, name?) =>
    facts.filter(
      ({ object }) => object?.kind === kind && (name ?? object.metadata.name) === object.metadata.name,
    );
  const changes = (pod, container = 'main') =>
    facts.filter((fact) => fact.process?.pod === pod && fact.process.container === container);
  return {
    versions,
    changes,
    last: (kind, name) => versions(kind, name).at(-1).object,
    /** Returns a container's changes, each with the whole seconds since the previous one. */
    history: (pod, container?) =>
      changes(pod, container).map(({ change, process: { ready }, atMillis }, i, all) => {
        const what = change === 'readiness' ? (ready ? 'ready' : 'unready') : change;
        return `${what} +${Math.floor((atMillis - (all[i - 1]?.atMillis ?? atMillis)) / 1000 + 0.01)}s`;
      }),
  };
}

const object = (apiVersion, kind, name, fields) => ({ apiVersion, kind, metadata: { name }, ...fields });
const service = (name, spec = {}) =>
  object('v1', 'Service', name, {
    spec: { selector: { app: name }, ports: [{ port: 80, targetPort: 5432 }], ...spec },
  });
const template = (name, container = {}, spec = {}) => ({
  metadata: { labels: { app: name } },
  spec: { containers: [{ name: 'main', image: `${name}:1`, ...container }], ...spec },
});
const pod = (name, container?, spec?) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { app: name } },
  spec: template(name, container, spec).spec,
});
const isReady = ({ status }) =>
  status.conditions?.some((one) => one.type === 'Ready' && one.status === 'True');
const probe = (handler) => ({ ...handler, periodSeconds: 1, failureThreshold: 2 });
const health = probe({ httpGet: { path: '/healthz', port: 8080 } });

describe('simulated containers', () => {
  const volumes = [
    { name: 'config', configMap: { name: 'config' } },
    { name: 'socket', hostPath: { path: '/run/docker.sock', type: 'Socket' } },
    { name: 'share', nfs: { server: 'nas', path: '/' } },
    { name: 'data', persistentVolumeClaim: { claimName: 'data' } },
  ];
  const everything = pod(
    'everything',
    {
      command: ['/bin/server'],
      ports: [{ name: 'https', containerPort: 8443, hostPort: 443 }],
      startupProbe: probe({ exec: { command: ['cat', '/tmp/started'] } }),
      readinessProbe: probe({ httpGet: { scheme: 'HTTPS', port: 'https' } }),
      livenessProbe: probe({ grpc: { port: 9000 } }),
      lifecycle: { postStart: { httpGet: { scheme: 'HTTPS', port: 9001 } } },
      volumeMounts: [
        ...volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
        { name: 'config', mountPath: '/etc/app.conf', subPath: 'app.conf' },
      ],
    },
    {
      initContainers: [
        {
          name: 'sidecar',
          image: 'envoy',
          restartPolicy: 'Always',
          startupProbe: probe({ tcpSocket: { port: 1 } }),
        },
        { name: 'init', image: 'busybox', command: ['sh', '-c', 'sleep 2'] },
      ],
      shareProcessNamespace: true,
      securityContext: {
        runAsNonRoot: true,
        fsGroup: 1,
        sysctls: [{ name: 'net.core.somaxconn', value: '1024' }],
      },
      volumes,
    },
  );
  let result: Awaited<ReturnType<typeof run>>;

  beforeAll(async () => {
    result = await run({
      cluster: { servers: 1, agents: 1 },
      objects: [
        object('v1', 'ConfigMap', 'config', { data: { 'app.conf': '' } }),
        object('v1', 'PersistentVolumeClaim', 'data', {
          spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
        }),
        everything,
        pod(
          'node-local',
          { readinessProbe: probe({ httpGet: { host: '127.0.0.1', port: 9100 } }) },
          { hostNetwork: true },
        ),
        pod('program', { image: 'host', command: ['sleep', '3'] }, { restartPolicy: 'Never' }),
        pod('slow', { readinessProbe: health, livenessProbe: { ...health, initialDelaySeconds: 2 } }),
        pod('graceful', { lifecycle: { preStop: { exec: { command: ['sh', '-c', 'sleep 3'] } } } }),
        pod('crashing'),
        pod('hanging', { livenessProbe: probe({ exec: { command: ['check'] } }) }),
        pod('wrong-port', { readinessProbe: health }),
        pod('unpullable'),
        object('batch/v1', 'Job', 'job', {
          spec: { template: template('job', {}, { restartPolicy: 'OnFailure' }) },
        }),
        pod('db'),
        service('db'),
        service('db-headless', { selector: { app: 'db' }, clusterIP: 'None' }),
        pod('client'),
      ],
      behaviours: [
        {
          image: 'slow',
          pull: '3s',
          start: '1s',
          ready: '5s',
          fail: { readiness: { after: '9s', for: '4s' } },
        },
        { image: 'graceful', stop: '2s' },
        { image: 'crashing', exit: { after: '2s', code: 7, times: 2 } },
        { image: 'hanging', fail: { liveness: { at: '8s', for: '2s' } } },
        { image: 'wrong-port', port: 3000 },
        { image: 'unpullable', fail: { pull: { times: 1 } } },
        { labels: { app: 'job' }, exit: { times: 1 } },
        // Between two of the client's checks, so that both of its dependencies start to respond in the same one.
        { image: 'db', ready: '4500ms' },
        { image: 'client', 'depends-on': [{ service: 'db' }, { service: 'db-headless' }] },
      ],
      timeline: [
        { at: '12s', delete: { pod: 'db' } },
        { at: '+0s', delete: { pod: 'graceful' } },
        { at: '22s', kill: 'agent-1' },
        { at: '24s', crash: 'agent-1' },
      ],
      duration: '1s',
      // Before the controllers react to the lost node.
      untilMillis: 24_200,
    });
  }, 120_000);

  it('run a pod with every kind of probe, hook, volume and init container', () => {
    expect(result.history('everything', 'init')).toEqual(['started +0s', 'ready +0s', 'ended +2s']);
    const { status } = result.last('Pod', 'everything');
    expect(isReady({ status })).toBe(true);
    expect(status.containerStatuses).toMatchObject([{ restartCount: 0 }]);
    expect(status.initContainerStatuses[0].state).toHaveProperty('running');
    expect(isReady(result.last('Pod', 'node-local'))).toBe(true);
  });

  it('outlive the agent, but not the host', () => {
    expect(result.changes('everything').at(-1)).toMatchObject({
      change: 'ended',
      atMillis: expect.closeTo(24_000, -2),
    });
  });

  it('report the programs of the image host', () => {
    expect(result.history('program')).toEqual(['started +0s', 'ended +3s']);
    expect(result.changes('program')[0].process.podUid).toBe(result.last('Pod', 'program').metadata.uid);
  });

  it('take time to pull and to become ready, and fail only the probe that the behaviour names', () => {
    expect(result.changes('slow')[0].atMillis - result.changes('db')[0].atMillis).toBeCloseTo(3000, -3);
    expect(result.history('slow').slice(0, 4)).toEqual([
      'started +0s',
      'ready +6s',
      'unready +3s',
      'ready +4s',
    ]);
    const readiness = result.versions('Pod', 'slow').map((one) => isReady(one.object) === true);
    expect(readiness.filter((one, i) => one !== readiness[i - 1])).toEqual([false, true, false, true]);
    expect(result.last('Pod', 'slow').status.containerStatuses[0].restartCount).toBe(0);
  });

  it('stop after the preStop hook and the stop time', () => {
    expect(result.changes('graceful').at(-1).atMillis).toBeCloseTo(12_000 + 3000 + 2000, -3);
  });

  it('exit as often as the behaviour says', () => {
    expect(result.last('Pod', 'crashing').status.containerStatuses).toMatchObject([
      { restartCount: 2, ready: true, lastState: { terminated: { exitCode: 7 } } },
    ]);
    expect(result.last('Job', 'job').status.succeeded).toBe(1);
    expect(
      result.versions('Pod').findLast((one) => one.object.metadata.labels.app === 'job').object.status,
    ).toMatchObject({
      containerStatuses: [{ restartCount: 1 }],
    });
  });

  it('are restarted by a failing liveness probe', () => {
    expect(result.last('Pod', 'hanging').status.containerStatuses).toMatchObject([{ restartCount: 1 }]);
  });

  it('fail a probe of a port that they do not serve', () => {
    expect(result.last('Pod', 'wrong-port').status.containerStatuses).toMatchObject([
      { started: true, ready: false },
    ]);
  });

  it('start after a failed pull and its backoff', () => {
    const statuses = result
      .versions('Pod', 'unpullable')
      .map((one) => one.object.status.containerStatuses?.[0]);
    expect(statuses.map((status) => status?.state.waiting?.reason)).toContain('ErrImagePull');
    expect(statuses.at(-1).ready).toBe(true);
  });

  it('are ready only while their dependencies respond', () => {
    const [, waiting, ready, failed] = result.changes('client');
    expect(waiting.process).toMatchObject({ ready: false, failedDependency: 'default/db' });
    expect(ready.process.ready).toBe(true);
    expect(ready.atMillis).toBeGreaterThan(result.changes('db')[1].atMillis);
    expect(failed).toMatchObject({ process: { ready: false }, atMillis: expect.closeTo(12_500, -3.1) });
  });
});

describe('simulated nodes', () => {
  const taint = { key: 'gpu', effect: 'NoSchedule' };
  const labels = { 'node-role.kubernetes.io/gpu': 'true' };
  const onSmallNode = { nodeSelector: labels, tolerations: [{ key: 'gpu', operator: 'Exists' }] };
  let result: Awaited<ReturnType<typeof run>>;

  beforeAll(async () => {
    result = await run({
      cluster: {
        servers: 1,
        agents: [
          {},
          { labels, taints: [taint], capacity: { memory: '1Gi', 'example.com/gpu': 1 }, joined: false },
        ],
      },
      objects: [
        object('apps/v1', 'Deployment', 'web', {
          spec: {
            selector: { matchLabels: { app: 'web' } },
            template: template('web', { resources: { requests: { cpu: '200m' } } }),
          },
        }),
        object('autoscaling/v1', 'HorizontalPodAutoscaler', 'web', {
          spec: {
            scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
            maxReplicas: 10,
            targetCPUUtilizationPercentage: 50,
          },
        }),
        pod('limited', { resources: { limits: { memory: '64Mi' } } }, { restartPolicy: 'Never' }),
        pod('greedy', { resources: { limits: { 'example.com/gpu': '1' } } }, onSmallNode),
      ],
      behaviours: [
        { image: 'web', cpu: [{ use: '300m', shared: true }] },
        { image: 'limited', exit: 'never', memory: [{ use: '32Mi' }, { after: '2s', use: '65Mi' }] },
        { image: 'greedy', memory: '1000Mi' },
      ],
      timeline: [
        { at: '3s', join: 'agent-2' },
        { at: '6s', renew: 'agent-1' },
      ],
      expect: {
        always: [],
        finally: [{ 'pods-running': { count: 3, labels: { app: 'web' } } }],
        within: '2m',
      },
      duration: '20s',
    });
  }, 120_000);

  it('join with their labels, taints and capacity', () => {
    const [first] = result.versions('Node', 'agent-2');
    expect(first.atMillis).toBeGreaterThan(3000);
    expect(first.object).toMatchObject({
      metadata: { labels },
      spec: { taints: expect.arrayContaining([taint]) },
    });
    expect(result.last('Node', 'agent-2').status.capacity).toMatchObject({
      cpu: '4',
      memory: '1Gi',
      'example.com/gpu': '1',
    });
  });

  it('obtain and renew certificates through signing requests', () => {
    const issued = result
      .versions('CertificateSigningRequest')
      .filter((one) => one.object.status?.certificate);
    expect(issued.map((one) => one.object.spec.username.replace(/bootstrap:.*/, 'bootstrap'))).toEqual([
      'system:bootstrap',
      ...Array(2).fill('system:node:agent-2'),
      ...Array(3).fill('system:node:agent-1'),
    ]);
  });

  it('report CPU use, so that an autoscaler spreads a shared load', () => {
    expect(result.last('Deployment', 'web').spec.replicas).toBe(3);
  });

  it('kill a container above its memory limit', () => {
    expect(result.history('limited').at(-1)).toBe('ended +2s');
    expect(result.last('Pod', 'limited').status.containerStatuses[0].state.terminated).toMatchObject({
      reason: 'OOMKilled',
      exitCode: 137,
    });
  });

  it('evict a pod under memory pressure', () => {
    expect(result.last('Pod', 'greedy').status).toMatchObject({ phase: 'Failed', reason: 'Evicted' });
  });
});
