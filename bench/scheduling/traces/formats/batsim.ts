import { isMap, type JsonMap } from '../../../../src/api/formats/json.ts';
import type { Reading, TraceFormat } from '../format.ts';
import { readJsonObject } from '../input/documents.ts';
import { unreadable } from '../input/files.ts';
import { isDocument } from '../input/layout.ts';
import { RowError } from '../input/row.ts';
import type { JobRow } from '../intake.ts';
import { NameList } from '../unused.ts';
import { machineOf, processor } from './swf.ts';

const nestingMax = 100;
const flopsDefault = 1e9;

/** A workload of the Batsim simulator. Each resource of a job is a pod with one core. */
export const batsim: TraceFormat = {
  name: 'batsim',
  about: 'a workload of Batsim, with one pod per resource',
  options: ['speed'],
  matches: (sample) =>
    isDocument(sample) && sample.some((line) => /"(?:nb_res|subtime)"\s*:|"profiles"\s*:\s*\{/.test(line)),
  read(reading) {
    const { path, intake, hasCluster, warn } = reading;
    const { jobs, profiles, nb_res: resources } = readJsonObject(path);
    if (!Array.isArray(jobs) || !isMap(profiles))
      throw unreadable(path, 'a Batsim workload needs jobs and profiles');
    const works = new Profiles(profiles);
    const unused = new NameList();
    const flops = reading.options.positive('speed', 'the flop/s of a host, such as 1e9');
    for (const [i, job] of jobs.entries()) {
      const origin = `jobs[${i}]`;
      intake.ledger.countRow();
      intake.ledger.attempt(origin, () => {
        if (!isMap(job)) throw new RowError('it is not an object');
        for (const key of Object.keys(job)) if (!jobFields.has(key)) unused.add(key);
        const row = jobOf(job, works.of(job['profile']), flops, reading);
        if (typeof row === 'string') intake.ledger.drop(row, origin);
        else intake.add(row, intake.podOf(processor), origin);
      });
    }
    for (const line of unused.describe((names) => `${path}: unused fields of jobs: ${names}`)) warn(line);
    return hasCluster || !(Number(resources) >= 1) ? undefined : machineOf(Math.floor(Number(resources)));
  },
};

const jobFields = new Set(['id', 'subtime', 'walltime', 'res', 'profile', 'user', 'dependencies']);

function jobOf(
  job: JsonMap,
  work: Work,
  flops: number | undefined,
  { options, intake: { ledger } }: Reading,
): JobRow | string {
  const { id, subtime, walltime = -1, res, user = 'all', dependencies } = job;
  const podCount = amountOf('res', res);
  const estimateMillis = walltime === -1 ? undefined : amountOf('walltime', walltime) * 1000;
  if (Number.isNaN(work.seconds))
    return 'the type of its profile is not a delay, a parallel task or a sequence';
  const flopsPerHost = work.flopsPerHost + work.sharedFlops / podCount;
  if (flopsPerHost > 0) {
    options.matched('speed');
    if (flops === undefined) ledger.change('its run time assumes hosts of 1 Gflop/s; set speed=FLOPS');
  }
  if (work.bytes > 0) ledger.change('its communication takes no time');
  const millis = (work.seconds + flopsPerHost / (flops ?? flopsDefault)) * 1000;
  // Batsim kills a job at its walltime.
  const isCut = millis > (estimateMillis ?? Infinity) && !options.has('overruns');
  if (isCut) ledger.change('the run time is cut to the walltime');
  return {
    name: `job-${nameOf('id', id)}`,
    tenant: nameOf('user', user),
    submitMillis: amountOf('subtime', subtime) * 1000,
    podCount,
    runMillis: isCut ? estimateMillis! : millis,
    estimateMillis,
    after:
      Array.isArray(dependencies) && dependencies.length > 0
        ? dependencies.map((each) => `job-${nameOf('a dependency', each)}`)
        : undefined,
  };
}

/** What a profile does. `seconds` is NaN if its type is not supported. */
type Work = Record<keyof typeof noWork, number>;
const noWork = { seconds: 0, flopsPerHost: 0, sharedFlops: 0, bytes: 0 };

class Profiles {
  readonly #profiles: JsonMap;
  readonly #works = new Map<string, Work>();

  constructor(profiles: JsonMap) {
    this.#profiles = profiles;
  }

  /** @throws RowError */
  of(reference: unknown, depth = 0): Work {
    const name = nameOf('profile', reference);
    const profile = this.#profiles[name];
    if (!isMap(profile)) throw new RowError(`there is no profile ${JSON.stringify(name)}`);
    if (depth > nestingMax) throw new RowError(`the profile ${JSON.stringify(name)} contains itself`);
    return this.#works.getOrInsertComputed(name, () => ({ ...noWork, ...this.#parse(profile, depth) }));
  }

  /** The types have other names in each major version of Batsim. */
  #parse(profile: JsonMap, depth: number): Partial<Work> {
    const { delay, cpu = 0, com = 0, seq, nb = 1, repeat = nb, generation_strategy: strategy = '' } = profile;
    const type = nameOf('type', profile['type'])
      .toLowerCase()
      .replaceAll(/_|profile$/g, '');
    if (type === 'delay') return { seconds: amountOf('delay', delay) };
    if (/^(?:msgpar|parallel|paralleltask|ptask)(?:hg|homogeneous)?(?:tot|total)?$/.test(type)) {
      const isShared = type.includes('tot') || /spread/i.test(nameOf('generation_strategy', strategy));
      return {
        [isShared ? 'sharedFlops' : 'flopsPerHost']: largestOf('cpu', cpu),
        bytes: largestOf('com', com),
      };
    }
    if (type !== 'composed' && type !== 'sequentialcomposition') return { seconds: NaN };
    const total = { ...noWork };
    for (const part of [seq].flat()) {
      const work = this.of(part, depth + 1);
      for (const key of Object.keys(total) as (keyof Work)[])
        total[key] += amountOf('repeat', repeat) * work[key];
    }
    return total;
  }
}

function amountOf(field: string, value: unknown): number {
  if (typeof value === 'number' && value >= 0 && value < Infinity) return value;
  throw new RowError(`${field} is ${JSON.stringify(value)}, not a number of zero or more`);
}

function largestOf(field: string, values: unknown): number {
  return [values].flat().reduce<number>((most, value) => Math.max(most, amountOf(field, value)), 0);
}

function nameOf(field: string, value: unknown): string {
  if (typeof value === 'string' || typeof value === 'number') return `${value}`;
  throw new RowError(`${field} is missing, or is not a name`);
}
