import { assert } from './assert.ts';
import { formatLabels, formatNumber, renderMetrics, sampleOf } from './metrics-text.ts';
import type { Labels, MetricFamily, Sample } from './metrics-text.ts';
import { compareStrings } from './order.ts';

/** The most label combinations in one family. Further ones share a series whose label values are all `other`. */
export const seriesMax = 2000;

/** The default histogram buckets of Prometheus' client libraries, in seconds. */
export const defaultBounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/**
 * A metrics registry. Updating a Counter or Histogram is an addition and does not allocate. Other metrics are
 * functions that are called on each scrape.
 */
export class Metrics {
  readonly #families = new Map<string, () => MetricFamily>();
  readonly #groups = new Map<object, unknown>();

  /**
   * Returns this registry's one instance of a class that registers metrics in its constructor. Code that is
   * started several times in a process, such as a leadership term, finds its metrics this way.
   */
  group<T>(Group: new (metrics: Metrics) => T): T {
    if (!this.#groups.has(Group)) this.#groups.set(Group, new Group(this));
    return this.#groups.get(Group) as T;
  }

  counter(name: string, help: string): Counter {
    const counter = new Counter();
    this.counterFunc(name, help, () => counter.value);
    return counter;
  }

  /** Registers a counter whose value is read from a function. */
  counterFunc(name: string, help: string, read: () => number): void {
    this.#add(name, help, 'counter', () => [sampleOf({}, read())]);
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
      Array.from(read(), ([values, value]) => sampleOf(labelsOf(labelNames, values), value)),
    );
  }

  /** Registers a family with one counter per combination of label values. */
  counters(name: string, help: string, labelNames: readonly string[]): CounterFamily {
    const family = new Family(labelNames, () => new Counter());
    this.#add(name, help, 'counter', () => family.samples());
    return family;
  }

  /** Registers a gauge. It has no sample while `read` returns undefined. */
  gauge(name: string, help: string, read: () => number | undefined, labels: () => Labels = () => ({})): void {
    this.#add(name, help, 'gauge', () => {
      const value = read();
      return value === undefined ? [] : [sampleOf(labels(), value)];
    });
  }

  /** Registers a family with one gauge per combination of label values. */
  gauges(name: string, help: string, labelNames: readonly string[]): GaugeFamily {
    const family = new Family(labelNames, () => new Gauge());
    this.#add(name, help, 'gauge', () => family.samples());
    return family;
  }

  /** Registers a histogram. `bounds` are the buckets' upper bounds in ascending order, without +Inf. */
  histogram(name: string, help: string, bounds: readonly number[]): Histogram {
    const histogram = new Histogram(bounds);
    this.registerHistogram(name, help, histogram);
    return histogram;
  }

  /** Registers a family with one histogram per combination of label values. */
  histograms(
    name: string,
    help: string,
    labelNames: readonly string[],
    bounds: readonly number[],
  ): HistogramFamily {
    const family = new HistogramFamily(labelNames, bounds);
    this.registerHistogram(name, help, family);
    return family;
  }

  /** Registers an existing histogram or histogram family. */
  registerHistogram(name: string, help: string, existing: Histogram | HistogramFamily): void {
    this.#add(name, help, 'histogram', () => existing.samples());
  }

  /** Reads the current values of the metrics whose names start with `prefix`. */
  collect(prefix = ''): readonly MetricFamily[] {
    return [...this.#families].filter(([name]) => name.startsWith(prefix)).map(([, read]) => read());
  }

  /** Renders all metrics in the Prometheus text format. */
  text(): string {
    return renderMetrics(this.collect());
  }

  #add(name: string, help: string, type: MetricFamily['type'], samples: () => readonly Sample[]): void {
    assert(!this.#families.has(name), () => `metric ${name} is already registered`);
    this.#families.set(name, () => ({ name, help, type, samples: samples() }));
  }
}

export class Counter {
  #value = 0;

  get value(): number {
    return this.#value;
  }

  add(amount = 1): void {
    this.#value += amount;
  }

  samples(labels: Labels): readonly Sample[] {
    return [sampleOf(labels, this.#value)];
  }
}

export class Gauge {
  value = 0;

  samples(labels: Labels): readonly Sample[] {
    return [sampleOf(labels, this.value)];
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
    const own = formatLabels(labels);
    const start = own === '' ? '_bucket{' : `_bucket${own.slice(0, -1)},`;
    let count = 0;
    const buckets = this.#counts.map((inBucket, i) => {
      count += inBucket;
      return { series: `${start}le="${formatNumber(this.#bounds[i] ?? Infinity)}"}`, value: count };
    });
    return [...buckets, { series: `_sum${own}`, value: this.#sum }, { series: `_count${own}`, value: count }];
  }
}

/** One metric per combination of label values, which are in the order of `labelNames`. */
class Family<T extends { samples(labels: Labels): readonly Sample[] }> {
  readonly #labelNames: readonly string[];
  readonly #create: () => T;
  readonly #series = new Map<string, { readonly labels: Labels; readonly metric: T }>();

  constructor(labelNames: readonly string[], create: () => T) {
    this.#labelNames = labelNames;
    this.#create = create;
  }

  /** Returns the metric for these label values. Hot paths should cache the result. */
  of(...values: readonly string[]): T {
    return (
      this.#series.get(values.join('\0'))?.metric ??
      this.#ensure(this.#series.size < seriesMax ? values : values.map(() => 'other'))
    );
  }

  samples(): readonly Sample[] {
    return [...this.#series]
      .toSorted(([a], [b]) => compareStrings(a, b))
      .flatMap(([, { labels, metric }]) => metric.samples(labels));
  }

  #ensure(values: readonly string[]): T {
    const key = values.join('\0');
    return this.#series.getOrInsertComputed(key, () => ({
      labels: labelsOf(this.#labelNames, values),
      metric: this.#create(),
    })).metric;
  }
}

export type CounterFamily = Family<Counter>;
export type GaugeFamily = Family<Gauge>;

export class HistogramFamily extends Family<Histogram> {
  constructor(labelNames: readonly string[], bounds: readonly number[]) {
    super(labelNames, () => new Histogram(bounds));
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
