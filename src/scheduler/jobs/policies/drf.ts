import { Heap } from '../../../base/heap.ts';
import type { Pass, QueuePolicyDefinition } from '../queue-policy.ts';
import { Backlog, compareRanks, type Ranked } from './backlog.ts';
import { parseWeights } from './parameters.ts';
import { resourceNames } from './sizes.ts';
import { Tenants } from './tenants.ts';

/**
 * Dominant resource fairness (Ghodsi et al., NSDI'11), without preemption. A tenant's dominant share is its largest
 * share of any resource, divided by its weight. The tenant with the lowest share starts its oldest job. If that job
 * does not fit, the next tenant is tried, unless `blocking` is set.
 */
export const drf: QueuePolicyDefinition<{ weights: string; blocking: boolean }> = {
  name: 'drf',
  about: 'starts the next job of the tenant with the lowest dominant share',
  parameters: { weights: '', blocking: false },
  create({ weights: text, blocking }) {
    const weights = parseWeights('weights', text);
    const tenants = new Tenants();
    /** By tenant. No backlog is empty. */
    const backlogs = new Map<string, Backlog>();

    function schedule(pass: Pass): void {
      for (const job of pass.ended) backlogs.get(job.tenant)?.remove(job);
      for (const job of tenants.update(pass)) {
        backlogs.getOrInsertComputed(job.tenant, () => new Backlog()).add(job, 0);
      }
      const { capacity } = pass;
      const heads = new Heap<Ranked>((a, b) => compareRanks(a, b) < 0);
      const offer = (tenant: string): void => {
        const job = backlogs.get(tenant)!.first();
        if (job === undefined) return void backlogs.delete(tenant);
        const { usage } = tenants.of(job);
        let share = 0;
        for (const name of resourceNames)
          if (capacity[name] > 0) share = Math.max(share, usage[name] / capacity[name]);
        heads.push({ job, key: share / (weights.listed.get(tenant) ?? weights.others ?? 1) });
      };
      for (const tenant of backlogs.keys()) offer(tenant);
      while (heads.size > 0) {
        const { job } = heads.pop();
        if (!pass.start(job)) {
          if (blocking) return;
          continue;
        }
        tenants.started(job);
        backlogs.get(job.tenant)!.remove(job);
        offer(job.tenant);
      }
    }
    return { schedule };
  },
};
