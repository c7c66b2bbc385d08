import type { JobInfo, Pass } from '../../queue-policy.ts';
import { invalid } from '../parameters.ts';
import { lineageOf, type Member } from './account-tree.ts';
import type { JobRecord } from './accounting.ts';
import { parseTres, type SlurmSite, type Tres } from './site.ts';

const weights = { age: 1000, fairshare: 10_000, size: 1000, qos: 0, partition: 0, association: 0 };
export const priorityParameters = { ...weights, resources: '', 'max-age': 7 * 86_400, 'favor-small': false };

/** Slurm's priorities have 32 bits. */
export const prioritySpan = 2 ** 32;

/** The weighted sum of a job's factors. */
export class Priority {
  readonly #values: typeof priorityParameters;
  readonly #flags: SlurmSite['flags'];
  readonly #resourceWeights: Tres;
  /** The divisor of each factor, by its name in the flags `NO_NORMAL_*`. */
  readonly #highest: Record<'QOS' | 'PART' | 'ASSOC', number>;
  #highestJobPriority = 1;
  /** The part of each job's sum that changes only with the cluster. */
  #fixed = new WeakMap<JobInfo, number>();
  #cluster = { cpus: 0, gpus: 0, nodes: 0 };

  constructor(site: SlurmSite, values: typeof priorityParameters) {
    for (const name of Object.keys(weights) as (keyof typeof weights)[])
      if (!(values[name] >= 0 && values[name] < Infinity))
        throw invalid(name, values[name], 'a number, at least 0');
    if (!(values['max-age'] > 0)) throw invalid('max-age', values['max-age'], 'seconds, more than 0');
    this.#values = values;
    this.#flags = site.flags;
    this.#resourceWeights = parseTres('resources', values.resources, 'signed-weights');
    const highest = (all: readonly { readonly priority: number | undefined }[]): number =>
      all.reduce((max, { priority = 0 }) => Math.max(max, priority), 1);
    this.#highest = {
      QOS: highest(site.qos),
      PART: highest(site.partitions),
      ASSOC: highest(site.associations),
    };
  }

  /** Must be called at the beginning of each pass. */
  observe(pass: Pass): void {
    for (const { priority } of pass.submitted)
      this.#highestJobPriority = Math.max(this.#highestJobPriority, priority);
    const { cpus, gpus } = pass.capacity;
    if (cpus === this.#cluster.cpus && gpus === this.#cluster.gpus) return;
    this.#cluster = { cpus, gpus, nodes: pass.nodes.length };
    this.#fixed = new WeakMap();
  }

  of(job: JobInfo, record: JobRecord, pass: Pass): number {
    const values = this.#values;
    let fixed = this.#fixed.get(job);
    if (fixed === undefined) this.#fixed.set(job, (fixed = this.#sumFixedFactors(job, record, pass)));
    const sum =
      fixed +
      values.age * Math.min(1, (pass.nowMillis - job.submitMillis) / 1000 / values['max-age']) +
      values.fairshare * record.member.factor +
      (record.qos === undefined ? (values.qos * Math.max(0, job.priority)) / this.#highestJobPriority : 0);
    // Only the weights of a slurm.conf are chosen for whole priorities.
    if (this.#flags === undefined) return sum;
    return (
      (record.partition?.tier ?? 1) * prioritySpan + Math.min(Math.max(1, Math.floor(sum)), prioritySpan - 1)
    );
  }

  #sumFixedFactors(job: JobInfo, { member, partition, qos, tres }: JobRecord, pass: Pass): number {
    const values = this.#values;
    const size = Math.min(1, this.#sizeOf(job, tres) || 0);
    let sum =
      values.size * (values['favor-small'] ? 1 - size : size) +
      values.qos * this.#normalize('QOS', qos?.priority, this.#highest.QOS) +
      values.partition * this.#normalize('PART', partition?.priority, this.#highest.PART) +
      values.association * this.#normalize('ASSOC', priorityOf(member), this.#highest.ASSOC);
    for (const [resource, weight] of Object.entries(this.#resourceWeights))
      sum += weight * this.#normalize('TRES', tres[resource], sumEligible(resource, job, pass));
    return sum;
  }

  #sizeOf(job: JobInfo, tres: Tres): number {
    const { cpus, gpus, nodes } = this.#cluster;
    const ofCpus = tres['cpu']! / cpus || job.size.gpus / gpus || 0;
    const ofNodes = tres['node']! / nodes;
    if (!this.#flags?.includes('SMALL_RELATIVE_TO_TIME')) return (ofCpus + ofNodes) / 2;
    return Math.max(ofCpus, ofNodes) / Math.ceil(job.estimateMillis / 60_000);
  }

  #normalize(factor: string, value: number | undefined, divisor: number): number {
    if (this.#flags?.some((flag) => flag === 'NO_NORMAL_ALL' || flag === `NO_NORMAL_${factor}`))
      return value ?? 0;
    return divisor > 0 ? (value ?? 0) / divisor : 0;
  }
}

function priorityOf(member: Member): number | undefined {
  return lineageOf(member).find(({ association }) => association?.priority !== undefined)?.association!
    .priority;
}

/** Returns the total of a resource on the nodes that can run the job, which stand for its partition. */
function sumEligible(resource: string, job: JobInfo, pass: Pass): number {
  let total = 0;
  for (const { node } of pass.eligible(job)) {
    if (resource === 'cpu') total += node.allocatable.milliCpu / 1000;
    else if (resource === 'mem') total += node.allocatable.memoryBytes / 2 ** 20;
    else if (resource === 'node') total++;
    else if (/^gres\/gpu(:|$)/.test(resource)) total += node.gpus.milliLeft.length;
    else pass.warn(`the total of ${resource} is unknown, so its weight counts only with NO_NORMAL_TRES`);
  }
  return total;
}
