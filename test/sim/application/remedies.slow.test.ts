import { describe, expect, it } from 'vitest';

import { findingOf } from '../../../sim/application/findings/run-findings.ts';
import { Draft } from '../../../sim/application/remedies/draft.ts';
import { withSafeAdvice } from '../../../sim/application/remedies/advice.ts';
import { patchFiles } from '../../../sim/application/remedies/patch-files.ts';
import { repeatedSeeds } from '../../../sim/application/remedies/repeated-seeds.ts';
import { verifyRemedies } from '../../../sim/application/remedies/verify.ts';
import { findingLines } from '../../../sim/application/test-text.ts';
import { defaultSeeds } from '../../../sim/application/trials.ts';
import { service, workload } from './application-manifests.ts';
import { fileWith, load, root, run } from '../scenario/outage-examples.ts';

const named = (apiVersion, kind, spec) => ({ apiVersion, kind, metadata: { name: 'app' }, spec });

/** Returns what is offered for a finding at the first object, if every patch removes it. */
async function offered(objects, reason, fields = {}) {
  const { plan, sources } = await load(fileWith(objects));
  const culprit = { kind: objects[0].kind, namespace: 'default', name: 'app' };
  const diagnosis = { reason, cause: reason, remedy: 'change it', culprit, objects: [] };
  const finding = { ...findingOf(diagnosis, 'error', plan), seed: 1, ...fields };
  const runs = new Map([[1, { findings: [], outageMillis: new Map() }]]);
  const { changes, remedies } = await verifyRemedies(
    { findings: [finding], runs },
    { plan, newDraft: () => new Draft(sources, undefined), test: async () => ({ findings: [], runs }) },
  );
  const [{ remedy: advice }] = withSafeAdvice({ findings: [finding] }, plan).findings;
  return { changes, advice, verified: { ...finding, remedy: remedies.get(finding.id) } };
}

describe('a second pod', () => {
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'app' };

  it.each([
    ['Recreate', [workload('app', { spec: { strategy: { type: 'Recreate' } } })]],
    ['leader election', [workload('app', { container: { args: ['--leader-elect=false'] } })]],
    ['own state', [workload('app', { container: { image: 'ghcr.io/dexidp/dex:v2' } })]],
    [
      'autoscaler',
      [
        workload('app'),
        named('autoscaling/v2', 'HorizontalPodAutoscaler', { scaleTargetRef, maxReplicas: 1 }),
      ],
    ],
    [
      'port of a node',
      [workload('app', { kind: 'DaemonSet', spec: { replicas: undefined }, pod: { hostNetwork: true } })],
    ],
    [
      'same port',
      [
        workload('app', {
          kind: 'DaemonSet',
          spec: { replicas: undefined },
          container: { ports: [{ containerPort: 80, hostPort: 80 }] },
        }),
      ],
    ],
  ])('is neither patched nor advised because of: %s', async (evidence, objects) => {
    for (const reason of ['single-replica', 'recreate-strategy', 'rollout'])
      expect(await offered(objects, reason)).toMatchObject({
        changes: [],
        advice: { text: expect.stringContaining(evidence) },
      });
  });

  it('has its condition in the advice, the report and both patch files', async () => {
    const { changes, advice, verified } = await offered([workload('app')], 'single-replica');
    const files = patchFiles(changes, { patches: 'a', resources: 'b' }, {}, [verified]);
    for (const text of [`only if ${advice.condition}`, findingLines(verified)[1], ...Object.values(files)])
      expect(text).toMatch(/only if two pods may run at once.*topology label/);
  });

  it('is not added beside one that has its files on the node', async () => {
    const pod = { volumes: [{ name: 'data', hostPath: { path: '/data' } }] };
    expect((await offered([workload('app', { pod })], 'single-replica')).changes).toEqual([]);
  });

  it('leaves an existing budget as it is', async () => {
    const budget = named('policy/v1', 'PodDisruptionBudget', { maxUnavailable: 0, selector: {} });
    const { changes } = await offered([workload('app'), budget], 'single-replica');
    expect(changes.map(({ after }) => after.kind)).toEqual(['Deployment']);
  });
});

it.each([
  ['network-policy', 'simulated', 'Deployment default/client', 9090, 1],
  ['network-policy', 'inferred', 'Deployment default/client', 9090, 0],
  ['network-policy', 'simulated', 'proxy', 9090, 0],
  ['network-policy', 'simulated', 'proxy', 8080, 1],
  ['dns-blocked', 'simulated', 'Deployment default/client', 9090, 1],
  ['dns-blocked', 'inferred', 'Deployment default/client', 9090, 0],
])(
  '%s (%s) from %s, with a rule for port %d, loosens %d policies',
  async (reason, basis, from, port, count) => {
    const objects = [
      named('networking.k8s.io/v1', 'NetworkPolicy', { podSelector: {}, ingress: [{ ports: [{ port }] }] }),
      workload('app'),
      workload('client'),
      service('app', { ports: [{ port: 8080, targetPort: 80 }] }),
    ];
    const details = { direction: 'Ingress', port: 80, from, to: 'Deployment default/app' };
    const { changes, advice } = await offered(objects, reason, { basis, details });
    expect(changes).toHaveLength(count);
    expect(advice.text).toContain(basis === 'inferred' ? 'confirm or correct' : 'change it');
  },
);

it('repeats the runs that showed a finding, and a variant only if it was worst there', async () => {
  const { application } = (await load(fileWith([workload('app')]))).plan;
  const runs = new Map(
    defaultSeeds(application).map((seed) => [seed, { findings: [{ id: seed % 2 === 1 ? 'odd' : 'even' }] }]),
  );
  expect(repeatedSeeds(application, runs, [{ id: 'odd', seed: 3 }])).toEqual([1, 3, 7]);
  expect(repeatedSeeds(application, runs, [{ id: 'odd', seed: 11 }])).toEqual([1, 3, 7, 11]);
});

it(
  "replays a run exactly, although only the replay has drydock's checkers",
  { timeout: 120_000 },
  async () => {
    const file = `${root}/multi-attach/fixed.yaml`;
    const { report } = await run(file, { faults: 'drain' });
    expect(report.findings).not.toEqual([]);
    expect((await run(file, { faults: 'drain', seed: '1' })).report).toEqual(report);
  },
);
