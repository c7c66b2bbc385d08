import {
  durationRangeSchema,
  millisBounds,
  sampleMillis,
  stepRandom,
  validateRange,
} from '../../cluster/input/ranges.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { messageNames } from '../../cluster/raft-messages.ts';
import type { Path } from '../../engine/network/path.ts';
import { pendingEffect } from '../effects.ts';
import type { SimulatedAction } from './action.ts';
import { raftStep } from './footprint.ts';
import {
  selectorProperties,
  selectorRoles,
  selectPaths,
  validateSelector,
  type PathSelector,
} from './path-selector.ts';
import { onLinks } from './fault.ts';

interface Drop extends PathSelector {
  readonly messages?: readonly string[];
  readonly for?: string;
  readonly nth?: number;
  readonly count?: number;
}

const positive = { type: 'integer', minimum: 1 } as const;

/**
 * `drop: {from: server-3, to: server-1, messages: [append], for: 1s}` loses Raft messages as they are sent, while the
 * connections stay open. On each link, it starts at the `nth` matching message, and loses `count` of them.
 */
export const drop: SimulatedAction<Drop> = {
  name: 'drop',
  ...raftStep,
  schema: {
    ...objectSchema({
      ...selectorProperties,
      messages: { type: 'array', items: { enum: Object.values(messageNames) }, minItems: 1 },
      for: durationRangeSchema,
      nth: positive,
      count: positive,
    }),
    description: '{from: leader, to: follower[0], messages: [append], for: 1s}',
  },
  roles: (value) => selectorRoles(value),
  check: (value) => validateSelector(value) ?? validateRange(value.for, millisBounds),
  perform(value, context) {
    const { world, store } = context;
    const { messages, nth = 1, count = Infinity } = value;
    const { hosts, paths } = selectPaths(value, context);
    const types = new Set(
      Object.entries(messageNames).flatMap(([type, name]) =>
        messages?.includes(name) === false ? [] : type,
      ),
    );
    const untilMillis =
      world.now +
      (value.for === undefined ? Infinity : sampleMillis(value.for, stepRandom('drop', value, context)));
    const { effect, occur } = pendingEffect('no such Raft message was sent on these links');
    const seen = new Map<Path, number>();
    store.dropMessages(paths, (type, path) => {
      if (world.now >= untilMillis || !types.has(type)) return false;
      const position = (seen.get(path) ?? 0) + 1;
      seen.set(path, position);
      if (position < nth || position >= nth + count) return false;
      occur();
      return true;
    });
    return { hosts, effect, faults: [onLinks(world, paths)] };
  },
};
