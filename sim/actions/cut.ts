import { either, supportedEverywhere, roleSchema, rolesOf, type PortableAction } from './action.ts';

interface OneWay {
  readonly from: string;
  readonly to: string;
}

/**
 * Cuts network paths.
 *
 * - `cut: follower[0]` isolates the host from all others.
 * - `cut: [leader, follower[0]]` cuts both directions between the two.
 * - `cut: {from: leader, to: follower[0]}` cuts one direction.
 */
export const cut: PortableAction = {
  name: 'cut',
  schema: either(
    { type: 'object' },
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
    return a === b ? `cuts ${a} from itself; specify two different hosts` : undefined;
  },
  real: supportedEverywhere,
  perform(value, context) {
    const { world } = context;
    if (typeof value === 'string') {
      const group = context.hosts(value);
      world.partition(group);
      return group;
    }
    const oneWay = !Array.isArray(value);
    const [from, to] = roles(value).map((role) => context.hosts(role));
    for (const one of from!) {
      for (const other of to!) {
        world.path(one, other).cut(world.now);
        if (!oneWay) world.path(other, one).cut(world.now);
      }
    }
    return [...from!, ...to!];
  },
};

function roles(value: unknown): readonly string[] {
  if (typeof value === 'string' || Array.isArray(value)) return rolesOf(value);
  const { from, to } = value as OneWay;
  return [from, to];
}
