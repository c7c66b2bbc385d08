import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import { clusterRoles, configMaps, controllerRevisions } from '../../../../src/client/resources.ts';
import { garbageCollector } from '../../../../src/controllers/housekeeping/garbage-collector.ts';
import { controllerReference } from '../../../../src/controllers/ownership.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { populate, type Operation } from '../objects/population.ts';
import { holdFinalizer } from '../objects/vocabulary.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { discoveryOutage, planDiscoveryOutage } from '../stand-ins/discovery-outage.ts';
import { widgets } from '../stand-ins/widgets.ts';
import { countSchema, durationSchema, flagSchema, keysSchema } from '../value-schemas.ts';

const refs: readonly ResourceRef<ApiObject>[] = [configMaps, controllerRevisions, clusterRoles, widgets];
const rules = defineRules('garbage-collector', {
  'waits-for-caches': 'A new garbage collector writes nothing until it has listed the objects, or for 30 s.',
});

export const garbageCollectorComponent = defineReconciler({
  name: 'garbage-collector',
  durationsMillis: [10_000, 60_000, 200_000],
  writes: refs,
  calls: ['paths'],
  actions: {
    own: keysSchema({ owner: countSchema, dependent: countSchema, blocks: flagSchema }),
    'discovery-outage': durationSchema,
  },
  users(random, plan) {
    const values = { finalizers: [holdFinalizer, 'orphan', 'foregroundDeletion'] };
    const any = () => random.integer(60);
    const own: Operation = (at) =>
      plan.add(at, 'own', { owner: any(), dependent: any(), blocks: random.chance(0.7) });
    const cascade: Operation = (at) =>
      plan.delete(at, random.pick(refs), any(), { propagationPolicy: random.pick(['Foreground', 'Orphan']) });
    for (let left = 5; left > 0; left--) own(plan.magnitude(1, 100));
    plan.mix(8, [own, cascade, cascade, planDiscoveryOutage(plan)]);
    return refs.flatMap((ref) => populate(plan, { ref, names: ['a', 'b'], values }));
  },
  setUp(run) {
    const { api } = run;
    run.calls.onSend.add(({ instance, verb, key, sentAtMillis }) => {
      if (verb !== 'patch' || sentAtMillis > instance.startedAtMillis + 29_000) return;
      const hasListed = instance.seen.informers.some(
        (one) => one.ref.kind === 'ConfigMap' && one.revision() > 0,
      );
      run.check(rules['waits-for-caches'], hasListed, () => `patched ${key}`);
    });
    const own = (step: { owner: number; dependent: number; blocks: boolean }): void => {
      const all = refs.flatMap((ref) => api.list(ref).map((object) => ({ ref, object })));
      const [owner, dependent] = [step.owner, step.dependent].map((index) => all[index % all.length]);
      if (!owner || !dependent) return;
      const ownerReferences = [
        { ...controllerReference(owner.object), controller: false, blockOwnerDeletion: step.blocks },
      ];
      api.patch(dependent.ref, keyOf(dependent.object), { metadata: { ownerReferences } }, '', 'strategic');
    };
    return { controllers: [garbageCollector], actions: { own, ...discoveryOutage(run, refs).actions } };
  },
});
