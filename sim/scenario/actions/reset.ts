import { supportedEverywhere, type PortableAction } from './action.ts';
import {
  validateSelector,
  selectorProperties,
  selectorRoles,
  selectPaths,
  type PathSelector,
} from './path-selector.ts';
import { connectionEffect, noConnectionText } from './link-effects.ts';
import { linkFault } from './footprint.ts';

/**
 * `reset: {host: leader}` resets both ends of every connection on the selected paths. New connections still
 * succeed.
 */
export const reset: PortableAction<PathSelector> = {
  name: 'reset',
  ...linkFault,
  schema: {
    type: 'object',
    description: '{host: leader} or {between: [leader, follower[0]]}',
    properties: selectorProperties,
    additionalProperties: false,
  },
  roles: (value) => selectorRoles(value),
  check: (value) => validateSelector(value),
  real: { ...supportedEverywhere, needs: () => ['resets'] },
  perform(value, context) {
    const { hosts, paths } = selectPaths(value, context);
    if (context.real !== undefined)
      return context.real
        .resetConnections(paths)
        .then((count) => ({ hosts, effect: count > 0 || noConnectionText, faults: [] }));
    const effect = connectionEffect(paths);
    for (const path of paths) path.resetConnections();
    return { hosts, effect, faults: [] };
  },
};
