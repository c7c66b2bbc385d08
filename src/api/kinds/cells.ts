import { compareStrings } from '../../base/order.ts';
import { humanDuration } from '../formats/duration.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { parseTime } from '../formats/time.ts';

/** Helpers that format table cells as kubectl prints them (printers/internalversion). */

export const none = '<none>';

export function nameOf(object: JsonMap): string {
  return textOf(mapOf(object['metadata'])['name']);
}

/** Formats the age of an object. */
export function ageOf(object: JsonMap, nowMillis: number): string {
  return sinceText(mapOf(object['metadata'])['creationTimestamp'], nowMillis);
}

/** Formats the time elapsed since `time`, or `<unknown>` if it is missing. */
export function sinceText(time: unknown, nowMillis: number): string {
  const millis = typeof time === 'string' ? parseTime(time) : undefined;
  return millis === undefined ? '<unknown>' : humanDuration(nowMillis - millis);
}

/** Formats labels as `a=b,c=d` in key order, or `<none>`. */
export function labelsText(labels: unknown): string {
  const pairs = Object.entries(mapOf(labels)).map(([key, value]) => `${key}=${textOf(value)}`);
  return pairs.length === 0 ? none : pairs.toSorted(compareStrings).join(',');
}

/** Returns the comma-separated names and images of the containers in a pod spec. */
export function containersTexts(podSpec: JsonMap): readonly [names: string, images: string] {
  const containers = listOf(podSpec['containers']).map(mapOf);
  return [
    containers.map((container) => textOf(container['name'])).join(','),
    containers.map((container) => textOf(container['image'])).join(','),
  ];
}
