import type { Pod } from '../../api/types/pod.ts';

/** Parses and formats the completion indexes of an Indexed Job (indexed_job_utils.go). */

export const indexAnnotation = 'batch.kubernetes.io/job-completion-index';

/** Returns the pod's completion index, or -1 if it has none. */
export function indexOf({ metadata: { annotations } }: Pod): number {
  const text = annotations?.[indexAnnotation] ?? '';
  return /^\d+$/.test(text) ? Number(text) : -1;
}

/** Parses text such as `0,3-5` into inclusive ranges. */
export function parseIndexRanges(text = ''): readonly { readonly first: number; readonly last: number }[] {
  return text.split(',').flatMap((part) => {
    const [first = 0, last = first] = part.split('-').map(Number);
    return part === '' ? [] : { first, last };
  });
}

/** Expands text such as `0,3-5` to 0, 3, 4, 5. */
export function parseIndexes(text = ''): readonly number[] {
  return parseIndexRanges(text).flatMap(({ first, last }) =>
    Array.from({ length: last - first + 1 }, (_, i) => first + i),
  );
}

/** Formats indexes as compressed ranges. Two consecutive indexes are written as `0,1`. */
export function formatIndexes(indexes: ReadonlySet<number>): string {
  const firsts = [...indexes].filter((index) => !indexes.has(index - 1)).toSorted((a, b) => a - b);
  const runs = firsts.map((first) => {
    let last = first;
    while (indexes.has(last + 1)) last++;
    return last === first ? `${first}` : `${first}${last === first + 1 ? ',' : '-'}${last}`;
  });
  return runs.join(',');
}
