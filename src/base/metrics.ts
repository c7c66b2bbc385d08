import { assert } from './assert.ts';
import { compareStrings } from './order.ts';

/**
 * A metrics registry that renders the Prometheus text format 0.0.4. Updating a Counter or Histogram is an
 * addition and does not allocate. Other metrics are functions that are called on each scrape.
 */
export class Metrics {
  readonly #families = new Map<string, Family>();

  counter(name: string, help: string): Counter {
    const counter = new Counter();
    this.#add(name, help, 'counter', () => [{ suffix: '', labels: '', value: counter.value }]);
    return counter;
  }

  /** Registers a counter whose value is read from a function. */
  counterFunc(name: string, help: string, read: () => number): void {
    this.#add(name, help, 'counter', () => [{ suffix: '', labels: '', value: read() }]);
  }

  /**
   * Registers labelled counters or gauges that are read from a function. Label values are in the order of
   * `labelNames`.
   */
  labelled(
    name: string,
    help: string,
    type: 'counter' | 'gauge',
    labelNames: readonly string[],
    read: () => Iterable<readonly [values: readonly string[], value: number]>,
  ): void {
    this.#add(name, help, type, () =>
      Array.from(read(), ([values, value]) => ({
        suffix: '',
        labels: formatLabels(labelsOf(labelNames, values)),
        value,
      })),
    );
  }

  /** Registers a family with one counter per combination of label values. */
  counters(name: string, help: string, labelNames: readonly string[]): CounterFamily {
    const family = new CounterFamily(labelNames);
    this.#add(name, help, 'counter', () => family.samples());
    return family;
  }

  /** Registers a gauge. It has no sample while `read` returns undefined. */
  gauge(name: string, help: string, read: () => number | undefined, labels: () => Labels = () => ({})): void {
    this.#add(name, help, 'gauge', () => {
      const value = read();
      return value === undefined ? [] : [{ suffix: '', labels: formatLabels(labels()), value }];
    });
  }

  /** Registers a histogram. `bounds` are the buckets' upper bounds in ascending order, without +Inf. */
  histogram(name: string, help: string, bounds: readonly number[]): Histogram {
    const histogram = new Histogram(bounds);
    this.registerHistogram(name, help, histogram);
    return histogram;
  }

  /** Registers an existing histogram or histogram family. */
  registerHistogram(name: string, help: string, existing: Histogram | HistogramFamily): void {
    this.#add(name, help, 'histogram', () => existing.samples());
  }

  /** Renders all metric families, sorted by name. */
  text(): string {
    let text = '';
    for (const name of [...this.#families.keys()].toSorted()) {
      const { help, type, samples } = this.#families.get(name)!;
      text += `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
      for (const { suffix, labels, value } of samples()) {
        text += `${name}${suffix}${labels} ${formatNumber(value)}\n`;
      }
    }
    return text;
  }

  #add(name: string, help: string, type: Family['type'], samples: Family['samples']): void {
    assert(!this.#families.has(name), () => `metric ${name} is already registered`);
    this.#families.set(name, { help, type, samples });
  }
}

type Labels = Readonly<Record<string, string>>;

interface Sample {
  readonly suffix: string;
  readonly labels: string;
  readonly value: number;
}

interface Family {
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly samples: () => readonly Sample[];
}

export class Counter {
  #value = 0;

  get value(): number {
    return this.#value;
  }

  add(amount = 1): void {
    this.#value += amount;
  }
}

export class CounterFamily {
  readonly #labelNames: readonly string[];
  readonly #counters = new Map<string, { readonly values: readonly string[]; readonly counter: Counter }>();

  constructor(labelNames: readonly string[]) {
    this.#labelNames = labelNames;
  }

  /** Returns the counter for these label values. Hot paths should cache the result. */
  of(...values: readonly string[]): Counter {
    assert(values.length === this.#labelNames.length, 'expected one value per label');
    const key = values.join('\0');
    let known = this.#counters.get(key);
    if (known === undefined) this.#counters.set(key, (known = { values, counter: new Counter() }));
    return known.counter;
  }

  samples(): readonly Sample[] {
    return Array.from(this.#counters.values(), ({ values, counter: { value } }) => ({
      suffix: '',
      labels: formatLabels(labelsOf(this.#labelNames, values)),
      value,
    })).toSorted((a, b) => compareStrings(a.labels, b.labels));
  }
}

export class Histogram {
  readonly #bounds: readonly number[];
  /** The non-cumulative count of each bucket. The last bucket is +Inf. */
  readonly #counts: number[];
  #sum = 0;

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = Array.from({ length: bounds.length + 1 }, () => 0);
  }

  observe(value: number): void {
    let bucket = 0;
    while (bucket < this.#bounds.length && value > this.#bounds[bucket]!) bucket++;
    this.#counts[bucket]!++;
    this.#sum += value;
  }

  samples(labels: Labels = {}): readonly Sample[] {
    let count = 0;
    const buckets = this.#counts.map((inBucket, i) => {
      count += inBucket;
      const bound = this.#bounds[i];
      const le = bound === undefined ? '+Inf' : formatNumber(bound);
      return { suffix: '_bucket', labels: formatLabels({ ...labels, le }), value: count };
    });
    const own = formatLabels(labels);
    return [
      ...buckets,
      { suffix: '_sum', labels: own, value: this.#sum },
      { suffix: '_count', labels: own, value: count },
    ];
  }
}

/** A family with one histogram per combination of label values, which are in the order of `labelNames`. */
export class HistogramFamily {
  readonly #labelNames: readonly string[];
  readonly #bounds: readonly number[];
  readonly #histograms = new Map<string, { readonly labels: Labels; readonly histogram: Histogram }>();

  constructor(labelNames: readonly string[], bounds: readonly number[]) {
    this.#labelNames = labelNames;
    this.#bounds = bounds;
  }

  /** Returns the histogram for these label values. Hot paths should cache the result. */
  of(...values: readonly string[]): Histogram {
    const key = values.join('\0');
    const known = this.#histograms.get(key);
    if (known !== undefined) return known.histogram;
    const histogram = new Histogram(this.#bounds);
    this.#histograms.set(key, { labels: labelsOf(this.#labelNames, values), histogram });
    return histogram;
  }

  samples(): readonly Sample[] {
    return [...this.#histograms.keys()].toSorted().flatMap((key) => {
      const { labels, histogram } = this.#histograms.get(key)!;
      return histogram.samples(labels);
    });
  }
}

/** Returns `count` bounds that begin at `start` and grow by `factor`, like Prometheus' ExponentialBuckets. */
export function exponentialBounds(start: number, factor: number, count: number): readonly number[] {
  // Round away floating-point error, so that the bounds print as 0.001, 0.002 and so on.
  return Array.from({ length: count }, (_, i) => Number((start * factor ** i).toPrecision(12)));
}

function labelsOf(names: readonly string[], values: readonly string[]): Labels {
  assert(values.length === names.length, 'expected one value per label');
  return Object.fromEntries(names.map((name, i) => [name, values[i]!]));
}

function formatLabels(labels: Labels): string {
  const parts = Object.entries(labels).map(([name, value]) => `${name}="${escapeLabel(value)}"`);
  return parts.length === 0 ? '' : `{${parts.join(',')}}`;
}

function escapeLabel(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}

/** Formats a number like Go's shortest %g, so that bucket labels match etcd's. */
function formatNumber(value: number): string {
  if (value === Infinity) return '+Inf';
  if (value === -Infinity) return '-Inf';
  const scientific = value.toExponential();
  const exponent = Number(scientific.slice(scientific.indexOf('e') + 1));
  if (exponent >= -4 && exponent < 6) return String(value);
  return scientific.replace(/e([+-])(\d)$/, 'e$10$2');
}
