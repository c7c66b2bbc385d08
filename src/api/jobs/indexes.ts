/** Parses sets of Job completion indexes such as `1,3-5,7`. */

/** An inclusive range [first, last], or an error message. */
type Interval = readonly [number, number] | string;

function parseInterval(text: string, completions: number): Interval {
  const [first = '', last, ...others] = text.split('-');
  if (others.length > 0)
    return `the fragment ${JSON.stringify(text)} violates the requirement that an index interval can have at most two parts separated by '-'`;
  const numbers: number[] = [];
  for (const part of last === undefined ? [first] : [first, last]) {
    if (!/^\+?\d+$/.test(part)) return `cannot convert string to integer for index: ${JSON.stringify(part)}`;
    if (Number(part) >= completions) return `too large index: ${JSON.stringify(part)}`;
    numbers.push(Number(part));
  }
  const [low = 0, high = low] = numbers;
  if (last !== undefined && low >= high) return orderProblem(low, high);
  return [low, high];
}

function orderProblem(previous: number, current: number): string {
  return `non-increasing order, previous: ${previous}, current: ${current}`;
}

/** Returns the number of indexes in `text`, or an error message. Each index must be below `completions`. */
export function countIndexes(text: string, completions: number): number | string {
  let total = 0;
  let previous = -1;
  for (const part of text === '' ? [] : text.split(',')) {
    const interval = parseInterval(part, completions);
    if (typeof interval === 'string') return interval;
    const [first, last] = interval;
    if (first <= previous) return orderProblem(previous, first);
    total += last - first + 1;
    previous = last;
  }
  return total;
}

/** Returns the first index that is in both sets. Invalid intervals are ignored. */
export function sharedIndex(one: string, other: string, completions: number): number | undefined {
  const intervals = (text: string): (readonly [number, number])[] =>
    text
      .split(',')
      .map((part) => parseInterval(part, completions))
      .filter((interval) => typeof interval !== 'string')
      .toSorted((a, b) => a[0] - b[0]);
  const others = intervals(other);
  let next = 0;
  for (const [first, last] of intervals(one)) {
    while (next < others.length && others[next]![1] < first) next++;
    const shared = others[next];
    if (shared !== undefined && shared[0] <= last) return Math.max(first, shared[0]);
  }
  return undefined;
}
