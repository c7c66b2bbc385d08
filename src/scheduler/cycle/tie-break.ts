import type { TieBreak } from '../framework.ts';
import type { NodeView } from '../state/node-view.ts';

/** Whole numbers from 0 to below `bound`, as the host supplies them. */
export type RandomInteger = (bound: number) => number;

/** The same numbers for the same seed, a whole number below 2³² (splitmix32). */
export function seededIntegers(seed: number): RandomInteger {
  let state = seed | 0;
  return (bound) => {
    state = (state + 0x9e3779b9) | 0;
    return Math.floor((mixed(state) / 2 ** 32) * bound);
  };
}

/** Picks one of several nodes that are equally good, at least one, in the order in which they were found. */
export type Breaker = (ties: readonly NodeView[]) => NodeView;

/** `seed` makes the order of `seeded`; nothing else uses it. */
export function breakerOf(tieBreak: TieBreak, randomInteger: RandomInteger, seed: number): Breaker {
  switch (tieBreak) {
    case 'first':
      return (ties) => ties[0]!;
    case 'name':
      return (ties) => lowest(ties, ({ name }) => name);
    case 'seeded':
      return (ties) => lowest(ties, ({ name }) => rankOf(name, seed));
    case 'random':
      return (ties) => ties[randomInteger(ties.length)]!;
    case 'kube':
      // schedule_one.go, selectHost: the n-th that is as good as the best takes its place with chance 1/n.
      return (ties) => ties.reduce((best, node, i) => (i > 0 && randomInteger(i + 1) === 0 ? node : best));
  }
}

function lowest<K extends string | number>(
  ties: readonly NodeView[],
  keyOf: (node: NodeView) => K,
): NodeView {
  let best = ties[0]!;
  let bestKey = keyOf(best);
  for (const node of ties) {
    const key = keyOf(node);
    if (key >= bestKey) continue;
    best = node;
    bestKey = key;
  }
  return best;
}

/** Shuffles names by a seed (FNV-1a). */
function rankOf(name: string, seed: number): number {
  let hash = 0x811c9dc5 ^ seed;
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
  return mixed(hash);
}

/** Murmur3's last steps, which mix high bits into low ones: a whole number below 2³². */
function mixed(hash: number): number {
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
