/**
 * Workloads that depend on each other form one group. If that group is large, its most connected workloads, such as
 * a shared database or a webhook's server, get groups of their own, and each group that needs one runs a copy.
 */

import { DisjointSets } from '../../../src/base/disjoint-sets.ts';
import { isLongRunning } from '../exposure.ts';
import type { Link } from './links.ts';
import { looseLinks } from './loose-parts.ts';
import type { Part } from './parts.ts';

/** A larger group is divided, because the cost of a run grows faster than the number of its workloads. */
const groupWorkloadsMax = 8;

export interface Group {
  /** The group's workloads, and what they use. */
  readonly own: readonly Part[];
  /** The workloads of other groups that it depends on, and what only they use. */
  readonly copies: readonly Part[];
  /** The Services that exist without their pods, so that a shared route stays valid. */
  readonly unserved: readonly Part[];
}

/** Parts that are never separated. */
type Unit = readonly Part[];

/** Every workload is among the own parts of exactly one group. There must be at least one. */
export function splitParts(parts: readonly Part[], links: readonly Link[]): readonly Group[] {
  const first = new Graph(parts, links);
  const used = new Set(first.reach(first.roots, () => true).flat());
  const graph = new Graph(parts, [...links, ...looseLinks(parts, links, used)]);
  const dependencies = new Map(
    graph.roots.map((root) => [
      root,
      graph.reach([root], (unit) => unit === root || !isRoot(unit)).filter(isRoot),
    ]),
  );
  // The workloads of a cycle need each other, so their groups would all run the same objects.
  const distinct = Map.groupBy(divide(graph.roots, dependencies), (roots) => {
    const reached = new Set(graph.reach(roots, () => true));
    return graph.roots.flatMap((root, i) => (reached.has(root) ? i : [])).join();
  });
  return [...distinct.values()].map((same) => graph.groupOf(same.flat()));
}

function divide(
  roots: readonly Unit[],
  dependencies: ReadonlyMap<Unit, readonly Unit[]>,
): readonly (readonly Unit[])[] {
  const sets = new DisjointSets<Unit>();
  const degrees = new Map(roots.map((root) => [root, 0]));
  for (const root of roots)
    for (const other of dependencies.get(root)!.filter((one) => degrees.has(one))) {
      sets.join(root, other);
      for (const end of [root, other]) degrees.set(end, degrees.get(end)! + 1);
    }
  return [...Map.groupBy(roots, (root) => sets.find(root)).values()].flatMap((connected) => {
    const size = connected.flat().filter(({ deployed }) => deployed && isLongRunning(deployed)).length;
    if (size <= groupWorkloadsMax) return [connected];
    const hub = connected.reduce((a, b) => (degrees.get(b)! > degrees.get(a)! ? b : a));
    return [
      [hub],
      ...divide(
        connected.filter((one) => one !== hub),
        dependencies,
      ),
    ];
  });
}

function isRoot(unit: Unit): boolean {
  return unit.some(({ deployed }) => deployed !== undefined);
}

class Graph {
  /** The units that have a workload. */
  readonly roots: readonly Unit[];
  readonly #units: ReadonlyMap<Part, Unit>;
  readonly #links: ReadonlyMap<Unit, readonly Link[]>;

  constructor(parts: readonly Part[], links: readonly Link[]) {
    const sets = new DisjointSets<Part>();
    for (const { type, from, to } of links) if (type === 'joins') sets.join(from, to);
    const units = [...Map.groupBy(parts, (part) => sets.find(part)).values()];
    this.roots = units.filter(isRoot);
    this.#units = new Map(units.flatMap((unit) => unit.map((part) => [part, unit])));
    this.#links = Map.groupBy(links, ({ from }) => this.#units.get(from)!);
  }

  /** Returns `roots` and what they need. It follows only the links of the units that `expands` accepts. */
  reach(roots: readonly Unit[], expands: (unit: Unit) => boolean): readonly Unit[] {
    const reached = new Set(roots);
    // The loop also visits the units that it adds.
    for (const unit of reached)
      for (const { type, to } of expands(unit) ? (this.#links.get(unit) ?? []) : [])
        if (type === 'needs' || (type === 'calls' && (!isRoot(unit) || roots.includes(unit))))
          reached.add(this.#units.get(to)!);
    return [...reached];
  }

  groupOf(roots: readonly Unit[]): Group {
    const isOwn = (unit: Unit): boolean => roots.includes(unit) || !isRoot(unit);
    const own = new Set(this.reach(roots, isOwn).filter(isOwn).flat());
    const units = this.reach(roots, () => true);
    const all = new Set(units.flat());
    const open = units.flatMap((unit) => this.#links.get(unit) ?? []).filter(({ to }) => !all.has(to));
    return {
      own: [...own],
      copies: [...all].filter((part) => !own.has(part)),
      unserved: [...new Set(open.flatMap(({ type, to }) => (type === 'names' ? to : [])))],
    };
  }
}
