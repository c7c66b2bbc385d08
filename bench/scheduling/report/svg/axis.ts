import type { Estimate } from '../../statistics/estimate.ts';

export interface Axis {
  readonly ticks: readonly { readonly value: number; readonly label: string }[];
  /** The values of short ticks without labels. */
  readonly minorTicks?: readonly number[];
  /** Maps a value to its position along the axis, from 0 to 1. Values beyond the axis map to its ends. */
  fraction(value: number): number;
}

const intervalsMax = 6;
const minorDecadesMax = 5;
/** Positive values whose largest is more than this many times the smallest get a logarithmic axis. */
const linearRatioMax = 50;

/**
 * Returns an axis for means and their intervals. It is logarithmic if the means span orders of magnitude, and
 * otherwise linear from zero.
 */
export function fittingAxis(estimates: readonly Estimate[]): Axis {
  const [min, max] = extentOf(estimates.map(({ mean }) => mean));
  const values = estimates.flatMap(({ mean, from, to }) => [mean, from ?? mean, to ?? mean]);
  const isLog = min > 0 && max > linearRatioMax * min;
  return isLog ? logAxis(values.filter((value) => value > min / 10)) : linearAxis([0, ...values]);
}

/** Returns an axis that includes all values, with ticks 1, 2 or 5 times a power of ten apart. */
export function linearAxis(values: readonly number[]): Axis {
  const [min, max] = extentOf(values);
  const span = max - min || Math.abs(max) || 1;
  const power = 10 ** Math.floor(Math.log10(span / intervalsMax));
  const step = power * ([1, 2, 5].find((factor) => span / (factor * power) <= intervalsMax) ?? 10);
  const first = Math.floor(min / step + 1e-9);
  const intervals = Math.ceil((min + span) / step - 1e-9) - first;
  const ticks = Array.from({ length: intervals + 1 }, (_, i) => (first + i) * step);
  return {
    ticks: ticks.map((value) => ({ value, label: tickLabel(value, Math.max(-ticks[0]!, ticks.at(-1)!)) })),
    fraction: (value) => clamp((value / step - first) / intervals),
  };
}

/** Returns an axis that includes all positive values, with a tick at each power of ten. */
export function logAxis(values: readonly number[]): Axis {
  const [min, max] = extentOf(values.filter((value) => value > 0).map(Math.log10));
  const first = Math.floor(min);
  const intervals = Math.ceil(max) - first || 1;
  return {
    ticks: Array.from({ length: intervals + 1 }, (_, i) => ({
      value: Number(`1e${first + i}`),
      label: `10${superscript(first + i)}`,
    })),
    minorTicks: Array.from({ length: intervals > minorDecadesMax ? 0 : intervals }, (_, i) =>
      [2, 3, 4, 5, 6, 7, 8, 9].map((factor) => factor * 10 ** (first + i)),
    ).flat(),
    fraction: (value) => clamp((Math.log10(Math.max(0, value)) - first) / intervals),
  };
}

/** Returns an axis on which the value i is the category `labels[i]`. */
export function categoryAxis(labels: readonly string[]): Axis {
  return {
    ticks: labels.map((label, value) => ({ value, label })),
    fraction: (value) => (value + 0.5) / labels.length,
  };
}

/** Returns the axis with a margin at both ends, so that markers stay clear of the frame. */
export function insetAxis(axis: Axis): Axis {
  return { ...axis, fraction: (value) => 0.04 + 0.92 * axis.fraction(value) };
}

/** Returns the smallest and the largest value, or zeros if there are none. */
export function extentOf(values: readonly number[]): readonly [number, number] {
  if (values.length === 0) return [0, 0];
  return [values.reduce((a, b) => Math.min(a, b)), values.reduce((a, b) => Math.max(a, b))];
}

function tickLabel(value: number, largest: number): string {
  const [divisor, suffix] =
    largest >= 1e9 ? [1e9, 'G'] : largest >= 1e6 ? [1e6, 'M'] : largest >= 1e4 ? [1e3, 'k'] : [1, ''];
  // Rounding removes floating-point noise, as in 0.30000000000000004.
  return value === 0 ? '0' : `${Number((value / divisor).toPrecision(12))}${suffix}`;
}

function superscript(exponent: number): string {
  return String(exponent).replaceAll(/./g, (digit) => (digit === '-' ? '⁻' : '⁰¹²³⁴⁵⁶⁷⁸⁹'[Number(digit)]!));
}

function clamp(fraction: number): number {
  return Math.min(1, Math.max(0, fraction));
}
