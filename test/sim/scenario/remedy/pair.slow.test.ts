import { describe, expect, it } from 'vitest';

import { assertScenario, runScenario, sweepScenario } from '../../../../sim/runner/api.ts';

const keep = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'keep' }, data: { a: '1' } };
const admission = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: 'keep' } };
const rule = { apiGroups: [''], apiVersions: ['*'], operations: ['DELETE'], resources: ['configmaps'] };
const policy = [
  {
    ...admission,
    kind: 'ValidatingAdmissionPolicy',
    spec: { matchConstraints: { resourceRules: [rule] }, validations: [{ expression: 'false' }] },
  },
  {
    ...admission,
    kind: 'ValidatingAdmissionPolicyBinding',
    spec: { policyName: 'keep', validationActions: ['Deny'] },
  },
];
const deletion = { at: '5s', delete: { configmap: 'keep' } };
const pair = (changes = {}) => ({
  name: 'pair',
  cluster: { servers: 1, agents: 1, timing: 'default' },
  objects: [keep],
  timeline: [deletion],
  expect: {
    finally: [{ name: 'kept', cel: "configmaps.exists(c, c.metadata.name == 'keep')" }],
    within: '2s',
  },
  duration: '6s',
  remedy: { objects: policy },
  ...changes,
});
const useless = { remedy: { cluster: { agents: 2 } } };
const harmless = { timeline: [{ at: '5s', cordon: 'agent-1' }] };

describe('a pair', () => {
  it('is reproduced if the remedy denies the step, and reports the denial', async () => {
    const result = await runScenario(pair());
    expect(result).toMatchObject({
      verdict: 'reproduced',
      outcome: 'reproduced',
      violations: [{ checker: 'kept' }],
    });
    expect(result.remedy).toMatchObject({ outcome: 'passed', seed: 1 });
    expect(result.remedy.effects[0].denial).toMatch(/ValidatingAdmissionPolicy 'keep'/);
  });

  it.each([
    ['nothing fails', harmless, 'not-reproduced', /every expectation held/],
    [
      'a step fails',
      { objects: [keep, ...policy], remedy: { timeline: [] } },
      'not-reproduced',
      /not by an expectation: scenario/,
    ],
    [
      'a step has no effect',
      { timeline: [{ at: '4s', uncordon: 'agent-1' }, deletion] },
      'not-reproduced',
      /uncordon on line \d+ had no effect/,
    ],
    [
      'it fails before the fault',
      { expect: { always: [{ cel: "configmaps.all(c, !has(c.data.a) || c.data.a == '2')" }] } },
      'not-reproduced',
      /before its first step/,
    ],
    ['the remedy is useless', useless, 'not-remedied', /with the remedy, kept: /],
    [
      'a step of the remedy has no effect',
      { remedy: { objects: policy, timeline: [{ at: '+1s', uncordon: 'agent-1' }] } },
      'incomplete',
      /incomplete: .*uncordon/,
    ],
    [
      'a step of the remedy is denied',
      { remedy: { objects: policy, timeline: [{ ...deletion, at: '+1s' }] } },
      'not-remedied',
      /scenario: .*denied request/,
    ],
  ])('fails if %s', async (_, changes, outcome, reason) => {
    expect(await runScenario(pair(changes))).toMatchObject({
      verdict: 'failed',
      outcome,
      reason: expect.stringMatching(reason),
    });
  });

  it('runs one of its runs alone, and the first never passes', async () => {
    expect((await runScenario(pair(), { only: 'outage' })).outcome).toBe('failed');
    expect((await runScenario(pair(), { only: 'remedy' })).outcome).toBe('passed');
    expect((await runScenario(pair(harmless), { only: 'outage' })).outcome).toBe('incomplete');
    await expect(runScenario(pair({ remedy: undefined }), { only: 'remedy' })).rejects.toThrow(
      /has no `remedy`/,
    );
  });

  it('has one verdict for all seeds of a sweep', async () => {
    const options = { seeds: 2, jobs: 1 };
    expect(await sweepScenario(pair(), options)).toMatchObject({
      outcome: 'reproduced',
      reproduced: 2,
      failed: [],
    });
    expect(await sweepScenario(pair(useless), options)).toMatchObject({ outcome: 'not-remedied', passed: 0 });
    await expect(assertScenario(pair(harmless), options)).rejects.toThrow(/was not reproduced with seed 1/);
  });
});

describe('a step with `expect: denied`', () => {
  const timeline = [{ ...deletion, expect: 'denied' }];

  it('violates an expectation if it is allowed, and takes effect if it is denied', async () => {
    const result = await runScenario(pair({ timeline }));
    expect(result).toMatchObject({ outcome: 'reproduced', violations: [{ checker: 'step-denied' }] });
    expect(result.remedy.effects[0]).toMatchObject({ tookEffect: true, denial: expect.any(String) });
  });

  it('is denied by RBAC once the remedy removes a binding', async () => {
    const group = 'rbac.authorization.k8s.io';
    const binding = { kind: 'ClusterRoleBinding', metadata: { name: 'ci' } };
    const roleRef = { apiGroup: group, kind: 'ClusterRole', name: 'cluster-admin' };
    const objects = [
      keep,
      {
        ...binding,
        apiVersion: `${group}/v1`,
        roleRef,
        subjects: [{ apiGroup: group, kind: 'User', name: 'ci' }],
      },
    ];
    const remedy = { objects: [{ ...binding, $patch: 'delete' }] };
    const result = await runScenario(pair({ objects, timeline: [{ ...timeline[0], user: 'ci' }], remedy }));
    expect(result.outcome).toBe('reproduced');
    expect(result.remedy.effects[0].denial).toMatch(/User "ci" cannot/);
  });

  it('is denied by a disruption budget', async () => {
    const metadata = { name: 'web', labels: { app: 'web' } };
    const objects = [
      keep,
      { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [{ name: 'web', image: 'nginx' }] } },
      {
        apiVersion: 'policy/v1',
        kind: 'PodDisruptionBudget',
        metadata,
        spec: { minAvailable: 1, selector: { matchLabels: metadata.labels } },
      },
    ];
    const evict = { at: '10s', evict: { pod: 'web' }, timeout: '3s', expect: 'denied' };
    const result = await runScenario(pair({ objects, timeline: [evict], remedy: undefined }));
    expect(result.outcome).toBe('passed');
    expect(result.effects[0].denial).toMatch(/cannot evict web/);
  });
});
