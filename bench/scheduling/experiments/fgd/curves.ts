/**
 * One data point of the paper's figures. Percentages are of the cluster's GPU capacity unless noted
 * otherwise.
 */
export interface Sample {
  /** The GPUs requested so far, whether or not the pods were placed. */
  readonly arrivedPercent: number;
  /** Figure 9a: the GPUs allocated to pods. */
  readonly allocatedPercent: number;
  /** Figure 7a: the GPUs that are free but that the next pod is not expected to be able to use. */
  readonly fragmentedPercent: number;
  /** Figure 7b: the fragmented GPUs as a percentage of the free ones. */
  readonly fragmentedOfFreePercent: number;
}

/** One column of a figure: the mean of all samples whose arrived percentage rounds to `arrivedPercent`. */
export type Column = Sample;

type Sums = { -readonly [K in keyof Sample]: number } & { count: number };

/** Aggregates thousands of samples into about a hundred columns as they arrive. */
export class Curve {
  readonly #bins: (Sums | undefined)[] = [];

  add(sample: Sample): void {
    const percent = roundHalfEven(sample.arrivedPercent);
    const bin = (this.#bins[percent] ??= emptySums(percent));
    addTo(bin, sample, 1);
  }

  /**
   * Returns the columns from 0% upwards. A column without samples is the mean of its neighbours, and is
   * omitted if they have none either.
   */
  columns(): readonly Column[] {
    const columns: Column[] = [];
    for (let percent = 0; percent < this.#bins.length; percent++) {
      const sums = emptySums(percent);
      const own = this.#bins[percent];
      const bins = own === undefined ? [this.#bins[percent - 1], this.#bins[percent + 1]] : [own];
      for (const bin of bins) if (bin !== undefined) addTo(sums, bin, bin.count);
      if (sums.count > 0) columns.push(meanOf(sums));
    }
    return columns;
  }
}

function emptySums(arrivedPercent: number): Sums {
  return {
    arrivedPercent,
    allocatedPercent: 0,
    fragmentedPercent: 0,
    fragmentedOfFreePercent: 0,
    count: 0,
  };
}

function addTo(sums: Sums, sample: Omit<Sample, 'arrivedPercent'>, count: number): void {
  sums.allocatedPercent += sample.allocatedPercent;
  sums.fragmentedPercent += sample.fragmentedPercent;
  sums.fragmentedOfFreePercent += sample.fragmentedOfFreePercent;
  sums.count += count;
}

function meanOf({ count, ...sums }: Sums): Column {
  return {
    arrivedPercent: sums.arrivedPercent,
    allocatedPercent: sums.allocatedPercent / count,
    fragmentedPercent: sums.fragmentedPercent / count,
    fragmentedOfFreePercent: sums.fragmentedOfFreePercent / count,
  };
}

/** Rounds like Python, which the authors used to compute their columns. */
function roundHalfEven(value: number): number {
  const below = Math.floor(value);
  const rest = value - below;
  if (rest !== 0.5) return rest < 0.5 ? below : below + 1;
  return below % 2 === 0 ? below : below + 1;
}
