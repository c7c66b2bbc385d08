/** Checks the references of behaviours and counters against both runs of a pair, because a remedy adds and removes objects. */

import { equalJson } from '../../../src/api/formats/json.ts';
import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { selectorKeys } from '../../cluster/containers/behaviour.ts';
import type { RawScenario } from '../raw-scenario.ts';

/** A behaviour, a part of one or a counter that describes nothing in one run. `text` is its error. */
export interface Unused {
  readonly path: YamlPath;
  readonly text: string;
}

interface Run {
  readonly raw: RawScenario;
  readonly unused: readonly Unused[];
}

/** Returns the errors of the unused parts of `run` that `other` does not use either. */
export function unusedInBoth(run: Run, other: Run): readonly string[] {
  const isUsed = (path: YamlPath): boolean =>
    !other.unused.some((one) => subjectOf(one).every((key, i) => key === path[i]));
  return run.unused
    .filter((one) => !counterpartsOf(subjectOf(one), run.raw, other.raw).some(isUsed))
    .map(({ text }) => text);
}

/** Returns a run that is valid by itself, for printing. A dependency stays, because its calls fail. */
export function withoutUnused({ raw, unused }: Run): RawScenario {
  const removed = new Set(unused.map((one) => subjectOf(one).join()));
  const isKept = (...path: YamlPath): boolean => !removed.has(path.join());
  const kept = <T extends object>(value: T, ...path: YamlPath): T =>
    Object.fromEntries(Object.entries(value).filter(([key]) => isKept(...path, key))) as T;
  const { behaviours, cluster } = raw;
  return {
    ...raw,
    cluster: {
      ...cluster,
      ...(cluster.counters && { counters: kept(cluster.counters, 'cluster', 'counters') }),
    },
    ...(behaviours && {
      behaviours: behaviours.flatMap((one, i) => (isKept('behaviours', i) ? kept(one, 'behaviours', i) : [])),
    }),
  };
}

/** Labels that match no pod leave their whole entry unused. */
function subjectOf({ path }: Unused): YamlPath {
  return path[0] === 'behaviours' && path[2] === 'labels' ? path.slice(0, 2) : path;
}

/** Returns the paths at which `other` has the same part. Entries are the same if their selectors are. */
function counterpartsOf(path: YamlPath, raw: RawScenario, other: RawScenario): readonly YamlPath[] {
  const isSame = (at: YamlPath): boolean => equalJson(valueAt(raw, path), valueAt(other, at));
  const [key, index, ...rest] = path;
  if (key !== 'behaviours') return [path].filter(isSame);
  const entry = raw.behaviours![Number(index)]!;
  return (other.behaviours ?? [])
    .flatMap((one, i) =>
      selectorKeys.every((name) => equalJson(one[name], entry[name])) ? [[key, i, ...rest]] : [],
    )
    .filter((at) => rest.length === 0 || isSame(at));
}

function valueAt(root: unknown, path: YamlPath): unknown {
  return path.reduce((value, key) => (value as Readonly<Record<string, unknown>> | undefined)?.[key], root);
}
