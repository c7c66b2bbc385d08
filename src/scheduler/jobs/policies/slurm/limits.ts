import type { JobInfo, Pass } from '../../queue-policy.ts';
import { sizeTolerance } from '../sizes.ts';
import { lineageOf, type Member } from './account-tree.ts';
import type { Limit, Qos, Tres } from './site.ts';

/** What a job adds to a limited total. */
export interface Demand {
  /** Names the total. It is undefined if the limit is for each job alone. */
  readonly counter: string | undefined;
  readonly resource: string;
  readonly amount: number;
  /** Infinity if another limit overrides this one for the job, which still counts towards the total. */
  readonly max: number;
}

/**
 * Returns a job's demands on the limits of its QOS, which are in order of precedence, and of its associations. The
 * first limit of a kind overrides the later ones, except that the group limits of associations all apply.
 */
export function findDemands(job: JobInfo, tres: Tres, qos: readonly Qos[], member: Member): Demand[] {
  const demands: Demand[] = [];
  const decided = new Set<string>();
  const add = ({ scope, resource, max }: Limit, holder: string): void => {
    const kind = `${scope} ${resource}`;
    const amount = amountOf(resource, job, tres) / (scope === 'node' ? tres['node']! : 1);
    const counter = scope === 'job' || scope === 'node' ? undefined : `${kind} ${holder}`;
    if (amount > 0) demands.push({ counter, resource, amount, max: decided.has(kind) ? Infinity : max });
  };
  const subjects: Partial<Record<Limit['scope'], string>> = { user: job.tenant, account: member.account };
  for (const { name, limits } of qos) {
    for (const limit of limits) add(limit, `qos ${name} ${subjects[limit.scope] ?? ''}`);
    for (const { scope, resource } of limits) decided.add(`${scope} ${resource}`);
  }
  if (decided.has('account jobs')) decided.add('user jobs');
  for (const { id, association } of lineageOf(member)) {
    for (const limit of association?.limits ?? []) {
      add(limit, limit.scope === 'group' ? `${id}` : `${id} ${member.id}`);
      if (limit.scope !== 'group') decided.add(`${limit.scope} ${limit.resource}`);
    }
  }
  return demands;
}

function amountOf(resource: string, job: JobInfo, tres: Tres): number {
  if (resource === 'jobs') return 1;
  // Slurm gives a job without a time limit the longest that is allowed.
  if (resource === 'wall') return job.estimateMillis === Infinity ? 0 : job.estimateMillis / 1000;
  return tres[resource] ?? 0;
}

/** The sums of the demands of running jobs. */
export class LimitTotals {
  readonly #totals = new Map<string | undefined, number>();
  /** A node counts once, however many jobs share it. */
  readonly #nodes = new Map<string | undefined, Set<string>>();

  allows(job: JobInfo, demands: readonly Demand[], pass: Pass): boolean {
    return demands.every(({ counter, amount, max }) => {
      const nodes = this.#nodes.get(counter);
      if ((nodes?.size ?? this.#totals.get(counter) ?? 0) + amount <= max + sizeTolerance) return true;
      const added = nodes && pass.findPlacement(job)?.filter(({ node }) => !nodes.has(node));
      return added !== undefined && nodes!.size + added.length <= max;
    });
  }

  add(job: JobInfo, demands: readonly Demand[]): void {
    for (const { counter, resource, amount } of demands) {
      if (counter === undefined) continue;
      if (resource !== 'node') this.#totals.set(counter, (this.#totals.get(counter) ?? 0) + amount);
      else
        for (const { node } of job.placement)
          this.#nodes.getOrInsertComputed(counter, () => new Set<string>()).add(node);
    }
  }
}
