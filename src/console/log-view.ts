import { mapOf, textOf } from '../api/formats/json.ts';
import type { Pod } from '../api/types/pod.ts';
import { decodeUtf8 } from '../base/bytes.ts';
import { readAll } from '../client/server-pool.ts';
import { element, update } from '../page/element.ts';
import { NetworkError } from '../platform/errors.ts';
import type { HttpResponse } from '../platform/http.ts';
import type { Platform } from '../platform/platform.ts';
import { containersOf, defaultContainerOf } from './containers.ts';
import { LogBuffer, logLinesMax } from './log-buffer.ts';

/** Sends a GET request with the user's token, and returns the response unread. Rejects with NetworkError. */
export type OpenStream = (path: string, signal: AbortSignal) => Promise<HttpResponse>;

const tailLines = 500;
const retryMillis = 3000;
/** Within this distance of the end, the view scrolls along with new lines. */
const followPixels = 30;

/** Shows the log of one container. Its elements persist, so that a redraw keeps the scroll position. */
export class LogView {
  readonly element: HTMLElement;
  readonly #platform: Platform;
  readonly #open: OpenStream;
  readonly #changed: () => void;
  readonly #container = element('select', { id: 'log-container', 'aria-label': 'container' });
  readonly #previous = element('input', { id: 'log-previous', type: 'checkbox' });
  readonly #follow = element('input', { id: 'log-follow', type: 'checkbox', checked: true });
  readonly #lines = element('span');
  readonly #partial = element('span');
  readonly #text = element(
    'pre',
    { id: 'log', tabIndex: 0, 'aria-label': 'log' },
    this.#lines,
    this.#partial,
  );
  readonly #note = element('p', { id: 'log-note' });
  #podUid: string | undefined;
  /** The current request. `key` changes whenever the log must be requested again. */
  #stream: { readonly key: string; readonly abort: AbortController } | undefined;
  /** Whether the container is expected to write more, so that the end of the response is an interruption. */
  #isLive = false;
  #buffer = new LogBuffer();
  #shownCount = 0;
  #state: 'loading' | 'following' | 'ended' | { readonly problem: string } = 'loading';

  constructor(platform: Platform, open: OpenStream, changed: () => void) {
    this.#platform = platform;
    this.#open = open;
    this.#changed = changed;
    const controls = element(
      'div',
      { className: 'controls', onchange: changed },
      this.#container,
      element('label', { title: 'the log of the run before the last restart' }, this.#previous, 'Previous'),
      element('label', {}, this.#follow, 'Follow'),
    );
    this.element = element(
      'div',
      { hidden: true },
      element('h2', {}, 'Logs'),
      controls,
      this.#text,
      this.#note,
    );
  }

  /** Shows the log of `pod`. Without a pod that has a node, hides the view and ends its request. */
  show(pod: Pod | undefined): void {
    const isShown = pod !== undefined && (pod.spec.nodeName ?? '') !== '';
    this.element.hidden = !isShown;
    if (!isShown) {
      this.#stream?.abort.abort();
      this.#stream = this.#podUid = undefined;
      return;
    }
    const { uid, namespace = '', name } = pod.metadata;
    const containers = containersOf(pod);
    const names = containers.map(({ spec }) => spec.name);
    const chosen = uid === this.#podUid ? this.#container.value : defaultContainerOf(pod);
    update(
      this.#container,
      names.map((value) => element('option', { value }, value)),
    );
    this.#container.value = chosen;
    const status = containers.find(({ spec }) => spec.name === chosen)?.status;
    this.#previous.disabled = status?.lastState?.terminated === undefined;
    if (uid !== this.#podUid || this.#previous.disabled) this.#previous.checked = false;
    this.#podUid = uid;
    const previous = this.#previous.checked;
    this.#follow.disabled = previous;
    const follow = this.#follow.checked && !previous;
    const query = `container=${encodeURIComponent(chosen)}&tailLines=${tailLines}&previous=${previous}&follow=${follow}`;
    const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}/log?${query}`;
    const isRunning = status?.state?.running !== undefined;
    // A followed log moves on to the container's next run.
    const key = JSON.stringify([uid, path, follow && [status?.containerID, status?.restartCount]]);
    if (key !== this.#stream?.key) {
      this.#stream?.abort.abort();
      this.#stream = { key, abort: new AbortController() };
      this.#clear();
      void this.#run(path, follow, this.#stream.abort.signal);
    }
    this.#isLive = follow && isRunning;
    this.#render();
  }

  async #run(path: string, follow: boolean, signal: AbortSignal): Promise<void> {
    for (;;) {
      const state = await this.#read(path, follow, signal);
      if (signal.aborted) return;
      this.#state = state;
      this.#changed();
      if (!(await this.#platform.clock.sleep(retryMillis, signal))) return;
      if (state === 'ended' && !this.#isLive) return;
    }
  }

  async #read(path: string, follow: boolean, signal: AbortSignal): Promise<'ended' | { problem: string }> {
    try {
      const response = await this.#open(path, signal);
      if (response.status >= 300) return { problem: messageOf(decodeUtf8(await readAll(response))) };
      if (signal.aborted) return 'ended';
      this.#clear();
      if (follow) this.#state = 'following';
      this.#changed();
      const buffer = this.#buffer;
      for await (const chunk of response.body instanceof Uint8Array ? [response.body] : response.body) {
        buffer.push(chunk);
        this.#changed();
      }
      return 'ended';
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return { problem: error.message };
    }
  }

  #clear(): void {
    this.#buffer = new LogBuffer();
    this.#shownCount = 0;
    this.#state = 'loading';
    this.#lines.replaceChildren();
  }

  /** Appends only the new lines, so that a selection of text survives. */
  #render(): void {
    const { lines, count, partial } = this.#buffer;
    const text = this.#text;
    const isAtEnd = text.scrollHeight - text.scrollTop - text.clientHeight < followPixels;
    const added = lines.slice(Math.max(0, lines.length - (count - this.#shownCount)));
    this.#lines.append(...added.map((line) => `${line}\n`));
    for (let extra = this.#lines.childNodes.length - logLinesMax; extra > 0; extra--)
      this.#lines.firstChild!.remove();
    this.#shownCount = count;
    if (this.#partial.textContent !== partial) this.#partial.textContent = partial;
    const state = this.#state;
    const isEmpty = count === 0 && partial === '';
    text.hidden = isEmpty;
    if (isAtEnd) text.scrollTop = text.scrollHeight;
    const amount = count >= tailLines ? `The last ${lines.length} lines.` : isEmpty ? 'No output.' : '';
    this.#note.className = typeof state === 'string' ? 'note' : 'warning';
    this.#note.textContent =
      typeof state !== 'string'
        ? `Failed to read the log: ${state.problem}`
        : state === 'loading'
          ? 'Loading …'
          : `${amount} ${state === 'following' ? 'Following new output.' : ''}`.trim();
  }
}

/** Returns the message of a Status, or the text of any other error response. */
function messageOf(body: string): string {
  try {
    return textOf(mapOf(JSON.parse(body))['message']) || body;
  } catch {
    return body;
  }
}
