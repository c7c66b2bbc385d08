import type { GroundAction } from './action.ts';
import { wayProblem, wayProperties, wayRoles, waysOf, type Way } from './path-selector.ts';

/**
 * `reset: {host: leader}` resets both ends of every connection on the selected paths. New connections still
 * succeed.
 */
export const reset: GroundAction = {
  name: 'reset',
  schema: {
    type: 'object',
    description: '{host: leader} or {between: [leader, follower[0]]}',
    properties: wayProperties,
    additionalProperties: false,
  },
  roles: (value) => wayRoles(value as Way),
  check: (value) => wayProblem(value as Way),
  real: {
    problem: (_value, place) =>
      place === 'relays'
        ? undefined
        : 'resets connections, which the switch between test hosts does not support; use `cut`',
  },
  perform(value, stage) {
    const { hosts, paths } = waysOf(value as Way, stage);
    for (const path of paths) path.resetConnections();
    return hosts;
  },
};
