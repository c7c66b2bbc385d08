import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { none } from '../kinds/cells.ts';
import { sourceFields } from './metrics.ts';

const maxShown = 2;

/** Formats the current and target value of each metric: `cpu: 12%/50%, 3/5 (avg) + 1 more...`. */
export function metricsText(metrics: unknown, current: unknown): string {
  const states = listOf(current);
  const texts = listOf(metrics).map((metric, index) => metricText(mapOf(metric), mapOf(states[index])));
  if (texts.length === 0) return none;
  const shown = texts.slice(0, maxShown).join(', ');
  return texts.length > maxShown ? `${shown} + ${texts.length - maxShown} more...` : shown;
}

function metricText(metric: JsonMap, state: JsonMap): string {
  const type = textOf(metric['type']);
  const field = sourceFields.get(type);
  if (field === undefined) return '<unknown type>';
  const source = mapOf(metric[field]);
  const target = mapOf(source['target']);
  const now = mapOf(mapOf(state[field])['current']);
  const pair = (valueField: string): string =>
    `${textOf(now[valueField]) || '<unknown>'}/${textOf(target[valueField])}`;
  const isAverage = target['averageValue'] !== undefined;
  if (type === 'Pods') return pair('averageValue');
  if (type === 'Object' || type === 'External')
    return isAverage ? `${pair('averageValue')} (avg)` : pair('value');
  const name = textOf(source['name']);
  if (isAverage) return `${name}: ${pair('averageValue')}`;
  const share = (value: unknown, other: string): string =>
    value === undefined ? other : `${String(value)}%`;
  return `${name}: ${share(now['averageUtilization'], '<unknown>')}/${share(target['averageUtilization'], '<auto>')}`;
}
