import { nodes } from '../../../../src/client/resources.ts';
import { nodeIpam } from '../../../../src/controllers/nodes/node-ipam.ts';
import { previousPodCidrAnnotation } from '../../../../src/controllers/nodes/node-ownership.ts';
import { ttl } from '../../../../src/controllers/nodes/ttl.ts';
import { populate } from '../objects/population.ts';
import { each } from '../objects/vocabulary.ts';
import { defineReconciler, variantOf } from '../reconcilers/reconciler.ts';

const blocks = [0, 1, 2, 3].map((i) => `10.42.${i}.0/24`);
const cidrs = [...blocks, '10.42.0.0/23', '10.42.1.128/25', '10.41.0.0/24'];

export const nodeIpamComponent = defineReconciler({
  name: 'node-ipam',
  weight: 0.3,
  // Only fencing stops the late write of a previous instance.
  twoInstancesShare: 1,
  writes: [nodes],
  users(random, plan) {
    const base = () => ({ metadata: { annotations: { [previousPodCidrAnnotation]: random.pick(cidrs) } } });
    const values = each('podCIDR podCIDRs', cidrs);
    return populate(plan, {
      ref: nodes,
      names: ['a', 'b', 'c', 'd', 'e'],
      base,
      values,
      focus: ['metadata'],
    });
  },
  setUp(run) {
    const variant = variantOf(run);
    const [range, size] = variant < 6 ? ['10.42.0.0/23', 2] : ['10.42.0.0/22', 4];
    const families = 1 + (variant % 2);
    const pools = [
      blocks.slice(0, size),
      ['', ':0:0:1', ':0:0:2', ':0:0:3'].map((part) => `fd00${part}::/64`),
    ];
    run.rules.model = { ...run.rules.model, nodeCidrs: pools.slice(0, families) };
    return {
      // The annotation's update would hide a missing retry of an allocation.
      controllers: variant % 3 === 0 ? [nodeIpam, ttl] : [nodeIpam],
      options: { clusterCidrs: [range, 'fd00::/62'].slice(0, families) },
    };
  },
});
