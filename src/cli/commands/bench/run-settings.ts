/** The settings of a replay. Each is both a flag and a key of experiment files. */

import { Option } from 'commander';

import { failureSettings } from '../../../../bench/scheduling/replay/failure-options.ts';
import { modelFlags, parseModelOptions } from '../../../../bench/scheduling/replay/model-options.ts';
import type { RunPlan } from '../../../../bench/scheduling/replay/run.ts';
import { parseLoad } from '../../../../bench/scheduling/traces/registry.ts';
import { integerOption, timeOption, usageError } from '../../../host/options.ts';
import { parseTieBreak, tieBreakOption } from './tie-break-option.ts';

export type PlanSettings = Omit<RunPlan, 'policy' | 'seed'>;

interface RunSetting {
  /** The flag. Its attribute name, such as `tieBreak`, is the setting's name. */
  option(): Option;
  /** The key in an experiment file, if it differs from the name. */
  readonly key?: string;
  /** Returns the plan with this setting applied. @throws UserError (exit code 2) */
  apply(plan: PlanSettings, text: string): PlanSettings;
}

/** To add a setting, add a field to RunPlan and an entry here. */
export const runSettings: readonly RunSetting[] = [
  {
    option: () =>
      new Option('--trace <trace>', 'workload to replay; see the formats below').default('synthetic'),
    key: 'traces',
    apply: (plan, text) => ({ ...plan, trace: { ...plan.trace, text } }),
  },
  {
    option: () =>
      new Option(
        '--cluster <nodes>',
        'nodes, such as 300x32c256g8gpu (300 nodes with 32 cores, 256 GiB and 8 GPUs), or the path of a kubectl dump',
      ),
    key: 'clusters',
    apply: (plan, cluster) => ({ ...plan, trace: { ...plan.trace, cluster } }),
  },
  {
    option: () =>
      new Option(
        '--load <fraction>',
        'scale submission times so that the offered load of the bottleneck resource is this fraction of capacity, such as 0.9',
      ),
    key: 'loads',
    apply: (plan, text) => ({ ...plan, trace: { ...plan.trace, load: parseLoad(text) } }),
  },
  {
    option: () => new Option(...tieBreakOption),
    apply: (plan, text) => ({ ...plan, tieBreak: parseTieBreak(text) }),
  },
  {
    option: () =>
      new Option(
        '--faults',
        'inject node failures and scheduler failovers, and delay all watch events by two seconds',
      ),
    apply(plan, text) {
      if (text === 'true' || text === 'false') return { ...plan, withFaults: text === 'true' };
      throw usageError(`invalid faults ${JSON.stringify(text)}: expected true or false`);
    },
  },
  ...Object.values(failureSettings).map((setting): RunSetting => ({
    option: () => new Option(...setting.flag),
    apply: (plan, text) => ({ ...plan, ...setting.parse(text, plan) }),
  })),
  {
    option: () =>
      new Option('--late-after <time>', 'wait in seconds after which a job counts as late').default('300'),
    apply: (plan, text) => ({
      ...plan,
      lateAfterMillis: timeOption('--late-after', text, 'seconds', 0, 1e9) * 1000,
    }),
  },
  {
    option: () =>
      new Option(
        '--explanations <count>',
        'scheduling attempts of each run that --out explains (default: 10000, or 1000000 divided by the nodes if less)',
      ),
    apply: (plan, text) => ({ ...plan, explainedMax: integerOption('--explanations', text, 0, 1e9) }),
  },
  {
    option: () => new Option(...modelFlags[0]),
    apply: (plan, preemption) => ({ ...plan, ...parseModelOptions({ preemption }) }),
  },
  {
    option: () => new Option(...modelFlags[1]),
    apply: (plan, preemptionOverhead) => ({
      ...plan,
      ...parseModelOptions({ preemption: plan.preemption?.progress, preemptionOverhead }),
    }),
  },
  {
    option: () => new Option(...modelFlags[2]),
    apply: (plan, speedModel) => ({ ...plan, ...parseModelOptions({ speedModel }) }),
  },
];

const options = runSettings.map((setting) => setting.option());

/** The name of each setting, by its key in an experiment file. */
export const settingNames: ReadonlyMap<string, string> = new Map(
  options.map((option, i) => [runSettings[i]!.key ?? option.attributeName(), option.attributeName()]),
);

/** Converts values by setting name, as flags or an experiment file give them. @throws UserError (exit code 2) */
export function parseSettings(values: object): PlanSettings {
  let plan: PlanSettings = { trace: { text: '' }, withFaults: false };
  for (const [i, option] of options.entries()) {
    const value: unknown = (values as Record<string, unknown>)[option.attributeName()] ?? option.defaultValue;
    if (value !== undefined) plan = runSettings[i]!.apply(plan, String(value));
  }
  return plan;
}
