import { addQuantities, formatQuantity, mustParseQuantity } from '../../../../src/api/formats/quantity.ts';
import { forbidden } from '../../../../src/api/meta/errors.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import {
  configMaps,
  controllerRevisions,
  persistentVolumeClaims,
  pods,
  resourceQuotas,
  services,
} from '../../../../src/client/resources.ts';
import { resourceQuota } from '../../../../src/controllers/housekeeping/resource-quota.ts';
import { quotaUsage } from '../../../checks/checkers/cluster/quota-usage.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { ApiModel } from '../api/api-model.ts';
import { populate } from '../objects/population.ts';
import { containers, each } from '../objects/vocabulary.ts';
import type { Plan } from '../plan.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { discoveryOutage, planDiscoveryOutage } from '../stand-ins/discovery-outage.ts';
import { populateReportedPods } from '../stand-ins/reported-objects.ts';
import { widgets } from '../stand-ins/widgets.ts';
import { durationSchema } from '../value-schemas.ts';

const recountMillis = 300_000;
/** The counted resources, each with the limits on it. */
const counted = new Map<ResourceRef<ApiObject>, string[]>([
  [pods, ['pods', 'count/pods', 'requests.cpu', 'limits.memory']],
  [services, ['services', 'services.nodeports', 'services.loadbalancers']],
  [persistentVolumeClaims, ['persistentvolumeclaims', 'requests.storage']],
  [configMaps, ['configmaps']],
  [controllerRevisions, ['count/controllerrevisions.apps']],
  [widgets, ['count/widgets.example.com']],
]);
const rules = defineRules('resource-quota', {
  'counts-every-object': 'A recount never reports less than the objects use that admission has charged.',
});

export const resourceQuotaComponent = defineReconciler({
  name: 'resource-quota',
  weight: 0.8,
  // A run must end before the periodic recount hides a missed event.
  durationsMillis: [10_000, 60_000, 60_000],
  writes: [resourceQuotas],
  reads: [...counted.keys()],
  calls: ['paths'],
  actions: { 'discovery-outage': durationSchema },
  users(random, plan) {
    const [ref, limits] = random.pick([...counted].slice(1));
    const base = () => ({
      spec: random.pick([
        { hard: { pods: '9' }, scopes: ['NotTerminating'] },
        { hard: each(`pods ${limits.join(' ')}`, '9') },
      ]),
    });
    const values = { hard: [...counted.get(pods)!, ...limits].map((limit) => ({ [limit]: '8' })) };
    const focus = ['spec.containers.resources', 'spec.activeDeadlineSeconds', 'spec.priorityClassName'];
    if (random.chance(0.15)) planDiscoveryOutage(plan)(plan.time());
    plan.mix(3, [
      (at) => plan.patch(at, pods, random.integer(6), { spec: { activeDeadlineSeconds: 1 } }),
      (at) => plan.patch(at, pods, random.integer(6), { status: { phase: 'Succeeded' } }, 'status'),
    ]);
    if (random.chance(0.3)) planPodTurnover(plan);
    return [
      ...populateReportedPods(plan, { names: ['p', 'q'], focus, edits: ['status.phase'] }),
      ...populate(plan, {
        ref,
        names: ['a', 'b'],
        focus: ref === services ? ['spec.type', 'spec.ports'] : [],
      }),
      ...populate(plan, {
        ref: resourceQuotas,
        names: ['a', 'b'],
        base,
        values,
        isStable: true,
      }),
    ];
  },
  setUp(run) {
    const { api } = run;
    const outage = discoveryOutage(run, [...counted.keys()], recountMillis);
    api.admit = (object, old) => charge(api, object, old);
    run.rules.onWrite(rules['counts-every-object'], resourceQuotas, ({ object, state }) => {
      for (const [limit, { nanos }] of quotaUsage(object, state.all(), widgets)) {
        const used = object.status?.used?.[limit];
        if (used && mustParseQuantity(used).nanos < nanos) return `counted only ${used} of ${limit}`;
      }
      return undefined;
    });
    return {
      controllers: [resourceQuota],
      actions: outage.actions,
      quietMillis: 45_000,
      // As in Kubernetes, the discovery of a resource does not start a recount.
      waitMillis: () => (outage.hasOccurred() ? recountMillis : 0),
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

/** Stands in for quota admission, which rejects an object while a usage is unknown. */
function charge(api: ApiModel, object: ApiObject, old: ApiObject | undefined): ApiObject {
  const ref = [...counted.keys()].find(({ kind }) => kind === object.kind);
  if (ref === undefined || (!old && api.find(ref, keyOf(object)))) return object;
  const next = old ? object : api.historyOf(ref).resource.strategy.prepareForCreate(object, { nowMillis: 0 });
  for (const quota of api.list(resourceQuotas))
    for (const [limit, amount] of quotaUsage(quota, [next], ref)) {
      const nanos = amount.nanos - (quotaUsage(quota, old ? [old] : [], ref).get(limit)?.nanos ?? 0n);
      const used = quota.status?.used?.[limit];
      if (nanos <= 0n || !(used ?? quota.spec.hard?.[limit])) continue;
      if (!used) throw forbidden(ref, object.metadata.name, 'status unknown for quota');
      const total = formatQuantity(addQuantities(mustParseQuantity(used), { ...amount, nanos }));
      api.patch(resourceQuotas, keyOf(quota), { status: { used: { [limit]: total } } }, 'status');
    }
  return object;
}
