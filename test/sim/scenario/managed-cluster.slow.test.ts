import { describe, expect, it } from 'vitest';

import { runTimedSimulation } from '../../../sim/runner/scenario-run.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { service, workload } from '../application/application-manifests.ts';

const settled = { settled: true };
const cluster = {
  servers: 1,
  'control-plane': 'lean',
  provider: 'managed',
  agents: [{ count: 2, zone: 'a' }, { zone: 'b' }],
};

/** Runs the steps once the objects have settled, and requires them to settle again. */
function run(objects: readonly object[], [first, ...rest]: readonly object[], fields: object = {}) {
  const timeline = [{ when: settled, ...first }, ...rest.map((step) => ({ at: '+0s', ...step }))];
  const scenario = {
    name: 'managed',
    cluster,
    objects,
    timeline,
    expect: { finally: [settled], within: '40s' },
    duration: '1s',
    ...fields,
  };
  return runTimedSimulation(readScenario(JSON.stringify(scenario), 'managed.yaml', '.'), { seed: 1 });
}

function withVolume(accessMode: string): readonly object[] {
  const spec = { accessModes: [accessMode], resources: { requests: { storage: '1Gi' } } };
  const pod = {
    nodeSelector: { 'topology.kubernetes.io/zone': 'a' },
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }],
  };
  return [
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' }, spec },
    workload('web', { pod, container: { volumeMounts: [{ name: 'data', mountPath: '/data' }] } }),
    service('web'),
  ];
}

describe('a managed cluster', () => {
  const measured = { workload: { service: [{ name: 'web' }] } };

  it('moves a disk within its zone, after it has been detached', async () => {
    const always = [
      { cel: 'size(volumeattachments) <= 1' },
      {
        cel: "persistentvolumes.all(v, v.spec.nodeAffinity.required.nodeSelectorTerms[0].matchExpressions[0].values == ['a'])",
      },
    ];
    const steps = [{ heal: 'all' }, { at: '+1s', 'upgrade-nodes': {} }];
    const report = await run(withVolume('ReadWriteOnce'), steps, {
      ...measured,
      expect: { always, finally: [settled] },
    });
    expect(report.violations).toEqual([]);
    expect(report.services?.[0]).toMatchObject({
      longestOutageMillis: expect.toSatisfy((millis) => millis > 9000),
    });
  });

  it.each([
    ['ReadWriteOnce', [{ reason: expect.stringContaining('Multi-Attach error') }]],
    ['ReadWriteMany', []],
  ])('lets a rolling update share a volume only if it is a file share: %s', async (mode, problems) => {
    const report = await run(withVolume(mode), [{ rollout: { restart: { deployment: 'web' } } }]);
    expect(report.podProblems).toMatchObject(problems);
    expect(report.violations).toHaveLength(problems.length);
  });

  it('fails the node of every workload, and no empty one', async () => {
    const on = (node: string) =>
      workload(node, { pod: { nodeSelector: { 'kubernetes.io/hostname': node } } });
    const report = await run(
      [on('agent-1'), on('agent-3')],
      [{ 'fail-in-turn': { each: 'node', for: '2s' } }],
    );
    expect(report).toMatchObject({ violations: [], steps: { crash: 2, restart: 2 } });
  });

  it('keeps replicas together with the worst placement', async () => {
    const together = { cel: 'size(pods) == 3 && pods.all(p, p.spec.nodeName == pods[0].spec.nodeName)' };
    const fields = { cluster: { ...cluster, placement: 'worst' }, expect: { finally: [together] } };
    expect((await run([workload('web', { replicas: 3 })], [{ heal: 'all' }], fields)).violations).toEqual([]);
  });

  it.each([
    [{ restart: 'agents' }, []],
    [
      { reclaim: { host: 'agents', for: '1s' } },
      [{ reason: expect.stringContaining('registry is unavailable') }],
    ],
  ])('needs the registry on a new node, but not after a reboot: %j', async (step, problems) => {
    const report = await run(
      [workload('web', { container: { image: 'web:1' } })],
      [{ registry: 'down' }, step],
    );
    expect(report.podProblems).toMatchObject(problems);
    expect(report.violations).toHaveLength(problems.length);
  });

  it.each([
    [undefined, [{ checker: 'replica-drop', diagnosis: { details: { before: 3, after: 1 } } }]],
    [1, []],
  ])('reports a drop in replicas unless the manifest asks for it: %s', async (replicas, violations) => {
    const deploy = { objects: [workload('web', { spec: { replicas } })] };
    expect((await run([workload('web', { replicas: 3 })], [{ deploy }])).violations).toMatchObject(
      violations,
    );
  });

  it('keeps the replicas that Argo CD ignores', async () => {
    const metadata = { name: 'web', annotations: { 'drydock.dev/keeps-replicas': 'true' } };
    const web = (replicas) => ({ ...workload('web', { spec: { replicas } }), metadata });
    expect((await run([web(3)], [{ deploy: { objects: [web(undefined)] } }])).violations).toEqual([]);
  });

  it('reports a container that restarts while its dependency is down', async () => {
    const needsDb = { 'depends-on': [{ service: 'db' }] };
    const behaviours = [
      { image: 'web', ...needsDb, exit: { at: '20s' } },
      { image: 'api', ...needsDb },
    ];
    const objects = [workload('web'), workload('api'), workload('db'), service('db')];
    const report = await run(objects, [{ 'take-down': { service: 'db', for: '25s' } }], { behaviours });
    expect(report.violations).toMatchObject([
      { checker: 'restart-cascade', diagnosis: { culprit: { name: 'web' } } },
    ]);
  });
});
