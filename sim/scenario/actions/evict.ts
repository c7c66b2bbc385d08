import { objectSchema } from '../../cluster/input/schema.ts';
import { evictPods } from '../../cluster/admin/evictions.ts';
import { readPods } from '../../cluster/admin/pod-selection.ts';
import { validateSelector } from '../../cluster/input/scenario-scope.ts';
import { operation, podSelectorProperties, type PortableAction } from './action.ts';
import type { PodSelector } from '../../cluster/roles.ts';

/** `evict: {pod: db-0}` evicts pods through the Eviction API, and retries while a disruption budget rejects it. */
export const evict: PortableAction<PodSelector> = {
  ...operation,
  name: 'evict',
  targets: (pods) => ({ pods }),
  schema: {
    ...objectSchema(podSelectorProperties),
    description: '{pod: db-0} or {pods: {app: web}, count: 1}',
  },
  check(value, scope) {
    const problem = validateSelector(value, scope);
    return problem && `selects nothing: ${problem}`;
  },
  async perform(value, context) {
    const victims = await readPods(value, context);
    for (const { metadata } of victims) context.state.evictedByStep.add(metadata.uid);
    await evictPods(victims, context);
    return {
      hosts: [],
      effect:
        victims.some(({ metadata }) => metadata.deletionTimestamp === undefined) ||
        'the pod was already terminating',
      faults: [],
    };
  },
};
