import { pods, resourceClaims, resourceClaimTemplates } from '../../../../src/client/resources.ts';
import { resourceClaim } from '../../../../src/controllers/workloads/resource-claim.ts';
import { deviceFinalizer } from '../../../checks/checkers/cluster/resource-claim-rules.ts';
import { isTerminating } from '../../../checks/checkers/workloads/objects.ts';
import { choose } from '../actions.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { choiceSchema } from '../value-schemas.ts';

const claimSpec = { devices: { requests: [{ name: 'gpu', exactly: { deviceClassName: 'gpu' } }] } };
const allocation = {
  devices: { results: [{ request: 'gpu', driver: 'example.com', pool: 'a', device: 'a' }] },
};

export const resourceClaimComponent = defineReconciler({
  name: 'resource-claim',
  weight: 0.3,
  writes: [resourceClaims, pods],
  reads: [resourceClaimTemplates],
  actions: { reserve: choiceSchema },
  users(random, plan) {
    const source = (name: string) => ({
      name,
      [random.pick(['resourceClaimName', 'resourceClaimTemplateName'])]: name,
    });
    const base = () => ({
      spec: {
        nodeName: random.pick(['node-1', null]),
        resourceClaims: random.pick([['a'], ['a', 'b']]).map(source),
      },
    });
    const reserve = (at: number): void => plan.add(at, 'reserve', random.integer(12));
    for (let left = 8; left > 0; left--) reserve(plan.time());
    return [
      ...populate(plan, {
        ref: resourceClaimTemplates,
        names: ['a', 'b'],
        base: () => ({ spec: { spec: claimSpec } }),
      }),
      ...populate(plan, {
        ref: resourceClaims,
        names: ['a'],
        base: () => ({ spec: claimSpec }),
        isStable: true,
      }),
      ...populate(plan, { ref: pods, names: ['p', 'q', 'r'], base, isSparse: true }),
      (at) => plan.patch(at, pods, random.integer(12), { status: { phase: 'Succeeded' } }, 'status'),
      reserve,
    ];
  },
  setUp({ api }) {
    /** Stands in for the scheduler. */
    const reserve = (choice: number): void => {
      const { metadata, spec, status } = choose(api, pods, choice);
      const { name, namespace, uid } = metadata;
      for (const { resourceClaimName } of [
        ...(status?.resourceClaimStatuses ?? []),
        ...(spec.resourceClaims ?? []),
      ]) {
        const key = `${namespace}/${resourceClaimName}`;
        const claim = api.find(resourceClaims, key);
        if (!claim || isTerminating(claim)) continue;
        const others = (claim.status?.reservedFor ?? []).filter((one) => one.uid !== uid);
        const reservedFor = [...others, { resource: 'pods', name, uid }];
        const held = api.patch(
          resourceClaims,
          key,
          { metadata: { finalizers: [deviceFinalizer] } },
          '',
          'strategic',
        );
        api.put(resourceClaims, { ...held, status: { allocation, reservedFor } });
      }
    };
    return { controllers: [resourceClaim], actions: { reserve } };
  },
});
