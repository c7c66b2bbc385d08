/** Turns the calls that no behaviour scripts into behaviours that do. */

import type { Behaviour } from '../containers/behaviour.ts';

export interface UnscriptedCall {
  /** The container's present behaviour, with selectors for that container. */
  readonly behaviour: Behaviour;
  readonly key: 'exec' | 'http';
  /** An item that matches the call, with an empty result. */
  readonly item: object;
}

const patternLengthMax = 200;

/** Returns a pattern for a command or a path that also fits other pods, and other generated names and IDs. */
export function patternOf(text: string, pod: string): string {
  const pattern = text.replaceAll(/[\w-]+/g, (word) =>
    word === pod || /(^|-)(?=\w*\d)\w{5}/.test(word) ? '*' : word,
  );
  return pattern.length > patternLengthMax ? `${pattern.slice(0, patternLengthMax)}*` : pattern;
}

/** Returns lines of YAML. They repeat the present behaviours, because a container gets only the first that matches. */
export function behaviourLines(calls: readonly UnscriptedCall[]): readonly string[] {
  return [...Map.groupBy(calls, ({ behaviour }) => JSON.stringify(behaviour)).values()].flatMap((group) => {
    const { image, container, ...others } = group[0]!.behaviour;
    const merged: Record<string, unknown> = { image, container, ...others };
    for (const { key, item } of group) merged[key] = [merged[key] ?? [], item].flat();
    return Object.entries(merged)
      .flatMap(([key, value]) =>
        Array.isArray(value) && value.length > 0
          ? [`${key}:`, ...value.map((item) => `  - ${JSON.stringify(item)}`)]
          : `${key}: ${JSON.stringify(value)}`,
      )
      .map((line, i) => `${i === 0 ? '-' : ' '} ${line}`);
  });
}
