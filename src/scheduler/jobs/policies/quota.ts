import type { JobInfo, Pass, QueuePolicyDefinition } from '../queue-policy.ts';
import { Backlog, compareRanks, type Ranked } from './backlog.ts';
import { startByPreempting } from './make-room.ts';
import { oneOf, parseByTenant, parseChoices, type ByTenant } from './parameters.ts';
import { preemptionCostOf } from './preemptive.ts';
import { QuotaPreemption, quotaPreemptionParameters, type Attempt } from './quota-preemption.ts';
import { quotaRuleParameters, QuotaRules } from './quota-rules.ts';
import { selectByCohort, type QuotaNode } from './quota-tree.ts';
import { Tenants } from './tenants.ts';

const parameters = {
  ...quotaRuleParameters,
  ...quotaPreemptionParameters,
  uncovered: '',
  blocking: 'false',
  progress: 'default',
  overhead: 0,
};

const sizeFields = { cpu: 'cpus', memory: 'memoryBytes', gpu: 'gpus' } as const;

/** A preempted job may preempt another in turn. One pass follows such a chain for this many rounds. */
const preemptingRoundsMax = 3;

/**
 * Quotas with borrowing, as in Kueue. Jobs are tried by priority and then by submission, first those that fit their
 * tenant's nominal quota and then those that must borrow. With fair sharing, the lowest share goes first instead.
 */
export const quota: QueuePolicyDefinition<typeof parameters> = {
  name: 'quota',
  about: 'gives each tenant a quota, lends unused quota and reclaims it by preemption, as Kueue does',
  parameters,
  create(values) {
    const scheduler = new QuotaScheduler(values);
    return {
      preemption: preemptionCostOf(values.progress, values.overhead),
      schedule: (pass) => scheduler.schedule(pass),
    };
  },
};

/** Tries to start a job, and reports whether it runs. */
type Admit = (job: JobInfo) => boolean;

/** A waiting job, with the state that each node on its queue's path would have if it ran. */
interface Contender extends Ranked {
  readonly queue: QuotaNode;
  readonly levels: readonly { readonly borrows: boolean; readonly share: number }[];
}

class QuotaScheduler {
  readonly #rules: QuotaRules;
  readonly #preemption: QuotaPreemption;
  readonly #blocks: (tenant: string) => 'false' | 'true';
  /** Whether any tenant may block. */
  readonly #blocking: boolean;
  readonly #hasWeights: boolean;
  readonly #uncovered: ByTenant<readonly (keyof typeof sizeFields)[]>;
  readonly #tenants = new Tenants();
  readonly #backlog = new Backlog({ byTenant: true });

  constructor(values: typeof parameters) {
    this.#rules = new QuotaRules(values);
    this.#preemption = new QuotaPreemption(values, (tenant) => this.#rules.queueOf(tenant));
    this.#blocks = parseChoices('blocking', values.blocking, ['false', 'true']);
    this.#blocking = values.blocking.includes('true');
    this.#uncovered = parseByTenant('uncovered', values.uncovered, (list) =>
      list.split('/').map((name) => oneOf('uncovered', name, ['cpu', 'memory', 'gpu'])),
    );
    this.#hasWeights = values.weights !== '';
  }

  schedule(pass: Pass): void {
    for (const job of pass.ended) this.#backlog.remove(job);
    for (const job of this.#tenants.update(pass)) this.#backlog.add(job, -job.priority);
    if (this.#backlog.size === 0) return;
    const isFair = this.#preemption.fairSharing !== 'false';
    if (this.#hasWeights && !isFair) pass.warn('weights have no effect without fair-sharing=true');
    this.#rules.update(this.#tenants.byName, pass.capacity);
    for (let round = 0; round <= preemptingRoundsMax; round++) {
      const preempted: JobInfo[] = [];
      const admit: Admit = (job) => {
        if (!this.#isCovered(pass, job)) return false;
        const hasStarted = this.#rules.queueOf(job.tenant).lacking(job.size).length === 0 && pass.start(job);
        if (!hasStarted && round < preemptingRoundsMax) preempted.push(...this.#startByPreempting(pass, job));
        if (job.state !== 'running') return false;
        this.#count(job, 1);
        this.#backlog.remove(job);
        return true;
      };
      if (isFair) this.#admitByShare(pass, admit);
      else
        for (let levels = 0; levels <= this.#rules.depth && preempted.length === 0; levels++)
          this.#admitWithin(levels, admit);
      if (preempted.length === 0) return;
      for (const job of preempted) this.#backlog.add(job, -job.priority);
    }
  }

  #isCovered(pass: Pass, { tenant, size }: JobInfo): boolean {
    const { listed, others } = this.#uncovered;
    const resource = (listed.get(tenant) ?? others)?.find((name) => size[sizeFields[name]] > 0);
    if (resource !== undefined)
      pass.warn(`the queue of ${tenant} does not cover ${resource}, so jobs that request it never start`);
    return resource === undefined;
  }

  /** Tries the jobs that borrow from exactly this many levels of cohorts. */
  #admitWithin(levels: number, admit: Admit): void {
    const blocked = new Set<string>();
    const isAllowed = ({ tenant, size }: JobInfo): boolean => {
      const needed = this.#rules.queueOf(tenant).levelsToFit(size);
      // A job that borrows less may not have been tried yet, because another one blocked it.
      return this.#blocking ? needed <= levels : needed === levels;
    };
    this.#backlog.scan(
      ({ job }) => {
        if (!blocked.has(job.tenant) && isAllowed(job) && admit(job)) return true;
        if (this.#blocks(job.tenant) === 'true') blocked.add(job.tenant);
        return false;
      },
      this.#blocking ? undefined : isAllowed,
    );
  }

  #admitByShare(pass: Pass, admit: Admit): void {
    const failed = new Set<JobInfo>();
    for (let lines = this.#findContenders(pass, failed); ;) {
      const next = selectByCohort(
        [...lines.values()].flatMap(([first]) => first ?? []),
        compareContenders,
      );
      if (next === undefined) return;
      if (admit(next.job)) lines = this.#findContenders(pass, failed);
      else failed.add(lines.get(next.queue)!.shift()!.job);
    }
  }

  /** Returns the first job of each group that has a chance, by queue and in order. Adds the others to `failed`. */
  #findContenders(pass: Pass, failed: Set<JobInfo>): Map<QuotaNode, Contender[]> {
    const contenders: Contender[] = [];
    const blocked = new Set<string>();
    this.#backlog.scan(({ job, key }) => {
      if (blocked.has(job.tenant)) return false;
      const queue = this.#rules.queueOf(job.tenant);
      if (
        failed.has(job) ||
        !this.#isCovered(pass, job) ||
        (queue.lacking(job.size).length > 0 && this.#attemptsFor(pass, job).length === 0)
      ) {
        failed.add(job);
      } else {
        const requested = queue.resourcesOf(job.size);
        const levels = queue.supposing(job.size, 1, () =>
          queue.path.map((node) => ({ borrows: node.borrowsAnyOf(requested), share: node.share })),
        );
        contenders.push({ job, key, queue, levels });
      }
      if (this.#blocks(job.tenant) === 'true') blocked.add(job.tenant);
      return false;
    });
    return Map.groupBy(contenders, ({ queue }) => queue);
  }

  #attemptsFor(pass: Pass, job: JobInfo): readonly Attempt[] {
    return this.#preemption
      .attemptsFor(job, this.#tenants.byName, pass.free)
      .filter(({ victims }) => victims.length > 0);
  }

  #startByPreempting(pass: Pass, job: JobInfo): readonly JobInfo[] {
    const queue = this.#rules.queueOf(job.tenant);
    for (const { victims, mayBorrow, allows } of this.#attemptsFor(pass, job)) {
      const preempted = startByPreempting(pass, job, victims, {
        allows,
        release: (other) => this.#count(other, -1),
        restore: (other) => this.#count(other, 1),
        isMet: () => queue.lacking(job.size).length === 0 && (mayBorrow || queue.levelsToFit(job.size) === 0),
      });
      if (preempted.length > 0 || job.state === 'running') return preempted;
    }
    return [];
  }

  /** Counts a job as running (1) or as stopped (-1). */
  #count(job: JobInfo, sign: 1 | -1): void {
    this.#rules.queueOf(job.tenant).use(job.size, sign);
    if (sign === 1) this.#tenants.started(job);
    else this.#tenants.stopped(job);
  }
}

function compareContenders(a: Contender, b: Contender, depth: number): number {
  const [left, right] = [a.levels[depth]!, b.levels[depth]!];
  return Number(left.borrows) - Number(right.borrows) || left.share - right.share || compareRanks(a, b);
}
