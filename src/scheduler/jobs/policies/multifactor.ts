import type { JobInfo, Pass, QueuePolicy, QueuePolicyDefinition } from '../queue-policy.ts';
import { easyBackfilling, easyParameters, type BackfillRound, type Gate } from './easy.ts';
import { invalid, oneOf } from './parameters.ts';
import { predictionParameters } from './predictor.ts';
import { Accounting, accountingParameters } from './slurm/accounting.ts';
import { backfillAsSlurm, backfillParameters } from './slurm/backfill.ts';
import { applyClassic, applyFairTree } from './slurm/fair-share.ts';
import { LimitTotals } from './slurm/limits.ts';
import { Priority, priorityParameters } from './slurm/priority.ts';
import { emptySite, type SlurmSite } from './slurm/site.ts';

const parameters = {
  ...priorityParameters,
  ...accountingParameters,
  algorithm: 'fair-tree',
  'half-life': 7 * 86_400,
  dampening: 1,
  backfill: true,
  reserve: 'first',
  ...backfillParameters,
  ...predictionParameters,
};

/** Slurm's multifactor priority plugin and its limits, with EASY backfilling or Slurm's own. */
export function multifactorAt(site: SlurmSite): QueuePolicyDefinition {
  return {
    name: 'multifactor',
    about: 'orders jobs by age, fair share, size and priority, as Slurm does, and backfills',
    parameters,
    create: (values: typeof parameters) => createPolicy(site, values),
  };
}

export const multifactor = multifactorAt(emptySite);

function createPolicy(site: SlurmSite, values: typeof parameters): QueuePolicy {
  const { 'half-life': halfLife, dampening } = values;
  if (!(halfLife >= 0 && halfLife < Infinity)) throw invalid('half-life', halfLife, 'a number, at least 0');
  if (!(dampening > 0)) throw invalid('dampening', dampening, 'a number, more than 0');
  const isClassic = oneOf('algorithm', values.algorithm, ['fair-tree', 'classic']) === 'classic';
  const applyFairShare = isClassic ? applyClassic : applyFairTree;
  const reservesAll = oneOf('reserve', values.reserve, ['first', 'all']) === 'all' && values.backfill;
  const stated = (Object.keys(backfillParameters) as (keyof typeof backfillParameters)[]).filter(
    (name) => values[name] !== backfillParameters[name],
  );
  for (const name of stated)
    if (!(values[name] >= 0)) throw invalid(name, values[name], 'a number, at least 0');
  const accounting = new Accounting(site, values);
  const priority = new Priority(site, values);
  let pass: Pass;
  let totals: LimitTotals;
  let areFactorsCurrent = false;
  const key = (job: JobInfo): number => {
    if (!areFactorsCurrent) applyFairShare(accounting.tree.root, dampening);
    areFactorsCurrent = true;
    return -priority.of(job, accounting.recordOf(job, pass), pass);
  };
  const gate: Gate = {
    allows: (job) => totals.allows(job, accounting.recordOf(job, pass).demands, pass),
    started: (job) => totals.add(job, accounting.recordOf(job, pass).demands),
  };
  const observe = (current: Pass): void => {
    pass = current;
    if (!reservesAll) for (const name of stated) pass.warn(`${name} needs backfill=true and reserve=all`);
    accounting.charge(pass, halfLife);
    areFactorsCurrent = false;
    priority.observe(pass);
    totals = new LimitTotals();
    for (const job of pass.running) gate.started(job);
  };
  const asSlurm = (round: BackfillRound): void => backfillAsSlurm(round, values, accounting);
  const backfill = reservesAll ? asSlurm : values.backfill ? 'in-order' : 'none';
  return easyBackfilling({ ...easyParameters, ...values }, backfill, { ages: true, key, observe }, gate);
}
