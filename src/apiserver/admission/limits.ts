import { mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { Totals } from '../../api/pods/totals.ts';
import { compareQuantities, formatQuantity, mustParseQuantity } from '../../api/formats/quantity.ts';
import type { Quantity } from '../../api/formats/quantity.ts';
import { compareStrings } from '../../base/order.ts';

/** Returns the violations of one LimitRange item. `limits` is undefined for claims, which have none. */
export function limitProblems(
  item: JsonMap,
  requests: Totals,
  limits: Totals | undefined,
): readonly string[] {
  const type = textOf(item['type']);
  return [
    ...each(item['min'], (name, bound) =>
      minProblem(name, type, bound, requests.get(name), limits?.get(name)),
    ),
    ...each(item['max'], (name, bound) =>
      limits === undefined
        ? maxRequestProblem(name, type, bound, requests.get(name))
        : maxProblem(name, type, bound, requests.get(name), limits.get(name)),
    ),
    ...each(item['maxLimitRequestRatio'], (name, bound) =>
      limits === undefined
        ? undefined
        : ratioProblem(name, type, bound, requests.get(name), limits.get(name)),
    ),
  ];
}

function each(
  list: unknown,
  check: (name: string, bound: Quantity) => string | undefined,
): readonly string[] {
  return Object.entries(mapOf(list))
    .toSorted(([a], [b]) => compareStrings(a, b))
    .flatMap(([name, text]) => check(name, mustParseQuantity(textOf(text))) ?? []);
}

function minProblem(
  name: string,
  type: string,
  bound: Quantity,
  request: Quantity | undefined,
  limit: Quantity | undefined,
): string | undefined {
  const rule = `minimum ${name} usage per ${type} is ${formatQuantity(bound)}`;
  if (request === undefined) return `${rule}.  No request is specified`;
  if (compareQuantities(request, bound) < 0) return `${rule}, but request is ${formatQuantity(request)}`;
  if (limit !== undefined && compareQuantities(limit, bound) < 0)
    return `${rule}, but limit is ${formatQuantity(limit)}`;
  return undefined;
}

function maxProblem(
  name: string,
  type: string,
  bound: Quantity,
  request: Quantity | undefined,
  limit: Quantity | undefined,
): string | undefined {
  const rule = `maximum ${name} usage per ${type} is ${formatQuantity(bound)}`;
  if (limit === undefined) return `${rule}.  No limit is specified`;
  if (compareQuantities(limit, bound) > 0) return `${rule}, but limit is ${formatQuantity(limit)}`;
  if (request !== undefined && compareQuantities(request, bound) > 0)
    return `${rule}, but request is ${formatQuantity(request)}`;
  return undefined;
}

function maxRequestProblem(
  name: string,
  type: string,
  bound: Quantity,
  request: Quantity | undefined,
): string | undefined {
  const rule = `maximum ${name} usage per ${type} is ${formatQuantity(bound)}`;
  if (request === undefined) return `${rule}.  No request is specified`;
  return compareQuantities(request, bound) > 0
    ? `${rule}, but request is ${formatQuantity(request)}`
    : undefined;
}

function ratioProblem(
  name: string,
  type: string,
  bound: Quantity,
  request: Quantity | undefined,
  limit: Quantity | undefined,
): string | undefined {
  const rule = `${name} max limit to request ratio per ${type} is ${formatQuantity(bound)}`;
  if (request === undefined || request.nanos === 0n)
    return `${rule}, but no request is specified or request is 0`;
  if (limit === undefined || limit.nanos === 0n) return `${rule}, but no limit is specified or limit is 0`;
  const ratio = Number(limit.nanos) / Number(request.nanos);
  return ratio > Number(bound.nanos) / 1e9 ? `${rule}, but provided ratio is ${ratio.toFixed(6)}` : undefined;
}
