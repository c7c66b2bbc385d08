import { either } from '../../cluster/input/schema.ts';
import { blocksPaths, roleSchema, rolesOf, selectorTest, type PortableAction, type Roles } from './action.ts';
import { roleText, type Role } from '../../cluster/roles.ts';
import { watchCut } from './link-effects.ts';
import { linkFault } from './footprint.ts';
import { isSameHost } from './path-selector.ts';
import { onLinks } from './fault.ts';

interface OneWay {
  readonly from: Role;
  readonly to: Role;
}

/**
 * Cuts network paths.
 *
 * - `cut: follower[0]` isolates the host from all others. Several hosts, such as a zone, stay connected to
 *   each other.
 * - `cut: [leader, follower[0]]` cuts both directions between the two.
 * - `cut: {from: leader, to: follower[0]}` cuts one direction.
 */
export const cut: PortableAction<OneWay | Roles> = {
  name: 'cut',
  ...linkFault,
  schema: either(
    { type: 'object', not: selectorTest },
    {
      type: 'object',
      properties: { from: roleSchema, to: roleSchema },
      required: ['from', 'to'],
      additionalProperties: false,
    },
    either(
      { type: 'array' },
      {
        type: 'array',
        items: roleSchema,
        minItems: 2,
        maxItems: 2,
        description: 'the two hosts to disconnect, such as [leader, follower[0]]',
      },
      roleSchema,
    ),
  ),
  roles,
  check(value) {
    const [a, b] = roles(value);
    return a !== undefined && b !== undefined && isSameHost(a, b)
      ? `cuts ${roleText(a)} from itself; specify two different hosts`
      : undefined;
  },
  real: blocksPaths,
  perform(value, context) {
    const { world } = context;
    if (roles(value).length === 1) {
      const group = context.hosts(roles(value)[0]!);
      const { paths, effect } = watchCut(world, () => world.partition(group));
      return { hosts: group, effect, faults: [onLinks(world, paths)] };
    }
    const oneWay = !Array.isArray(value);
    const [from, to] = roles(value).map((role) => context.hosts(role));
    const { paths, effect } = watchCut(world, () => {
      for (const one of from!) {
        for (const other of to!.filter((host) => host !== one)) {
          world.path(one, other).cut(world.now);
          if (!oneWay) world.path(other, one).cut(world.now);
        }
      }
    });
    return { hosts: [...from!, ...to!], effect, faults: [onLinks(world, paths)] };
  },
};

function roles(value: OneWay | Roles): readonly Role[] {
  if (typeof value !== 'object' || !('from' in value)) return rolesOf(value);
  const { from, to } = value;
  return [from, to];
}
