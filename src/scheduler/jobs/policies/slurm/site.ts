/** What `multifactor` knows about a Slurm site besides its parameters, as plain JSON. */

import { invalid } from '../parameters.ts';

/** Amounts by the name of a trackable resource, such as `cpu`, `gres/gpu`, or `mem` in MiB. */
export type Tres = Readonly<Record<string, number>>;

export interface Limit {
  /** What is limited: all jobs of the holder, those of each account or user, each job, or each node of a job. */
  readonly scope: 'group' | 'account' | 'user' | 'job' | 'node';
  /** A trackable resource, `jobs`, or `wall` for the time limit in seconds. */
  readonly resource: string;
  readonly max: number;
}

/** An account, or a user in an account. Names that do not apply are empty. */
export interface Association {
  readonly account: string;
  readonly user: string;
  readonly partition: string;
  readonly parentAccount: string;
  readonly shares: number | 'parent';
  readonly priority: number | undefined;
  readonly defaultQos: string;
  readonly limits: readonly Limit[];
}

export interface Qos {
  readonly name: string;
  readonly priority: number;
  readonly usageFactor: number;
  readonly overridesPartition: boolean;
  readonly limits: readonly Limit[];
}

export interface Partition {
  readonly name: string;
  readonly isDefault: boolean;
  readonly tier: number;
  readonly priority: number;
  readonly qos: string;
  readonly billingWeights: Tres | undefined;
}

export interface SlurmSite {
  /** An account comes before its members. */
  readonly associations: readonly Association[];
  readonly qos: readonly Qos[];
  readonly partitions: readonly Partition[];
  /** `PriorityFlags`, or undefined without a slurm.conf. */
  readonly flags?: readonly string[];
}

export const emptySite: SlurmSite = { associations: [], qos: [], partitions: [] };

/**
 * Parses a list such as `cpu=4,mem=2G,gres/gpu:a100=1`, or the same with colons. A unit multiplies an amount, and
 * divides a weight. @throws Error with a message for the user
 */
export function parseTres(name: string, text: string, kind: 'amounts' | 'weights' | 'signed-weights'): Tres {
  const items = text
    .toLowerCase()
    .split(/,|(?<==[^:,]*):/)
    .filter((item) => item !== '');
  return Object.fromEntries(
    items.map((item) => {
      const [, resource, digits, unit] =
        /^\s*(cpu|mem|node|billing|energy|vmem|pages|\w+\/[^=]+)=(-?\d*\.?\d*(?:e-?\d+)?)([kmgtp])?b?\s*$/.exec(
          item,
        ) ?? [];
      if (!digits || !Number.isFinite(Number(digits)))
        throw invalid(name, item, 'a resource and a number, such as cpu=1, mem=4G or gres/gpu=2');
      if (Number(digits) < 0 && kind !== 'signed-weights') throw invalid(name, item, 'a number, at least 0');
      const scale = unit === undefined ? 1 : 1024 ** ('kmgtp'.indexOf(unit) + (resource === 'mem' ? -1 : 1));
      return [resource!, kind === 'amounts' ? Number(digits) * scale : Number(digits) / scale];
    }),
  );
}
