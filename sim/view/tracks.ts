import { element, type Child } from '../../src/page/element.ts';
import type { Recording } from '../scenario/recording/recording.ts';
import { secondsText } from '../engine/core/seconds-text.ts';

/** A section of labelled rows, each with a track that spans the whole run. A click on a track moves the cursor. */
export class Tracks {
  readonly section: HTMLElement;
  readonly #rows = element('div', { className: 'tracks' });
  readonly #recording: Recording;
  readonly #moveTo: (at: number) => void;

  constructor(id: string, title: string, recording: Recording, moveTo: (at: number) => void) {
    this.#recording = recording;
    this.#moveTo = moveTo;
    const axis = [0, 0.25, 0.5, 0.75, 1].map((share) =>
      element('span', {}, secondsText(share * recording.endMillis, 3)),
    );
    this.section = element(
      'section',
      { id },
      element('h2', {}, title),
      element(
        'div',
        { className: 'track-row axis note' },
        element('span'),
        element('div', {}, ...axis),
        element('span'),
      ),
      this.#rows,
    );
  }

  /** Appends a row. `detail` is shown after the track. */
  add(label: string, parts: readonly Child[], detail: HTMLElement, className: string): void {
    const { violations, endMillis } = this.#recording;
    const marks = violations.map(({ atMillis }) =>
      this.segment(atMillis, atMillis, 'violation-mark', 'violation'),
    );
    const track = element('div', { className: 'track' }, ...parts, ...marks);
    track.addEventListener('click', ({ clientX }) => {
      const { left, width } = track.getBoundingClientRect();
      this.#moveTo(((clientX - left) / width) * endMillis);
    });
    const row = element(
      'div',
      { className: `track-row ${className}`, 'data-name': label },
      element('span', { title: label }, label),
      track,
      detail,
    );
    this.#rows.append(row);
  }

  /** Returns an element that covers a period of a track. `style` is added to its position. */
  segment(from: number, to: number, className: string, title: string, style = ''): HTMLElement {
    const position = `left:${this.#percentOf(from)};width:${this.#percentOf(to - from)};`;
    return element('i', { className, title, style: position + style });
  }

  showCursor(at: number): void {
    this.#rows.style.setProperty('--cursor', this.#percentOf(at));
  }

  #percentOf(millis: number): string {
    return `${((100 * millis) / this.#recording.endMillis).toFixed(3)}%`;
  }
}
