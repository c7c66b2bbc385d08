/** Reads slurm.conf, or the output of `scontrol show config` and `scontrol show partition`. */

import { invalid } from '../../jobs/policies/parameters.ts';
import { backfillParameters } from '../../jobs/policies/slurm/backfill.ts';
import { parseTres, type Partition } from '../../jobs/policies/slurm/site.ts';
import { describeUnused, Settings } from './settings.ts';

const weightNames = {
  age: 'PriorityWeightAge',
  fairshare: 'PriorityWeightFairshare',
  size: 'PriorityWeightJobSize',
  qos: 'PriorityWeightQOS',
  partition: 'PriorityWeightPartition',
  association: 'PriorityWeightAssoc',
};
const modelledFlags =
  /^(?:(?:NO_)?FAIR_TREE|MAX_TRES(?:_GRES)?|SMALL_RELATIVE_TO_TIME|NO_NORMAL_(?:ALL|ASSOC|PART|QOS|TRES))$/i;
const backfillSetting = new RegExp(`^(${Object.keys(backfillParameters).join('|')})=(\\d+)$`, 'i');
/** The settings of daemons, logs and task launch, which do not decide when a job starts. */
const operational =
  /^(?:Slurm|Control|Backup|Cluster|Auth|Cred|Crypto|Acc|JobAcct|JobComp|JobCred|Mail|Mpi|Proctrack|Task|Switch|Propagate|Plug|Debug|Log|Tmp|GresTypes|Kill|MinJobAge|FirstJobId|ReturnToService|TreeWidth)|(?:Timeout|Port|Location|Dir)$/i;

type Pair = readonly [string, string];

/** `lines` have no comments or includes. @throws Error with a message for the user */
export function readSlurmConf(lines: readonly string[]) {
  const general: Pair[] = [];
  const defaults: Pair[] = [];
  const partitionPairs: Pair[][] = [];
  let continued: Pair[] | undefined;
  for (const line of lines) {
    const pairs = pairsOf(line);
    const [name, value] = pairs[0]!;
    if (/^PartitionName$/i.test(name)) {
      if (!/^\S+$/.test(value)) throw invalid(name, value, 'a name without spaces');
      if (/^default$/i.test(value)) defaults.push(...pairs);
      else partitionPairs.push([...defaults, ...pairs]);
      // scontrol prints the name alone, and the settings on indented lines.
      continued = pairs.length === 1 ? partitionPairs.at(-1) : undefined;
    } else if (continued !== undefined && /^\s/.test(line)) continued.push(...pairs);
    else
      general.push(
        ...(/^(?:NodeName|NodeSet|DownNodes|FrontendName)$/i.test(name) ? pairs.slice(0, 1) : pairs),
      );
  }
  const settings = new Settings(general);
  const partitionSettings = partitionPairs.map((pairs) => new Settings(pairs));
  const partitions = partitionSettings.map(partitionOf);
  const flags = settings.flags('PriorityFlags', modelledFlags);
  const values = parametersOf(settings, flags);
  const warnings = describeUnused([settings, ...partitionSettings], operational);
  if (flags.includes('NO_NORMAL_ALL') && settings.names.includes('SLURM_VERSION'))
    warnings.push(
      'older versions of scontrol show any NO_NORMAL flag as NO_NORMAL_ALL: compare with slurm.conf',
    );
  return { values, partitions, flags, warnings };
}

function pairsOf(line: string): Pair[] {
  const pairs = Array.from(
    line.matchAll(/(?<!\S)([\w[\]]+)\s*\+?=(?:\s*"([^"]*)"|(?<=\s=)\s+(\S+)|\s+([^\s=]+)(?!\S)|(\S*))/g),
    ([, name, ...forms]): Pair => [name!, forms.join('')],
  );
  if (pairs.length > 0) return pairs;
  throw new Error(
    `invalid line ${JSON.stringify(line.trim().slice(0, 60))}: expected NAME=VALUE as in slurm.conf, or the output of sacctmgr -P with its header`,
  );
}

function parametersOf(settings: Settings, flags: readonly string[]): Record<string, string> {
  // The plugin `basic` orders by submission, so any weights are unused.
  const isBasic = settings.flags('PriorityType', /\/(?:basic|multifactor)$/i).includes('PRIORITY/BASIC');
  const weights = isBasic ? new Settings([]) : settings;
  const enforced = settings.flags('AccountingStorageEnforce', /./);
  const values = {
    ...Object.fromEntries(Object.entries(weightNames).map(([key, name]) => [key, weights.number(name) ?? 0])),
    resources: weights.text('PriorityWeightTRES'),
    'half-life': settings.seconds('PriorityDecayHalfLife'),
    'max-age': settings.seconds('PriorityMaxAge'),
    'favor-small': settings.isOn('PriorityFavorSmall'),
    dampening: settings.number('FairShareDampeningFactor'),
    algorithm: flags.includes('NO_FAIR_TREE') || flags.includes('DEPTH_OBLIVIOUS') ? 'classic' : 'fair-tree',
    backfill: !settings.flags('SchedulerType', /\/(?:builtin|backfill)$/i).includes('SCHED/BUILTIN'),
    reserve: 'all',
    limits: enforced.some((flag) => ['LIMITS', 'SAFE', 'ALL', '2'].includes(flag)),
  };
  for (const item of settings.flags('SchedulerParameters', backfillSetting)) {
    const [, name, value] = backfillSetting.exec(item.toLowerCase()) ?? [];
    // Slurm replaces 0 with the default.
    if (Number(value) > 0) Object.assign(values, { [name!]: value });
  }
  // With a maximum of 0, all jobs have the same age factor.
  if (values['max-age'] === 0) Object.assign(values, { age: 0, 'max-age': undefined });
  settings.flags('SelectType', /\/cons_t?res$/i);
  return Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : [[key, `${value}`]])),
  );
}

function partitionOf(settings: Settings): Partition {
  const both = settings.number('Priority') ?? 1;
  const weights = settings.text('TRESBillingWeights');
  return {
    name: settings.text('PartitionName') ?? '',
    isDefault: settings.isOn('Default'),
    tier: settings.number('PriorityTier') ?? both,
    priority: settings.number('PriorityJobFactor') ?? both,
    qos: settings.text('QOS')?.toLowerCase() ?? '',
    billingWeights: weights === undefined ? undefined : parseTres('TRESBillingWeights', weights, 'weights'),
  };
}
