import type { TieBreak } from '../framework.ts';
import type { NodeView } from '../state/node-view.ts';

/** Returns a random integer in [0, bound). */
export type RandomInteger = (bound: number) => number;

/** Returns a deterministic generator (splitmix32). `seed` is an integer below 2³². */
export function seededIntegers(seed: number): RandomInteger {
  let state = seed | 0;
  return (bound) => {
    state = (state + 0x9e3779b9) | 0;
    return Math.floor((mix32(state) / 2 ** 32) * bound);
  };
}

/** Selects one of the equally scored nodes. `ties` is non-empty and in the order found. */
export type TieBreaker = (ties: readonly NodeView[]) => NodeView;

/** Returns the function for a tie-breaking mode. `seed` is used only by `seeded`. */
export function createTieBreaker(tieBreak: TieBreak, randomInteger: RandomInteger, seed: number): TieBreaker {
  switch (tieBreak) {
    case 'first':
      return (ties) => ties[0]!;
    case 'name':
      return (ties) => minBy(ties, ({ name }) => name);
    case 'seeded':
      return (ties) => minBy(ties, ({ name }) => rankOf(name, seed));
    case 'random':
      return (ties) => ties[randomInteger(ties.length)]!;
    case 'kube':
      // Reservoir sampling, as in schedule_one.go (selectHost): the n-th tie wins with probability 1/n.
      return (ties) => ties.reduce((best, node, i) => (i > 0 && randomInteger(i + 1) === 0 ? node : best));
  }
}

function minBy<K extends string | number>(ties: readonly NodeView[], keyOf: (node: NodeView) => K): NodeView {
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

/** Hashes a name with a seed (FNV-1a), which gives a pseudo-random order of the nodes. */
function rankOf(name: string, seed: number): number {
  let hash = 0x811c9dc5 ^ seed;
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
  return mix32(hash);
}

/** The Murmur3 finalizer, which mixes high bits into low ones. Returns an unsigned 32-bit integer. */
function mix32(hash: number): number {
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
