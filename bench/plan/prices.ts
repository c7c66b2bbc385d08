/** Gives the present nodes their hourly prices. */

import type { Node } from '../../src/api/types/node.ts';
import { listOf } from '../../src/base/text.ts';
import { usageError } from '../../src/host/options.ts';
import { poolLabels } from '../scheduling/replay/node-pools.ts';
import { instanceTypeOf, isVirtual, matchesTerm, nameOf, priceOf } from './nodes.ts';

/** A decimal comma, or one that separates thousands. */
const numberWithComma = /(?<=^|[=,])(?:\d+,(?:\d+|\d{3}\.\d+)|[1-9]\d*\.\d{3},\d\d)(?=,|$)/;

/** Parses the values of `--prices`. @throws UserError */
export function parsePrices(texts: readonly string[]): Record<string, number> {
  const prices = new Map<string, number>();
  for (const text of texts) {
    const invalid = (cause: string): Error =>
      usageError(`invalid --prices ${JSON.stringify(text)}: ${cause}`);
    const terms = text.split(',').map((term) => term.trim());
    const [ambiguous] = numberWithComma.exec(terms.join()) ?? [];
    if (ambiguous !== undefined)
      throw invalid(
        `${ambiguous} can be one or two prices; write one as in 0.38, or repeat --prices for two`,
      );
    for (const term of terms) {
      const [, key = '*', price] = /^(?:(.+)=)?(\d*\.?\d+)$/.exec(term) ?? [];
      if (price === undefined)
        throw invalid('expected prices such as 0.38, m6i.2xlarge=0.38 or pool=spot=0.12');
      if (prices.has(key)) throw invalid('there are two prices for the same nodes; remove one');
      prices.set(key, Number(price));
    }
  }
  return Object.fromEntries(prices);
}

/** Returns the nodes with their prices as labels, like generated nodes. @throws UserError */
export function withPrices(
  nodes: readonly Node[],
  prices: ReadonlyMap<string, number>,
  warn: (line: string) => void,
): readonly Node[] {
  const keys = nodes.map((node) => findKey(node, [...prices.keys()]));
  for (const [key, price] of prices) {
    if (!Number.isFinite(price) || price < 0)
      throw usageError(`invalid price for "${key}": expected the price of a node for an hour, such as 0.38`);
    if (keys.includes(key) || (key === '*' && prices.size > 1)) continue;
    const cause = nodes.some((node) => matchesKey(node, key))
      ? `another price, or the label ${poolLabels.price}, takes precedence on all its nodes`
      : 'no node has that name, instance type or label';
    warn(`the price for "${key}" is not used: ${cause}`);
  }
  if (nodes.some(isVirtual))
    warn(
      `virtual nodes are billed by pod, so they count as no capacity, and as free unless --prices selects them: ${listOf(nodes.filter(isVirtual).map(nameOf))}`,
    );
  return nodes.map((node, i) => {
    const price = prices.get(keys[i] ?? '') ?? priceOf(node) ?? (isVirtual(node) ? 0 : undefined);
    if (price === undefined) return node;
    const labels = { ...node.metadata.labels, [poolLabels.price]: `${price}` };
    return { ...node, metadata: { ...node.metadata, labels } };
  });
}

/** A label precedes an instance type, because a spot pool has the same types at a lower price. */
function findKey(node: Node, keys: readonly string[]): string | undefined {
  if (keys.includes(nameOf(node))) return nameOf(node);
  const rankOf = (key: string): number => (key === instanceTypeOf(node) ? 0 : key.split('+').length);
  const [best] = keys
    .filter((key) => key !== '*' && matchesKey(node, key))
    .toSorted((a, b) => rankOf(b) - rankOf(a));
  return best ?? (priceOf(node) === undefined && !isVirtual(node) ? '*' : undefined);
}

function matchesKey(node: Node, key: string): boolean {
  return key.split('+').every((term) => term === instanceTypeOf(node) || matchesTerm(node, term));
}
