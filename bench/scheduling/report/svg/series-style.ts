/**
 * The look of the nth series. The numbers of colours, dashes and markers have no common factor, so series
 * stay distinct beyond the palette and in greyscale.
 */

import { round } from './text.ts';

/** Okabe and Ito's palette for colour-blind readers, without yellow, which is faint on white. */
const colors = ['#0072b2', '#d55e00', '#009e73', '#cc79a7', '#e69f00', '#56b4e9', '#000000'];
const dashes = ['none', '6 2.5', '1.5 2', '7 2 1.5 2', '3 3'];
/** Paths relative to the centre: a circle, a square, a triangle, a diamond, an inverted triangle, a cross. */
const markers = [
  'm-2.8 0a2.8 2.8 0 1 0 5.6 0a2.8 2.8 0 1 0-5.6 0',
  'm-2.5-2.5h5v5h-5z',
  'm0-3.6l3.3 6h-6.6z',
  'm0-3.7l3.2 3.7l-3.2 3.7l-3.2-3.7z',
  'm0 3.6l3.3-6h-6.6z',
  'm-1.1-3.4h2.2v2.3h2.3v2.2h-2.3v2.3h-2.2v-2.3h-2.3v-2.2h2.3z',
];

export function colorOf(series: number): string {
  return colors[series % colors.length]!;
}

export function lineElement(series: number, path: string): string {
  return `<path class="line" d="${path}" fill="none" stroke="${colorOf(series)}" stroke-width="1.4" stroke-dasharray="${dashes[series % dashes.length]!}" stroke-linejoin="round"/>`;
}

export function markerElement(series: number, x: number, y: number): string {
  return `<path class="marker" d="M${round(x)} ${round(y)}${markers[series % markers.length]!}" fill="${colorOf(series)}"/>`;
}

export function errorBarElement(series: number, path: string): string {
  return `<path class="interval" d="${path}" fill="none" stroke="${colorOf(series)}" stroke-width="0.9"/>`;
}
