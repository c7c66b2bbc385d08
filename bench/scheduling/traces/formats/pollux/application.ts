import { readdirSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../../../../src/base/user-error.ts';
import type { BatchModel, Elasticity } from '../../../../../src/scheduler/jobs/elastic/elasticity.ts';
import { layoutKey, ThroughputProfile } from '../../../../../src/scheduler/jobs/elastic/throughput.ts';
import { statOf } from '../../input/files.ts';
import { readAllRows, RowError } from '../../rows.ts';
import { between, StepTimes } from './step-times.ts';

interface Limits {
  readonly epochs: number;
  readonly baseBatch: number;
  readonly batchMax: number;
  readonly localMin: number;
  readonly localMax: number;
}

/** What the authors' simulator states in its code. The other limits follow from the measurements. */
const statedLimits = new Map<string, Partial<Limits>>([
  ['bert', { epochs: 2 }],
  ['cifar10', { epochs: 100 }],
  ['deepspeech2', { epochs: 80 }],
  ['imagenet', { epochs: 90 }],
  ['ncf', { epochs: 10 }],
  ['yolov3', { epochs: 50, localMax: 8 }],
]);
const singleGpuApplication = 'ncf';
const startupMillis = 30_000;
const epochColumns = ['progress', 'iteration', 'grad_sqr', 'grad_var'] as const;
type Epoch = Readonly<Record<(typeof epochColumns)[number], number>>;

interface Training {
  readonly runMillis: number;
  readonly elastic: Elasticity;
  /** Whether some step times come from another interpolation than the authors'. */
  readonly isApproximate: boolean;
}

/** A model that the jobs of a Pollux workload train: its step times, and its statistical efficiency by epoch. */
export class Application {
  readonly #name: string;
  readonly #steps: StepTimes;
  /** The measured batch sizes, ascending. */
  readonly #batches: readonly number[];
  /** By batch size. */
  readonly #epochs: ReadonlyMap<number, readonly Epoch[]>;
  readonly #limits: Limits;
  readonly #trainings = new Map<string, Training>();

  /** `root` has the directory `traces`. @throws UserError */
  constructor(root: string, name: string) {
    const directory = join(root, 'traces', name);
    const table = join(root, 'interpolated.csv');
    const batches = readdirSync(directory)
      .flatMap((file) => /^validation-(\d+)\.csv$/.exec(file)?.[1] ?? [])
      .map(Number)
      .toSorted((a, b) => a - b);
    if (batches.length === 0) throw new UserError(`cannot use ${directory}: it has no validation-N.csv`);
    this.#name = name;
    this.#batches = batches;
    this.#steps = new StepTimes(directory, name, statOf(table) && table);
    this.#epochs = new Map(
      batches.map((batch) => [batch, readEpochs(join(directory, `validation-${batch}.csv`))]),
    );
    const epochs = Math.min(...Array.from(this.#epochs.values(), ({ length }) => length));
    this.#limits = readLimits(join(root, 'applications.csv'), name) ?? {
      epochs,
      baseBatch: batches[0]!,
      batchMax: batches.at(-1)!,
      localMin: this.#steps.batchMin,
      localMax: this.#steps.batchMax,
      ...statedLimits.get(name),
    };
    if (this.#limits.epochs > epochs)
      throw new UserError(
        `cannot use ${directory}: a validation file has fewer than ${this.#limits.epochs} epochs`,
      );
  }

  /** Returns the work of a job with this batch size that requests `gpus`. @throws RowError */
  training(batch: number, gpus: number, roundingMillis: number): Training {
    const { baseBatch, batchMax } = this.#limits;
    if (batch < baseBatch || batch > batchMax)
      throw new RowError(
        `batch_size is ${batch}, not from ${baseBatch} to ${batchMax} as measured for ${this.#name}`,
      );
    if (gpus < 1 || gpus > batch) throw new RowError(`num_replicas is ${gpus}, not from 1 to the batch size`);
    const key = [batch, gpus, roundingMillis].join();
    return this.#trainings.getOrInsertComputed(key, () => this.#createTraining(batch, gpus, roundingMillis));
  }

  /** Like `training`, but a policy may change the batch size, so the job can use more GPUs. @throws RowError */
  adaptiveTraining(batch: number, gpus: number, roundingMillis: number): Training {
    const { runMillis, elastic } = this.training(batch, gpus, roundingMillis);
    const { baseBatch, batchMax, localMin, localMax } = this.#limits;
    const samplesPerSecond = batch * elastic.throughput!.reference(gpus);
    const gains = this.#gains(batch, gpus);
    const batches: BatchModel = {
      requested: batch,
      limits: { min: baseBatch, max: batchMax, perPodMin: localMin, perPodMax: localMax },
      speed: (size, layout) => {
        const podCount = layout.reduce((sum, each) => sum + each);
        const { passes, samples } = this.#split(size, podCount);
        const seconds = iterationSeconds(this.#steps.inLayout(layout, samples), passes);
        return (podCount * passes * samples) / seconds / samplesPerSecond;
      },
      efficiencies: (size, podCount) => {
        const { passes, samples } = this.#split(size, podCount);
        const effective = podCount * passes * samples;
        return this.#gainsAt(effective).map((gain, epoch) => (gain / gains[epoch]!) * (batch / effective));
      },
      noiseScale: (size, epoch) =>
        (baseBatch * this.#cell('grad_var', size, epoch)) / this.#cell('grad_sqr', size, epoch),
    };
    const podCountMax = this.#gpusMax(batchMax, gpus);
    return { runMillis, elastic: { ...elastic, podCountMax, batches }, isApproximate: true };
  }

  #gpusMax(batch: number, requested: number): number {
    return Math.max(
      requested,
      this.#name === singleGpuApplication ? 1 : Math.floor(batch / this.#limits.localMin),
    );
  }

  #createTraining(batch: number, requested: number, roundingMillis: number): Training {
    const { epochs } = this.#limits;
    const podCountMax = this.#gpusMax(batch, requested);
    const { throughput, isApproximate } = this.#profile(batch, podCountMax);
    const iterationMillis = 1000 / throughput.reference(requested);
    const gains = this.#gains(batch, requested);
    const progressAt = (epoch: number): number =>
      epoch < 0 ? 0 : Math.min(...Array.from(this.#epochs.values(), (rows) => rows[epoch]!.progress));
    const leftMillis: number[] = [];
    let runMillis = 0;
    for (let epoch = epochs - 1; epoch >= 0; epoch--) {
      leftMillis.unshift(runMillis);
      runMillis += ((progressAt(epoch) - progressAt(epoch - 1)) / gains[epoch]!) * iterationMillis;
    }
    const iterations = this.#column('iteration', batch);
    const efficiencies: (readonly number[])[] = [];
    const phases = {
      leftMillis,
      estimatesMillis: iterations.map((done) => Math.max(1, iterations.at(-1)! - done) * iterationMillis),
      roundingMillis,
      efficiencies: (gpus: number): readonly number[] =>
        (efficiencies[gpus] ??= this.#gains(batch, gpus).map((gain, epoch) => gain / gains[epoch]!)),
    };
    const elastic = {
      podCountMin: 1,
      podCountMax,
      podCountRequested: requested,
      throughput,
      startupMillis,
      phases,
    };
    return { runMillis, elastic, isApproximate };
  }

  /** Returns the iterations per second in each layout. As in the authors' Optimus, one GPU makes two passes. */
  #profile(batch: number, gpusMax: number): { throughput: ThroughputProfile; isApproximate: boolean } {
    const steps = this.#steps;
    const { layouts } = steps;
    const entries: string[] = [];
    let isApproximate = false;
    for (const layout of layouts) {
      const gpus = layout.reduce((sum, each) => sum + each);
      if (gpus > gpusMax || layoutKey(layout) !== layout.join('+')) continue;
      const { passes, samples } = this.#split(batch, gpus, true);
      const rate = 1 / iterationSeconds(steps.inLayout(layout, samples), passes);
      entries.push(`${layout.join('+')}${layout.length === 1 ? '@1' : ''}=${rate}`);
    }
    const gpusPerNode = Math.max(...layouts.flat());
    for (let nodes = Math.max(...layouts.map(({ length }) => length)) + 1; nodes <= steps.nodesMax; nodes++) {
      for (let gpus = nodes; gpus <= Math.min(gpusMax, nodes * gpusPerNode); gpus++) {
        const { passes, samples } = this.#split(batch, gpus);
        const times = steps.tabulated(nodes, gpus, samples);
        isApproximate ||= times === undefined;
        entries.push(
          `${gpus}@${nodes}=${1 / iterationSeconds(times ?? steps.interpolated(nodes, gpus, samples), passes)}`,
        );
      }
    }
    return { throughput: new ThroughputProfile(entries.join(' ')), isApproximate };
  }

  /** Returns the progress of one iteration of the profile, by epoch. */
  #gains(batch: number, gpus: number): readonly number[] {
    const actual = this.#split(batch, gpus);
    const effective = gpus * actual.passes * actual.samples;
    const seconds = ({ passes, samples }: typeof actual): number =>
      iterationSeconds(this.#steps.inLayout([1], samples), passes);
    // At the base batch size, one GPU makes fewer passes than the profile assumes.
    const correction = gpus === 1 ? seconds(this.#split(batch, 1, true)) / seconds(actual) : 1;
    return this.#gainsAt(effective, correction);
  }

  /** Returns the progress of one iteration over `effective` samples, by epoch. */
  #gainsAt(effective: number, correction = 1): readonly number[] {
    const squares = this.#column('grad_sqr', effective);
    return this.#column('grad_var', effective).map(
      (variance, epoch) =>
        (correction * (variance + squares[epoch]!)) /
        ((variance * this.#limits.baseBatch) / effective + squares[epoch]!),
    );
  }

  /** Divides a batch into passes of gradient accumulation, and samples per pass and GPU. */
  #split(
    batch: number,
    gpus: number,
    accumulatesAlone = batch > this.#limits.baseBatch,
  ): { passes: number; samples: number } {
    const { localMax, batchMax } = this.#limits;
    const local = Math.ceil(batch / gpus);
    const passes = Math.max(Math.ceil(local / localMax), gpus === 1 && accumulatesAlone ? 2 : 1);
    return {
      passes,
      samples: Math.min(Math.ceil(local / passes), Math.floor(batchMax / (gpus * passes)) || 1),
    };
  }

  #column(column: keyof Epoch, batch: number): readonly number[] {
    return Array.from({ length: this.#limits.epochs }, (_, epoch) => this.#cell(column, batch, epoch));
  }

  #cell(column: keyof Epoch, batch: number, epoch: number): number {
    return between(this.#batches, batch, (measured) => this.#epochs.get(measured)![epoch]![column]);
  }
}

/** Only the last pass of an iteration synchronizes. */
function iterationSeconds([step, sync]: readonly [number, number], passes: number): number {
  return step + (passes - 1) * (step - sync);
}

function readEpochs(path: string): readonly Epoch[] {
  return readAllRows(
    path,
    epochColumns,
    (row) => Object.fromEntries(epochColumns.map((column) => [column, row.number(column)])) as Epoch,
  );
}

function readLimits(path: string, name: string): Limits | undefined {
  if (statOf(path) === undefined) return undefined;
  const rows = readAllRows(
    path,
    ['application', 'epochs', 'base_batch', 'max_batch', 'min_local', 'max_local'],
    (row) => ({
      application: row.text('application'),
      epochs: row.wholeNumber('epochs'),
      baseBatch: row.wholeNumber('base_batch'),
      batchMax: row.wholeNumber('max_batch'),
      localMin: row.wholeNumber('min_local'),
      localMax: row.wholeNumber('max_local'),
    }),
  );
  return rows.find(({ application }) => application === name);
}
