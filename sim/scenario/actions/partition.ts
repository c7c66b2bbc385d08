import type { RandomStream } from '../../engine/core/random-streams.ts';
import { blocksPaths, hostsOf, rolesOf, rolesSchema, type PortableAction, type Roles } from './action.ts';
import { stepRandom } from '../../cluster/input/ranges.ts';
import { watchCut } from './link-effects.ts';
import { linkFault } from './footprint.ts';
import { onLinks } from './fault.ts';

const kinds = ['halves', 'uniform', 'isolate', 'bridge', 'ring', 'random'] as const;

type Kind = (typeof kinds)[number];

interface Partition {
  readonly kind: Kind;
  readonly host?: Roles;
  readonly 'one-way'?: boolean;
}

/**
 * `partition: {kind: halves}` partitions the servers, or the hosts given by `host`. Hosts are assigned to
 * sides at random, and only paths among these hosts are cut. `one-way: true` cuts one direction of each pair.
 *
 * - `halves`: two halves.
 * - `uniform`: two sides of random size.
 * - `isolate`: one host is cut off from the others.
 * - `bridge`: two halves, and one host that reaches both.
 * - `ring`: each host reaches only its neighbours.
 * - `random`: each pair is cut with probability 0.5, which usually gives a non-transitive partition.
 */
export const partition: PortableAction<Partition> = {
  name: 'partition',
  ...linkFault,
  schema: {
    type: 'object',
    description: '{kind: halves}, or a kind of uniform, isolate, bridge, ring, random',
    properties: { kind: { enum: kinds }, host: rolesSchema, 'one-way': { type: 'boolean' } },
    required: ['kind'],
    additionalProperties: false,
  },
  roles: (value) => rolesOf(value.host ?? 'servers'),
  real: blocksPaths,
  perform(value, context) {
    const { kind, host = 'servers', 'one-way': oneWay = false } = value;
    const { world } = context;
    const random = stepRandom('partition', value, context);
    const { first, pairs } = divide(kind, shuffled(hostsOf(host, context), random), random);
    if (pairs.length === 0) context.notice('had no effect, because it has too few hosts');
    const { paths, effect } = watchCut(world, () => {
      for (const [a, b] of pairs) {
        if (!oneWay) world.cut(a, b);
        else if (random.chance(0.5)) world.path(a, b).cut(world.now);
        else world.path(b, a).cut(world.now);
      }
    });
    return { hosts: first, effect, faults: [onLinks(world, paths)] };
  },
};

type Pair<H> = readonly [H, H];

/**
 * Returns the pairs to cut. `first` is what the step's `as` names: one side, the isolated host or the bridge.
 */
function divide<H>(
  kind: Kind,
  hosts: readonly H[],
  random: RandomStream,
): { readonly first: readonly H[]; readonly pairs: readonly Pair<H>[] } {
  const count = hosts.length;
  const split = (size: number): { readonly first: readonly H[]; readonly pairs: readonly Pair<H>[] } => {
    const first = hosts.slice(0, size);
    return { first, pairs: first.flatMap((a) => hosts.slice(size).map((b): Pair<H> => [a, b])) };
  };
  const all = hosts.flatMap((a, i) => hosts.slice(i + 1).map((b): Pair<H> => [a, b]));
  if (count < 2) return { first: hosts, pairs: [] };
  switch (kind) {
    case 'halves':
      return split(Math.floor(count / 2));
    case 'uniform':
      return split(1 + random.integer(count - 1));
    case 'isolate':
      return split(1);
    case 'bridge': {
      const [bridge, ...others] = hosts as [H, ...H[]];
      const half = Math.ceil(others.length / 2);
      const pairs = others.slice(0, half).flatMap((a) => others.slice(half).map((b): Pair<H> => [a, b]));
      return { first: [bridge], pairs };
    }
    case 'ring': {
      // In a ring of three all hosts are neighbours, so use a line instead.
      const apart = all.filter(([a, b]) => {
        const distance = Math.abs(hosts.indexOf(a) - hosts.indexOf(b));
        return distance !== 1 && distance !== (count === 3 ? Infinity : count - 1);
      });
      return { first: hosts, pairs: apart };
    }
    case 'random': {
      const sampled = all.filter(() => random.chance(0.5));
      return { first: hosts, pairs: sampled.length > 0 ? sampled : [random.pick(all)] };
    }
  }
}

function shuffled<H>(hosts: readonly H[], random: RandomStream): readonly H[] {
  const rest = [...hosts];
  const order: H[] = [];
  while (rest.length > 0) order.push(...rest.splice(random.integer(rest.length), 1));
  return order;
}
