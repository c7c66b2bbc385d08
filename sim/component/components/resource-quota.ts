import { forbidden } from '../../../src/api/meta/errors.ts';
import { isPodTerminal } from '../../../src/api/pods/state.ts';
import type { ResourceQuota } from '../../../src/api/types/core.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { configMaps, controllerRevisions, pods, resourceQuotas } from '../../../src/client/resources.ts';
import { resourceQuota } from '../../../src/controllers/housekeeping/resource-quota.ts';
import type { ApiModel } from '../api/api-model.ts';
import type { Plan } from '../plan.ts';
import { containers, type Population } from '../reconcilers/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { discoveryOutage, planDiscoveryOutage } from '../stand-ins/discovery-outage.ts';
import { widgets } from '../stand-ins/widgets.ts';
import { durationSchema } from '../value-schemas.ts';

const recountMillis = 300_000;
const counted: Readonly<Record<string, ResourceRef<ApiObject>>> = {
  pods,
  configmaps: configMaps,
  'count/controllerrevisions.apps': controllerRevisions,
  'count/widgets.example.com': widgets,
};

export const resourceQuotaComponent = defineReconciler({
  name: 'resource-quota',
  weight: 0.8,
  // A run must end before the periodic recount hides a missed event.
  durationsMillis: [10_000, 60_000, 120_000],
  writes: [resourceQuotas],
  reads: Object.values(counted),
  calls: ['paths'],
  actions: { 'discovery-outage': durationSchema },
  users(random, plan) {
    const quota = (name: string) => {
      const hard = Object.fromEntries(
        Object.keys(counted).map((limit) => [limit, random.pick(['8', '9', null])]),
      );
      return { spec: name === 'scoped' ? { hard: { pods: '9' }, scopes: ['NotTerminating'] } : { hard } };
    };
    const endedPod = () => ({ spec: { activeDeadlineSeconds: 9 }, status: { phase: 'Succeeded' } });
    if (random.chance(0.15)) planDiscoveryOutage(plan)(plan.time());
    if (random.chance(0.3)) planPodTurnover(plan);
    return [
      { ref: pods, names: ['p', 'q', 'r', 's', 't', 'other/p'], draft: () => ({ spec: { containers } }) },
      { ref: pods, draft: endedPod, edits: ['spec', 'status'] },
      random.pick<Population>([
        { ref: widgets, names: ['a', 'b'] },
        { ref: configMaps, names: ['a', 'b'] },
        { ref: controllerRevisions, names: ['a', 'b'], draft: () => ({ data: {}, revision: 1 }) },
      ]),
      { ref: resourceQuotas, names: ['all', 'scoped'], draft: quota, edits: ['spec'], isStable: true },
    ];
  },
  setUp(run, decisions) {
    const { api } = run;
    const outage = discoveryOutage(run, Object.values(counted));
    api.admit = (object, old) => {
      if (old === undefined) charge(api, object);
      return object;
    };
    decisions.rule('counts-every-object', resourceQuotas, ({ object }) =>
      Object.entries(object.status?.used ?? {}).every(
        ([limit, used]) => Number(used) >= usageOf(api, object, limit),
      ),
    );
    return {
      controllers: [resourceQuota],
      actions: outage.actions,
      // As in Kubernetes, the discovery of a resource does not start a recount.
      waitMillis: () => (outage.hasOccurred() ? recountMillis : 0),
      settled(expect) {
        for (const quota of api.list(resourceQuotas))
          for (const limit of Object.keys(counted)) {
            const hard = quota.spec.hard?.[limit];
            expect(quota, `the limit of ${limit}`, quota.status?.hard?.[limit], hard);
            expect(
              quota,
              `the usage of ${limit}`,
              quota.status?.used?.[limit],
              hard && `${usageOf(api, quota, limit)}`,
            );
          }
      },
    };
  },
});

/** Replaces a pod repeatedly. The watch often stalls between a deletion and the creation that follows it. */
function planPodTurnover(plan: Plan): void {
  let at = plan.time() / 2;
  for (let left = plan.magnitude(3, 8); left > 0; left--) {
    const name = `worker-${left}`;
    plan.create(at, pods, { metadata: { name }, spec: { containers } });
    at += plan.magnitude(200, 3000);
    plan.delete(at, pods, `default/${name}`, { gracePeriodSeconds: 0 });
    at += plan.magnitude(10, 1000);
    if (plan.random.chance(0.6))
      plan.add(at, 'stale', { resource: 'pods', for: `${plan.magnitude(100, 1000)}ms` });
  }
}

function usageOf(api: ApiModel, { spec }: ResourceQuota, limit: string): number {
  if (spec.scopes && limit !== 'pods') return 0;
  const counts = (pod: Pod): boolean =>
    !isPodTerminal(pod) && !(spec.scopes && pod.spec.activeDeadlineSeconds);
  return api
    .list(counted[limit]!, { namespace: 'default' })
    .filter((one) => limit !== 'pods' || counts(one as Pod)).length;
}

/** Stands in for quota admission, which rejects an object while a usage is unknown. */
function charge(api: ApiModel, object: ApiObject): void {
  const [limit, ref] = Object.entries(counted).find(([, { kind }]) => kind === object.kind) ?? [];
  if (limit === undefined || ref === undefined || api.find(ref, keyOf(object))) return;
  const quotas = api.list(resourceQuotas, { namespace: object.metadata.namespace! });
  if (quotas.some(({ spec, status }) => spec.hard?.[limit] && !status?.used?.[limit]))
    throw forbidden(ref, object.metadata.name, 'status unknown for quota');
  for (const quota of quotas) {
    const used = quota.status?.used?.[limit];
    if (used && (limit === 'pods' || !quota.spec.scopes))
      api.patch(
        resourceQuotas,
        keyOf(quota),
        { status: { used: { [limit]: `${Number(used) + 1}` } } },
        'status',
      );
  }
}
