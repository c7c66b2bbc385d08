import type { Action } from './action.ts';
import { wayProblem, wayProperties, wayRoles, waysOf, type Way } from './path-selector.ts';

/**
 * `half-open: {from: leader, to: follower[0]}` makes the leader's kernel drop its connections to the follower
 * without a reset. The follower's ends stay open until it sends data or times out.
 */
export const halfOpen: Action = {
  name: 'half-open',
  schema: {
    type: 'object',
    description: '{from: leader, to: follower[0]} or {host: leader}',
    properties: wayProperties,
    additionalProperties: false,
  },
  roles: (value) => wayRoles(value as Way),
  check: (value) => wayProblem(value as Way),
  perform(value, stage) {
    const { hosts, paths } = waysOf(value as Way, stage);
    for (const path of paths) path.forgetConnections();
    return hosts;
  },
};
