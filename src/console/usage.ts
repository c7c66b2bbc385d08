import { parseQuantity, quantityMilliValue } from '../api/formats/quantity.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { ResourceList } from '../api/types/node.ts';
import { element } from '../page/element.ts';

export const usageResources = ['cpu', 'memory'] as const;
export type UsageResource = (typeof usageResources)[number];
export const usageLabels: Readonly<Record<UsageResource, string>> = { cpu: 'CPU', memory: 'Memory' };

export interface NodeMetrics extends ApiObject {
  readonly usage: ResourceList;
}

/** Above this share of its limit, a meter is highlighted. */
const highShare = 0.9;
const byteUnits = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** Returns the sum of one resource, in cores or bytes. Returns undefined if no list has it. */
export function amountOf(
  name: UsageResource,
  ...lists: readonly (ResourceList | undefined)[]
): number | undefined {
  const amounts = lists.flatMap((list) => {
    const parsed = parseQuantity(list?.[name] ?? '');
    return parsed.ok ? [quantityMilliValue(parsed.value) / 1000] : [];
  });
  return amounts.length === 0 ? undefined : amounts.reduce((a, b) => a + b);
}

/** Formats cores as `250m` or `1.5`, and bytes as `12.5 MiB`. */
export function formatAmount(name: UsageResource, amount: number | undefined): string {
  if (amount === undefined) return '–';
  if (name === 'cpu') return amount < 1 ? `${Math.round(amount * 1000)}m` : String(Number(amount.toFixed(2)));
  const power = Math.min(byteUnits.length - 1, Math.floor(Math.log2(Math.max(1, amount)) / 10));
  const scaled = amount / 1024 ** power;
  return `${Number(scaled.toFixed(scaled < 100 ? 1 : 0))} ${byteUnits[power]}`;
}

/** Renders usage as text and, if there is a `total`, as a bar. `totalLabel` names the total, such as `limit`. */
export function meter(
  name: UsageResource,
  used: number | undefined,
  total: number | undefined,
  totalLabel = '',
): HTMLElement {
  const text = formatAmount(name, used);
  if (total === undefined || total === 0) return element('div', {}, text);
  const share = (used ?? 0) / total;
  const fill = element('i');
  fill.style.width = `${Math.min(100, 100 * share).toFixed(1)}%`;
  return element(
    'div',
    { className: 'meter' },
    text,
    element('span', { className: 'note' }, ` of ${formatAmount(name, total)} ${totalLabel}`.trimEnd()),
    element(
      'span',
      { className: share > highShare && totalLabel !== 'request' ? 'bar high' : 'bar', 'aria-hidden': true },
      fill,
    ),
  );
}
