/**
 * A gap is something that a scenario, an application test or a controller test has not tested.
 *
 * Invariants:
 * - The code that finds a gap gives it its ID. Users store IDs, so a rewording must keep the ID.
 * - An ID does not depend on the seed, on line numbers or on directories. It has `*` for a value that does.
 */

import { assert } from '../../src/base/assert.ts';

interface GapTraits {
  /** Set if a part of a scenario had no effect. A sweep needs only one seed in which it has. */
  readonly isIdle?: true;
  /** Set for a gap that `--fail-on-gaps major` allows. */
  readonly isMinor?: true;
}

export interface Gap extends GapTraits {
  /** The entry of `expect.accept`, of `--accept` or of a baseline that accepts the gap. */
  readonly id: string;
  /** What was not tested, without the location, the cause and the remedy. */
  readonly subject: string;
  /** The whole message. */
  readonly text: string;
  /** How to close the gap, if that is known. */
  readonly remedy?: string;
  /** Set if the test has measured nothing. No entry, setting or flag accepts such a gap. */
  readonly isEssential?: true;
}

export interface GapParts extends GapTraits {
  readonly subject: string;
  /** The default is the subject. */
  readonly id?: string;
  readonly location?: string;
  /** Continues "because". Like an error message, it can end with a semicolon and the remedy. */
  readonly cause?: string;
  readonly remedy?: string | undefined;
}

/** Returns a gap with the text `LOCATION: SUBJECT, because CAUSE; REMEDY`. */
export function createGap({ subject, id = subject, location, cause, remedy, ...traits }: GapParts): Gap {
  assert(id !== '' && !id.includes('\n'), 'the ID of a gap is one line');
  const head = [location && `${location}: `, subject, cause && `, because ${cause}`].join('');
  const text = remedy === undefined ? head : `${head}; ${remedy}`;
  return { id, subject, text, ...remedyField(remedy === undefined ? cause : `; ${remedy}`), ...traits };
}

/** Follows the text of an essential gap. */
export const essentialNote = '(this gap cannot be accepted)';

export function essential<T extends Gap>(gap: T): T {
  assert(gap.isMinor === undefined, 'an essential gap is not minor');
  return { ...gap, text: `${gap.text} ${essentialNote}`, isEssential: true };
}

/** An entry accepts the gap whose whole ID it is. */
export function isGapAccepted({ id, isEssential }: Gap, entries: readonly string[]): boolean {
  return isEssential !== true && entries.includes(id);
}

export function hasEssential(gaps: readonly Gap[]): boolean {
  return gaps.some(({ isEssential }) => isEssential === true);
}

/** Returns the remedy of a reason of the form `CAUSE; REMEDY`. */
export function remedyField(reason = ''): Pick<Gap, 'remedy'> {
  const index = reason.indexOf('; ');
  return index < 0 ? {} : { remedy: reason.slice(index + 2) };
}

/** Collects gaps in the order in which they are found. Two with one ID are both kept if their texts differ. */
export class GapSet implements Iterable<Gap> {
  readonly #byText = new Map<string, Gap>();

  add(found: Gap | GapParts): Gap {
    const gap = 'text' in found ? found : createGap(found);
    this.#byText.set(gap.text, gap);
    return gap;
  }

  delete({ text }: Gap): void {
    this.#byText.delete(text);
  }

  [Symbol.iterator](): Iterator<Gap> {
    return this.#byText.values();
  }
}
