import { element } from '../../src/page/element.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import type { RecordedOutput } from '../scenario/recording/recording.ts';
import { lowerBound } from './recording-queries.ts';

/** Shows the events and the containers' logs of a real run. Lines after the cursor are faint, and a click moves it. */
export class OutputPanel {
  readonly section: HTMLElement;
  readonly #outputs: readonly RecordedOutput[];
  readonly #moveTo: (at: number) => void;
  readonly #select: HTMLSelectElement;
  readonly #note = element('p', { className: 'note' });
  readonly #list = element('div', { className: 'output' });
  /** The number of lines up to the cursor. It is -1 until the chosen output has been marked. */
  #past = -1;
  #cursor = 0;

  constructor(outputs: readonly RecordedOutput[], moveTo: (at: number) => void) {
    this.#outputs = outputs;
    this.#moveTo = moveTo;
    this.#select = element(
      'select',
      { 'aria-label': 'events or a log', onchange: () => this.#fill() },
      ...outputs.map(({ title }) => element('option', {}, title)),
    );
    const title = element('h2', {}, 'Events and pod logs');
    this.section = element('section', { id: 'outputs' }, title, this.#select, this.#list, this.#note);
    this.#fill();
  }

  showAt(at: number): void {
    this.#cursor = at;
    const past = lowerBound(this.#outputs[this.#select.selectedIndex]!.lines, at, true);
    if (past === this.#past) return;
    this.#past = past;
    const rows = [...this.#list.children] as HTMLElement[];
    for (const [i, row] of rows.entries()) row.classList.toggle('later', i >= past);
    this.#list.scrollTop = (rows[past - 1]?.offsetTop ?? 0) - this.#list.clientHeight / 2;
  }

  #fill(): void {
    const { lines, omitted, file } = this.#outputs[this.#select.selectedIndex]!;
    const rows = lines.map(({ at, text }) =>
      element('div', { onclick: () => this.#moveTo(at) }, element('span', {}, secondsText(at, 3)), text),
    );
    this.#list.replaceChildren(...rows);
    this.#note.textContent =
      omitted > 0
        ? `${omitted} earlier lines are only in ${file}.`
        : lines.length === 0
          ? 'It has no lines.'
          : '';
    this.#past = -1;
    if (this.#list.isConnected) this.showAt(this.#cursor);
  }
}
