import { mapOf } from '../../../../src/api/formats/json.ts';
import type { RandomStream } from '../../../engine/core/random-streams.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { containers } from '../objects/vocabulary.ts';
import type { Run } from '../run.ts';
import type { ApiServers, ApiStep } from './api-servers.ts';

const rules = defineRules('API servers', {
  'budget-enforced': 'Each eviction is charged once to a disruption budget that allows it.',
});

const podNames = ['a', 'b', 'c', 'd', 'e'];
const budgetKey = 'poddisruptionbudgets/app/budget';

/** Returns an eviction, or a request with which the disruption controller changes the allowance. */
export function generateDisruption(random: RandomStream): Omit<ApiStep, 'instance'> {
  if (random.chance(0.3))
    return {
      line: 'PATCH /apis/policy/v1/namespaces/app/poddisruptionbudgets/budget/status',
      body: { status: { disruptionsAllowed: random.integer(4) } },
    };
  const name = random.pick(podNames);
  return {
    line: `POST /api/v1/namespaces/app/pods/${name}/eviction`,
    body: { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } },
  };
}

/** Stores ready pods under one PodDisruptionBudget, and checks that each eviction uses one allowed disruption. */
export async function guardPods(run: Run, { store, objects }: ApiServers): Promise<void> {
  const metadataOf = (name: string) => ({ name, namespace: 'app', uid: name.padEnd(36, '0') });
  for (const name of podNames)
    await store.put(`/registry/pods/app/${name}`, {
      kind: 'Pod',
      apiVersion: 'v1',
      metadata: metadataOf(name),
      spec: { containers },
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
    });
  await store.put(`/registry/${budgetKey}`, {
    kind: 'PodDisruptionBudget',
    apiVersion: 'policy/v1',
    metadata: metadataOf('budget'),
    spec: { selector: {}, minAvailable: 3 },
    status: { disruptionsAllowed: 2 },
  });
  const readBudget = () => {
    const { disruptionsAllowed, disruptedPods } = mapOf(objects.get(budgetKey)!['status']);
    return { allowed: Number(disruptionsAllowed ?? 0), charged: Object.keys(mapOf(disruptedPods)) };
  };
  let before = readBudget();
  store.onRevision.add(() => {
    const now = readBudget();
    const evicted = podNames.filter((name) => !objects.has(`pods/app/${name}`));
    const added = now.charged.length - before.charged.length;
    const isPaid = added === 0 || (now.allowed >= 0 && now.allowed === before.allowed - added);
    const isRecorded = [...before.charged, ...evicted].every((name) => now.charged.includes(name));
    run.check(rules['budget-enforced'], isPaid && isRecorded, () => JSON.stringify({ evicted, before, now }));
    before = now;
  });
}
