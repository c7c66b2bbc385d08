import type { SimulatedAction } from './action.ts';
import {
  validateSelector,
  selectorProperties,
  selectorRoles,
  selectPaths,
  type PathSelector,
} from './path-selector.ts';
import { connectionEffect } from './link-effects.ts';
import { linkFault } from './footprint.ts';

/**
 * `half-open: {from: leader, to: follower[0]}` makes the leader's kernel drop its connections to the follower
 * without a reset. The follower's ends stay open until it sends data or times out.
 */
export const halfOpen: SimulatedAction<PathSelector> = {
  name: 'half-open',
  ...linkFault,
  schema: {
    type: 'object',
    description: '{from: leader, to: follower[0]} or {host: leader}',
    properties: selectorProperties,
    additionalProperties: false,
  },
  roles: (value) => selectorRoles(value),
  check: (value) => validateSelector(value),
  perform(value, context) {
    const { hosts, paths } = selectPaths(value, context);
    const effect = connectionEffect(paths);
    for (const path of paths) path.forgetConnections();
    return { hosts, effect, faults: [] };
  },
};
