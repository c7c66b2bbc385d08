/** Tests that the shortcuts of a lean control plane do not change what a user's run finds. */
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { directAccessOf } from '../../../sim/scenario/direct-access.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { oneOf } from '../../thorough.ts';
import { service, workload } from '../application/application-manifests.ts';
import { engine } from '../engine/engine.ts';
import { root, rows, run } from './outage-examples.ts';

const cluster = { servers: 1, agents: 2, 'control-plane': 'lean', provider: 'managed' };
const objects = [workload('web'), service('web')];

function scenarioOf(fields: object) {
  const settles = { effects: false, finally: [{ settled: true }], within: '2m' };
  const raw = { name: 'test', cluster, objects, expect: settles, duration: '1s', ...fields };
  const { value, error } = parseScenario(JSON.stringify(raw), 'test.yaml', () => '');
  expect(error).toBeUndefined();
  return value;
}

/** Returns the requests that took the whole path, and the authors of all changes by kind. */
async function observe(scenario, untilMillis = Infinity) {
  const [requests, changes] = [new Set<string>(), new Set<string>()];
  const recorder = {
    name: 'test',
    factTypes: ['api-received', 'api-responded', 'object-changed'],
    finish() {},
    observe({ type, request, object }) {
      if (type === 'api-received') requests.add(`${request.method} ${request.path}`);
      if (type === 'object-changed') changes.add(`${object.kind} ${request?.user}`);
    },
  };
  const { violations, traceHash } = await simulate(scenario, {
    seed: 1,
    engine,
    recorders: [recorder],
    untilMillis,
  });
  expect(violations).toEqual([]);
  return { requests: [...requests].join('\n'), changes: [...changes].join('\n'), traceHash };
}

const role = (name: string) => ({
  apiVersion: 'rbac.authorization.k8s.io/v1',
  kind: 'ClusterRole',
  metadata: { name },
});

describe('the direct client', () => {
  it.each([
    { cluster: { ...cluster, provider: undefined } },
    { cluster: { ...cluster, 'control-plane': 'full' } },
    { cluster: { ...cluster, audit: true } },
    { expect: { always: ['api-responses'] } },
    { objects: [...objects, role('system:kube-scheduler')] },
    { timeline: [{ at: '1s', 'expire-certificates': 'agent-1' }] },
  ])('is off with %j', (fields) => {
    expect(directAccessOf(scenarioOf(fields))).toBeUndefined();
  });

  it('leaves to the API server only the writes that a policy may match', async () => {
    const rule = { apiGroups: ['apps'], apiVersions: ['*'], operations: ['*'], resources: ['*/status'] };
    const policy = {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingAdmissionPolicy',
      metadata: { name: 'status' },
      spec: { matchConstraints: { resourceRules: [rule] }, validations: [{ expression: 'true' }] },
    };
    const { requests, changes } = await observe(scenarioOf({ objects: [policy, role('own'), ...objects] }));
    expect(requests).toMatch(/^PUT .*deployments\/web\/status/m);
    expect(requests).not.toMatch(/pods\/.*\/status|^POST .*\/pods$|pods\?.*watch=true/m);
    expect(changes).toContain('Pod system:serviceaccount:kube-system:replicaset-controller');
    expect(changes).not.toMatch(/FlowSchema|APIService/);
  });

  it.each([
    [{ crash: 'servers' }, { restart: 'servers' }],
    [{ cut: 'agents' }, { heal: 'all' }],
  ])('recovers from %j, in the same way without the checkers', async (fault, repair) => {
    const timeline = [
      { at: '8s', rollout: { restart: { deployment: 'web' } } },
      { at: '+3ms', ...fault },
      { at: '+8s', ...repair },
      { when: { settled: true }, within: '25s', heal: 'all' },
    ];
    // The checkers would extend the run, so both runs stop at the same time.
    const untilMillis = 45_000;
    const scenario = scenarioOf({ timeline, duration: '1m' });
    const { requests, traceHash } = await observe(scenario, untilMillis);
    if ('cut' in fault) expect(requests).toMatch(/pods\?.*watch=true/);
    const unchecked = await simulate({ ...scenario, trustsCluster: true }, { seed: 1, engine, untilMillis });
    expect(unchecked.violations).toEqual([]);
    expect(unchecked.traceHash).toBe(traceHash);
  });

  it.each(oneOf(rows))('gives the findings of the full control plane for $name', async ({ name, flags }) => {
    const findingsWith = async (controlPlane: string) => {
      const { report } = await run(join(root, name, 'faulty.yaml'), { ...flags, controlPlane });
      expect(report).toMatchObject({ verdict: 'failed', drydockViolations: [] });
      return report.findings.map(({ severity, id }) => `${severity} ${id}`).toSorted();
    };
    expect(await findingsWith('lean')).toEqual(await findingsWith('full'));
  });
});
