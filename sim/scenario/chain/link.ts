import { formatYaml } from '../../../src/api/yaml/format.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';

/** One entry of a failed run's chain. The order of time suggests a cause, but does not prove it. */
export interface ChainLink {
  /** When it first happened. */
  readonly atMillis: number;
  readonly kind: 'step' | 'behaviour' | 'effect' | 'violation';
  readonly text: string;
  /** How often it happened, if that was more than once. */
  readonly count?: number;
  /** When it ended, or last happened. */
  readonly untilMillis?: number;
}

/** Returns a link's text with its count and its end. */
export function linkText({ text, count, atMillis, untilMillis = atMillis }: ChainLink): string {
  const until = secondsText(untilMillis, 1);
  const notes = [
    ...(count === undefined ? [] : [`${count} times`]),
    ...(until === secondsText(atMillis, 1) ? [] : [`until ${until}`]),
  ];
  return notes.length === 0 ? text : `${text} (${notes.join(', ')})`;
}

/** Returns one line without control characters. It omits the middle, because an error ends with its cause. */
export function shorten(text: string, lengthMax: number): string {
  const line = text.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim();
  return line.length <= lengthMax ? line : `${line.slice(0, lengthMax / 2)} … ${line.slice(-lengthMax / 2)}`;
}

const namesShownMax = 8;

export function namesText(names: readonly string[]): string {
  const more = names.length - namesShownMax;
  return names.slice(0, namesShownMax).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

export function inlineYaml(value: unknown): string {
  return formatYaml(value, { isInline: () => true }).trim();
}

export function inOrder(links: readonly ChainLink[], untilMillis: number): readonly ChainLink[] {
  return links.filter(({ atMillis }) => atMillis <= untilMillis).toSorted((a, b) => a.atMillis - b.atMillis);
}
