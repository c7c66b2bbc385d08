/** What the paper's figures show at one moment, in per cent; GPUs count in thousandths, of all that the cluster has. */
export interface Sample {
  /** Asked for so far, by pods that were placed or not. */
  readonly arrivedPercent: number;
  /** Figure 9a: given to pods. */
  readonly allocatedPercent: number;
  /** Figure 7a: free, but expected to be of no use to the next pod. */
  readonly fragmentedPercent: number;
  /** Figure 7b: the same, of what is free. */
  readonly fragmentedOfFreePercent: number;
}

/** One column of a figure: the mean of all samples whose arrived per cent round to `arrivedPercent`. */
export type Column = Sample;

type Sums = { -readonly [K in keyof Sample]: number } & { count: number };

/** Sums up samples as they come: thousands of them make a hundred columns. */
export class Curve {
  readonly #bins: (Sums | undefined)[] = [];

  add(sample: Sample): void {
    const percent = roundHalfEven(sample.arrivedPercent);
    const bin = (this.#bins[percent] ??= nothing(percent));
    addTo(bin, sample, 1);
  }

  /** From 0 on. One without samples is the mean of its neighbours', and left out if they have none. */
  columns(): readonly Column[] {
    const columns: Column[] = [];
    for (let percent = 0; percent < this.#bins.length; percent++) {
      const sums = nothing(percent);
      const own = this.#bins[percent];
      const bins = own === undefined ? [this.#bins[percent - 1], this.#bins[percent + 1]] : [own];
      for (const bin of bins) if (bin !== undefined) addTo(sums, bin, bin.count);
      if (sums.count > 0) columns.push(meanOf(sums));
    }
    return columns;
  }
}

function nothing(arrivedPercent: number): Sums {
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

/** As Python rounds, with which the authors made their columns. */
function roundHalfEven(value: number): number {
  const below = Math.floor(value);
  const rest = value - below;
  if (rest !== 0.5) return rest < 0.5 ? below : below + 1;
  return below % 2 === 0 ? below : below + 1;
}
