import type { QueuePolicyDefinition } from '../../src/scheduler/jobs/queue-policy.ts';
import { policies } from '../../src/scheduler/policies/registry.ts';
import type { RandomStream } from '../engine/core/random-streams.ts';

/** Times in seconds, by parameter. They are always set, because their defaults are longer than a run. */
const times: Readonly<Record<string, readonly string[]>> = {
  thresholds: ['2', '1:6'],
  interval: ['20', '60'],
  'max-age': ['10'],
  'half-life': ['0', '5'],
};

/** Alternatives to the defaults of the parameters that are not booleans. */
const choices: Readonly<Record<string, readonly string[]>> = {
  order: ['sjf', 'wfp3', 'unicep', 'f1', 'priority'],
  prediction: ['double', 'tsafrir'],
  correction: ['tsafrir', 'doubling'],
  depth: ['2'],
  progress: ['restart'],
  overhead: ['1'],
  weights: ['a=3:b=2'],
  shares: ['a=3:b=1'],
  algorithm: ['classic', 'fair-tree'],
  nominal: ['a=25%:b=25%', 'a=1c1gpu:b=1c1gpu'],
  borrow: ['a=25%'],
  lend: ['b=10%'],
  reclaim: ['lower-priority', 'never'],
  within: ['lower-priority'],
  cohorts: ['a=x:@x=all:all'],
  'reclaim-to-borrow': ['lower-priority'],
  'fair-sharing': ['true'],
  required: ['zone', 'node'],
};
const switches = new Set(['blocking', 'backfill', 'favor-small']);

/** Returns one of the policies with random parameters, as for `--policy`. */
export function generateQueuePolicy(random: RandomStream, among: readonly QueuePolicyDefinition[]): string {
  const { name, parameters } = random.pick(among);
  const values = Object.entries(parameters).flatMap(([key, value]) => {
    const alternatives = switches.has(key) ? [String(String(value) === 'false')] : choices[key];
    const options = times[key] ?? (random.chance(0.5) ? alternatives : undefined);
    return options === undefined ? [] : [`${key}=${random.pick(options)}`];
  });
  const text = values.length === 0 ? name : `${name}(${values.join()})`;
  // `topology` and the policies with rounds place their jobs themselves.
  if (name === 'topology' || 'interval' in parameters || random.chance(0.3)) return text;
  return `${text}+${random.chance(0.25) ? 'topology' : random.pick(policies).name}`;
}
