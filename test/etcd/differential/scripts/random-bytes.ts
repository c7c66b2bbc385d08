import { isThorough } from '../../../thorough.ts';
import { Choices } from '../random.ts';
import { methods } from '../schema.ts';
import type { Step } from '../step.ts';

/** Methods whose response to an empty request varies, or that affect how later requests are served. */
const excluded =
  /LeaseGrant|LeaseLeases|Member(Add|Remove|Update|Promote)|MoveLeader|Defragment|AuthEnable|Lock|Campaign/;
const unary = [...methods]
  .filter(([name, { streaming }]) => !streaming && !excluded.test(name))
  .map(([name]) => name);
const length = isThorough ? 1500 : 500;
const choices = new Choices(20_26);

/**
 * Random bytes as requests. Nearly all are invalid. Small values are favoured, because they form tags and
 * lengths.
 */
export const randomBytes: readonly Step[] = Array.from({ length }, (): Step => {
  const bytes = Array.from({ length: choices.below(14) }, () =>
    choices.below(choices.chance(0.6) ? 30 : 256),
  );
  return { call: choices.one(unary), raw: String.fromCharCode(...bytes) };
});
