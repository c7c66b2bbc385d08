import { element, update } from '../page/element.ts';
import type { DetailsContent } from './details.ts';
import type { LogView } from './log-view.ts';

/** The panel with the details of the selected object. On a narrow screen, it covers the page. */
export class DetailsPanel {
  readonly element: HTMLElement;
  readonly #logs: LogView;
  readonly #name = element('h3');
  readonly #kind = element('span', { className: 'note' });
  readonly #aboveLogs = element('div');
  readonly #belowLogs = element('div');
  readonly #section: HTMLElement;

  constructor(logs: LogView, close: () => void) {
    this.#logs = logs;
    const button = element('button', { type: 'button', onclick: close, 'aria-label': 'close' }, '✕');
    const head = element('div', { className: 'head' }, element('div', {}, this.#name, this.#kind), button);
    this.#section = element('section', {}, head, this.#aboveLogs, logs.element, this.#belowLogs);
    this.element = element('aside', { hidden: true }, this.#section);
  }

  show(content: DetailsContent | undefined): void {
    this.element.hidden = content === undefined;
    const { kind = '', name = '', parts = [], pod, laterParts = [] } = content ?? {};
    if (this.#section.ariaLabel !== `${kind} ${name}`) {
      this.#section.ariaLabel = `${kind} ${name}`;
      this.#section.scrollTop = 0;
      this.#name.textContent = name;
      this.#kind.textContent = kind;
    }
    update(this.#aboveLogs, parts);
    update(this.#belowLogs, laterParts);
    this.#logs.show(pod);
  }
}
