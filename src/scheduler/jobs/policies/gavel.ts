import { appended } from '../../../base/lists.ts';
import type { Candidate, JobInfo, LinearSolver, Pass, QueuePolicyDefinition } from '../queue-policy.ts';
import { byMostRoom, fillNodes } from './fill-nodes.ts';
import { applyGrants, inRounds, roundParameters, type Grant } from './rounds.ts';
import { sizeTolerance } from './sizes.ts';

const parameters = { ...roundParameters, interval: 360 };

/** Smaller fractions of time and smaller dual values are the solver's rounding errors. */
const negligible = 1e-6;

/**
 * Gavel's heterogeneity-aware max-min fairness (Narayanan et al., OSDI'20). A linear program gives each job a
 * fraction of time on each GPU model. In each round, the jobs run that are furthest behind their fractions. Jobs
 * keep their sizes. A job without GPUs, or too large for any one model, starts when it fits and is not preempted.
 */
export const gavel: QueuePolicyDefinition<typeof parameters> = {
  name: 'gavel',
  about: 'shares the time of each GPU model so that the lowest normalized throughput is highest',
  parameters,
  create(values, solve) {
    if (solve === undefined) throw new Error('gavel needs the HiGHS solver, which cannot run here');
    const scheduler = new GavelScheduler(solve);
    return inRounds(values, (pass, jobs) => scheduler.round(pass, jobs));
  },
};

/** `count` equal jobs, and their speed on each GPU model, or 0 where they cannot run. */
interface Demand {
  readonly count: number;
  readonly gpus: number;
  readonly speeds: readonly number[];
}

/**
 * Returns the fraction of time of each demand on each model. It maximizes the lowest level, which is a job's GPUs
 * times its throughput relative to that of an equal share of every model. The demands that cannot rise keep that
 * level, and the others are raised again (water filling).
 */
export function maxMinFractions(
  demands: readonly Demand[],
  capacities: readonly number[],
  solve: LinearSolver,
): readonly (readonly number[])[] {
  const total = capacities.reduce((sum, gpus) => sum + gpus, 0);
  const sumOver = (d: number, factor: (speed: number) => number): string =>
    demands[d]!.speeds.flatMap((speed, m) => (speed > 0 ? `${factor(speed)} x${d}_${m}` : [])).join(' + ');
  const levels = demands.map(({ gpus, speeds }, d) => {
    const equalShare = speeds.reduce((sum, speed, m) => sum + (speed * capacities[m]!) / total, 0);
    return sumOver(d, (speed) => (gpus * speed) / equalShare);
  });
  const limits = [
    ...demands.map((_, d) => `time${d}: ${sumOver(d, () => 1)} <= 1`),
    ...capacities.flatMap((capacity, m) => {
      const terms = demands.flatMap(({ count, gpus, speeds }, d) =>
        speeds[m]! > 0 ? `${count * gpus} x${d}_${m}` : [],
      );
      return terms.length === 0 ? [] : `gpus${m}: ${terms.join(' + ')} <= ${capacity}`;
    }),
  ];
  const reached = new Map<number, number>();
  for (;;) {
    const rows = levels.map(
      (level, d) => `level${d}: ${level} ${reached.has(d) ? `>= ${reached.get(d)}` : '- t >= 0'}`,
    );
    const { values, duals } = solve(
      ['Maximize', 'lowest: t', 'Subject To', ...rows, ...limits, 'End'].join('\n'),
    );
    const rising = [...demands.keys()].filter((d) => !reached.has(d));
    // The duals of the rising demands add up to 1, so each iteration settles at least one.
    for (const d of rising)
      if (Math.abs(duals[d]!) * rising.length > negligible) reached.set(d, values['t']!);
    if (reached.size === demands.length)
      return demands.map((_, d) => capacities.map((__, m) => values[`x${d}_${m}`] ?? 0));
    // Without slack, rounding errors could make the next program infeasible.
    for (const [d, level] of reached) reached.set(d, level * (1 - 1e-8));
  }
}

/** One job on one GPU model. `due` and `received` count rounds. */
interface Account {
  readonly job: JobInfo;
  readonly model: string;
  readonly nodes: ReadonlySet<string>;
  readonly speed: number;
  fraction: number;
  due: number;
  received: number;
}

class GavelScheduler {
  readonly #solve: LinearSolver;
  /** The accounts of a job are valid while its eligible nodes stay the same. */
  readonly #jobs = new WeakMap<JobInfo, { eligible: readonly Candidate[]; accounts: readonly Account[] }>();
  #solved: { readonly key: string; readonly fractions: readonly (readonly number[])[] } | undefined;

  constructor(solve: LinearSolver) {
    this.#solve = solve;
  }

  round(pass: Pass, jobs: readonly JobInfo[]): void {
    const byJob = jobs.map((job) => this.#accountsOf(pass, job));
    const others = jobs.filter((_, i) => byJob[i]!.length === 0);
    for (const job of others) if (job.state === 'pending') pass.start(job);
    const shared = byJob.filter((accounts) => accounts.length > 0);
    if (shared.length === 0) return;
    const left = capacitiesOf(pass, shared.flat());
    this.#setFractions(shared, left);
    const ordered = shared.flat();
    for (const account of ordered) account.due += account.fraction;
    ordered.sort((a, b) => priorityOf(b) - priorityOf(a) || b.due - a.due || b.speed - a.speed);
    const grants = new Map<JobInfo, Grant>();
    for (const job of others) if (job.state === 'running') grants.set(job, { job, podCount: job.podCount });
    for (const { job, model, nodes } of ordered) {
      if (grants.has(job) || job.size.gpus > left.get(model)! + sizeTolerance) continue;
      left.set(model, left.get(model)! - job.size.gpus);
      grants.set(job, { job, podCount: job.podCount, nodes });
    }
    applyGrants(pass, [...grants.values()]);
    for (const account of ordered) {
      const { job, nodes } = account;
      // A grant that fit on no nodes leaves room for other jobs.
      const placement =
        job.state === 'pending' && pass.findPlacement(job, ({ name }) => (nodes.has(name) ? Infinity : 0));
      if (placement) pass.start(job, placement);
      if (
        account.fraction > 0 &&
        job.state === 'running' &&
        job.placement.every(({ node }) => nodes.has(node))
      )
        account.received++;
    }
  }

  #accountsOf(pass: Pass, job: JobInfo): readonly Account[] {
    if (job.size.gpus === 0) return [];
    const eligible = pass.eligible(job);
    const known = this.#jobs.get(job);
    if (known?.eligible === eligible) return known.accounts;
    const byModel = Map.groupBy(eligible, ({ node }) => node.gpus.model);
    const accounts = [...byModel].flatMap(([model, candidates]) => {
      const placement = fillNodes(byMostRoom(candidates), job.podCount);
      if (placement === undefined) return [];
      const { due = 0, received = 0 } = known?.accounts.find((each) => each.model === model) ?? {};
      const nodes = new Set(candidates.map(({ node }) => node.name));
      return { job, model, nodes, speed: pass.speed(job, placement), fraction: 0, due, received };
    });
    this.#jobs.set(job, { eligible, accounts });
    return accounts;
  }

  /** Equal jobs share their variables, which keeps the program small and gives them equal fractions. */
  #setFractions(byJob: readonly (readonly Account[])[], capacities: ReadonlyMap<string, number>): void {
    const models = [...capacities.keys()];
    const groups = new Map<string, { gpus: number; speeds: number[]; members: (readonly Account[])[] }>();
    for (const accounts of byJob) {
      const { gpus } = accounts[0]!.job.size;
      const best = Math.max(...accounts.map(({ speed }) => speed));
      const speeds = models.map(
        (model) => (accounts.find((each) => each.model === model)?.speed ?? 0) / best,
      );
      const key = [gpus, ...speeds].join();
      groups.set(key, { gpus, speeds, members: appended(groups.get(key)?.members, accounts) });
    }
    const demands = Array.from(groups.values(), ({ gpus, speeds, members }) => ({
      gpus,
      speeds,
      count: members.length,
    }));
    const key = JSON.stringify([demands, ...capacities]);
    if (this.#solved?.key !== key)
      this.#solved = { key, fractions: maxMinFractions(demands, [...capacities.values()], this.#solve) };
    for (const [d, { members }] of [...groups.values()].entries()) {
      for (const account of members.flat()) {
        const fraction = this.#solved.fractions[d]![models.indexOf(account.model)]!;
        account.fraction = Math.round(fraction / negligible) * negligible;
      }
    }
  }
}

/** The time that a job is due on a model, divided by the time that it has received there. */
function priorityOf({ fraction, due, received }: Account): number {
  return fraction > 0 ? due / received : 0;
}

/** Returns the GPUs of each model on the nodes that some job can use. */
function capacitiesOf(pass: Pass, accounts: readonly Account[]): Map<string, number> {
  const capacities = new Map<string, number>();
  for (const { name, gpus } of pass.nodes)
    if (accounts.some(({ nodes }) => nodes.has(name)))
      capacities.set(gpus.model, (capacities.get(gpus.model) ?? 0) + gpus.milliLeft.length);
  return capacities;
}
