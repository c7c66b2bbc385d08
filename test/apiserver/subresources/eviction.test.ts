import { beforeEach, expect, it } from 'vitest';

import { Harness, pod, pods } from '../harness.ts';
import type { TestResponse, Json } from '../harness.ts';

const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';

let h: Harness;
beforeEach(async () => {
  h = await Harness.start();
  await h.must('POST', pods, pod('p', { spec: { nodeName: 'n1' } }));
  await h.patch(`${pods}/p/status`, {
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  });
});

async function createBudget(name: string, disruptionsAllowed: number): Promise<void> {
  await h.must('POST', budgets, { metadata: { name }, spec: { minAvailable: 1, selector: {} } });
  await h.patch(`${budgets}/${name}/status`, { status: { observedGeneration: 1, disruptionsAllowed } });
}

function evict(deleteOptions: Json = {}): Promise<TestResponse> {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'p' }, deleteOptions };
  return h.call('POST', `${pods}/p/eviction`, eviction);
}

it('the eviction of a pod with two budgets fails', async () => {
  await createBudget('a', 1);
  await createBudget('b', 1);
  const { status, json } = await evict();
  expect([status, json['message']]).toEqual([500, expect.stringContaining('more than one')]);
});

it('an eviction whose UID precondition fails does not change the budget', async () => {
  await createBudget('a', 3);
  const allowed = async (): Promise<unknown> =>
    (await h.get(`${budgets}/a`)).json['status'].disruptionsAllowed;
  expect([(await evict({ preconditions: { uid: 'another' } })).status, await allowed()]).toEqual([409, 3]);
  expect([(await evict()).status, await allowed()]).toEqual([201, 2]);
});

it('the last allowed eviction updates the budget condition, and the evictor owns no fields', async () => {
  await createBudget('a', 1);
  await h.must('POST', `${pods}/p/eviction?fieldManager=evictor`, { metadata: { name: 'p' } });
  const [budget, evicted] = [await h.get(`${budgets}/a`), await h.get(`${pods}/p`)];
  expect(budget.json['status'].conditions).toMatchObject([
    { type: 'DisruptionAllowed', status: 'False', reason: 'InsufficientPods', observedGeneration: 1 },
  ]);
  expect(budget.text).toContain('"manager":"kube-apiserver"');
  expect(evicted.text).toContain('EvictionByEvictionAPI');
  expect(budget.text + evicted.text).not.toContain('evictor');
});

it('accepts an eviction of policy/v1beta1 but not of an unknown version', async () => {
  const status = async (apiVersion: string): Promise<number> =>
    (await h.call('POST', `${pods}/p/eviction`, { apiVersion, kind: 'Eviction', metadata: { name: 'p' } }))
      .status;
  expect([await status('policy/v2'), await status('policy/v1beta1')]).toEqual([400, 201]);
});
