/**
 * The viewer for a recorded run: one self-contained page with a time slider, a lane for each member, packets,
 * logs, clients, objects and Service availability. It includes the simulator in a Web Worker, to run other seeds, reseeded
 * continuations, or the same seed without some faults.
 *
 * It uses only sim/ and the browser, never Node. It displays a Recording and runs recordSimulation.
 */

import type { PageData, Recording } from '../scenario/recording/recording.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import { colorsOf } from './colors.ts';
import { element } from '../../src/page/element.ts';
import type { Span } from './lanes.ts';
import { firstDifference, leaderTextAt, lowerBound, firstOutageMillis } from './recording-queries.ts';
import { pairPanel, showsRemedy } from './pair-panel.ts';
import { Overview } from './overview.ts';
import { legend, withoutLocations } from './panels.ts';
import type { RunResponse, RunRequest } from './worker.ts';
import { shownVerdict } from '../scenario/shown-verdict.ts';
import { RunView } from './run-view.ts';
import { StepsPanel } from './steps-panel.ts';

const speeds = [0.1, 0.5, 1, 2, 10, 100, 1000];
const zoomFactor = 1.6;
const shortestSpanMillis = 2;
/** The page keeps the first run and the latest others, because each recording can take many megabytes. */
const runsMax = 6;

const placeholdersNotice =
  "A run that you start here can differ from the terminal's, because this page has placeholders instead of " +
  'values that may be credentials. `drydock sim view --include-secrets` keeps them.';

/** A run, with the button that shows it. */
interface Run {
  readonly view: RunView;
  readonly tab: HTMLElement;
  readonly without: readonly number[];
}

class Page {
  readonly #data: PageData;
  readonly #runs: Run[] = [];
  #shown: Run;
  #cursor = 0;
  #span: Span;
  #playing = false;
  #speed = 1;
  #dirty = true;
  readonly #overview = new Overview();
  readonly #steps: StepsPanel;
  readonly #main = element('main');
  readonly #tabs = element('div', { className: 'controls', id: 'runs' });
  readonly #verdict = element('span', { id: 'verdict' });
  readonly #about = element('span', { className: 'note' });
  readonly #leader = element('span', { id: 'leader' });
  readonly #clock = element('span', { className: 'clock', id: 'clock' });
  readonly #status = element('span', { role: 'status', className: 'note', id: 'status' });
  readonly #play = element('button', { type: 'button', onclick: () => this.#togglePlaying() });
  #worker: Worker | undefined;
  #forks = 0;

  readonly #pair: HTMLElement | undefined;

  constructor(given: PageData) {
    const data = { ...given, ...(showsRemedy() && given.pair?.remedy) };
    const { recording } = data;
    this.#pair = given.pair && pairPanel(given.recording, given.pair);
    this.#data = data;
    this.#steps = new StepsPanel(data, (at) => this.#moveTo(at, true));
    this.#shown = this.#addRun(recording, `seed ${recording.report.seed}`, []);
    const first = recording.violations[0]?.atMillis ?? firstOutageMillis(recording) ?? recording.steps[0]?.at;
    const { t, from, to } = readHash();
    this.#cursor = t ?? first ?? 0;
    const end = recording.endMillis;
    this.#span =
      from !== undefined && to !== undefined ? { from, to } : around(this.#cursor, Math.min(end, 2000), end);
  }

  get #recording(): Recording {
    return this.#shown.view.recording;
  }

  start(): void {
    this.#build();
    this.#show(this.#shown);
    this.#listen();
    requestAnimationFrame((now) => this.#frame(now, now));
  }

  #build(): void {
    const { report, outputs } = this.#recording;
    const seed = element('input', { type: 'number', id: 'seed', value: String(report.seed), min: '0' });
    const speed = element(
      'select',
      { 'aria-label': 'speed', onchange: () => (this.#speed = Number(speed.value)) },
      ...speeds.map((one) => element('option', { value: String(one), selected: one === 1 }, `${one} ×`)),
    );
    const button = (id: string, text: string, onclick: () => void, title: string): HTMLElement =>
      element('button', { type: 'button', id, onclick, title }, text);
    document.body.classList.toggle('real', outputs !== undefined);
    document.body.append(
      element(
        'header',
        {},
        element(
          'div',
          { className: 'row' },
          element('h1', {}, report.scenario),
          this.#verdict,
          this.#about,
          this.#leader,
        ),
        element(
          'div',
          { className: 'controls' },
          button('back', '◀', () => this.#step(-1), 'previous event (←)'),
          this.#play,
          button('forward', '▶', () => this.#step(1), 'next event (→)'),
          speed,
          this.#clock,
          button('in', '+', () => this.#zoom(1 / zoomFactor), 'zoom in (+)'),
          button('out', '−', () => this.#zoom(zoomFactor), 'zoom out (−)'),
          element('label', { htmlFor: 'seed' }, 'seed'),
          seed,
          button(
            'run',
            'run',
            () => this.#runSeed(seed.value),
            'run this scenario with this seed, for comparison',
          ),
          button('fork', 'fork here', () => this.#fork(), 'replay up to here, then continue with a new seed'),
          button(
            'without',
            'run without unticked steps',
            () => this.#run(report.seed),
            'the same seed without these faults',
          ),
        ),
        this.#data.hasPlaceholders === true ? element('p', { id: 'placeholders' }, placeholdersNotice) : '',
        this.#overview.canvas,
        legend({
          healthy: 'the store has a leader',
          failed: 'outage or violation',
          fault: 'step (above: fault, below: its end)',
          shown: 'range of the lanes',
        }),
        this.#tabs,
      ),
      this.#main,
    );
    if (report.controllers === undefined) return;
    for (const id of ['seed', 'run', 'fork', 'without'])
      document.getElementById(id)?.setAttribute('disabled', '');
    this.#status.textContent =
      "This page cannot run the scenario again, because it does not contain the controllers' programs. " +
      'Use `drydock sim view` with another seed, or `drydock sim replay`.';
  }

  #listen(): void {
    const { canvas } = this.#overview;
    const jump = (event: PointerEvent): void => {
      if (event.buttons !== 1) return;
      this.#moveTo(this.#overview.timeAt(event.clientX, this.#recording.endMillis), true);
    };
    canvas.addEventListener('pointerdown', jump);
    canvas.addEventListener('pointermove', jump);
    addEventListener('keydown', (event) => {
      // The browser and the focused control keep their own keys.
      const { target } = event;
      if (event.ctrlKey || event.metaKey || event.altKey) return;
      if (target instanceof HTMLInputElement || target instanceof HTMLSelectElement) return;
      if (event.key === ' ' && target instanceof Element && target.matches('button, summary')) return;
      const act = {
        ' ': () => this.#togglePlaying(),
        ArrowLeft: () => this.#step(-1),
        ArrowRight: () => this.#step(1),
        '+': () => this.#zoom(1 / zoomFactor),
        '-': () => this.#zoom(zoomFactor),
      }[event.key];
      if (act === undefined) return;
      event.preventDefault();
      act();
    });
    addEventListener('resize', () => (this.#dirty = true));
  }

  #listenTo({ lanes, hint }: RunView): void {
    let grabbed: { readonly x: number; readonly span: Span } | undefined;
    let moved = false;
    lanes.canvas.addEventListener('pointerdown', (event) => {
      grabbed = { x: event.clientX, span: this.#span };
      moved = false;
    });
    lanes.canvas.addEventListener('pointermove', (event) => {
      hint.textContent = lanes.textAt(event.clientX, event.clientY) ?? ' ';
      if (grabbed === undefined || event.buttons !== 1) return;
      const { from, to } = grabbed.span;
      const by = ((grabbed.x - event.clientX) / lanes.canvas.clientWidth) * (to - from);
      if (Math.abs(grabbed.x - event.clientX) > 3) moved = true;
      this.#setSpan({ from: from + by, to: to + by });
    });
    lanes.canvas.addEventListener('pointerup', (event) => {
      if (!moved) this.#moveTo(lanes.timeAt(event.clientX, this.#span), false);
      grabbed = undefined;
    });
    lanes.canvas.addEventListener('wheel', (event) => {
      if (!event.ctrlKey && !event.shiftKey) return;
      event.preventDefault();
      this.#zoom(event.deltaY > 0 ? zoomFactor : 1 / zoomFactor);
    });
  }

  #addRun(recording: Recording, what: string, without: readonly number[]): Run {
    const view = new RunView(
      recording,
      (at) => this.#moveTo(at, true),
      () => (this.#dirty = true),
    );
    const text = `${shownVerdict(recording.report)}: ${what}`;
    const tab = element('button', { type: 'button', title: text, onclick: () => this.#show(run) }, text);
    const run = { view, tab, without };
    this.#listenTo(view);
    if (this.#runs.push(run) > runsMax) this.#runs.splice(1, 1);
    const tabs = this.#runs.length > 1 ? this.#runs.map((one) => one.tab) : [];
    this.#tabs.replaceChildren(...tabs, this.#status);
    return run;
  }

  /** Replaces the panels with those of a run, and keeps the cursor. */
  #show(run: Run): void {
    this.#shown = run;
    const { left, right, recording } = run.view;
    const { report, endMillis, outputs } = recording;
    for (const one of this.#runs) one.tab.setAttribute('aria-pressed', String(one === run));
    const pair = run === this.#runs[0] ? this.#data.pair : undefined;
    const verdict = pair?.outcome ?? shownVerdict(report);
    const side = this.#data.pair === undefined ? '' : `${showsRemedy() ? 'with' : 'without'} the remedy, `;
    this.#verdict.className = `verdict ${verdict}`;
    this.#verdict.textContent = verdict.replace('-', ' ');
    this.#about.textContent = `${side}seed ${report.seed}, ${secondsText(endMillis, 3)}, ${outputs ? 'on a real cluster' : `trace ${report.traceHash}`}`;
    this.#steps.showRun(recording, run.without);
    const help = element(
      'p',
      { className: 'note' },
      ...['space', '←', '→', '+', '−'].flatMap((key) => [element('kbd', {}, key), ' ']),
      'play, step through events, zoom; drag the lanes to pan, or the bar above to jump.',
      ...recording.left.map((text) => ` ${text}.`),
    );
    this.#main.dataset['trace'] = report.traceHash;
    this.#main.replaceChildren(
      element('div', {}, (pair && this.#pair) ?? '', ...left, help),
      element('div', {}, this.#steps.section, ...right),
    );
    this.#moveTo(this.#cursor, false);
    this.#setSpan(this.#span);
  }

  #frame(now: number, before: number): void {
    if (this.#playing) {
      this.#moveTo(this.#cursor + (now - before) * this.#speed, false);
      if (this.#cursor >= this.#recording.endMillis) this.#playing = false;
    }
    if (this.#dirty) this.#draw();
    requestAnimationFrame((next) => this.#frame(next, now));
  }

  #draw(): void {
    this.#dirty = false;
    const colors = colorsOf(document.documentElement);
    const at = this.#cursor;
    this.#clock.textContent = secondsText(at, 3);
    this.#play.textContent = this.#playing ? '❚❚ pause' : '▶ play';
    this.#overview.draw(this.#recording, { span: this.#span, cursor: at }, colors);
    this.#leader.textContent = leaderTextAt(this.#recording, at);
    this.#shown.view.draw(this.#span, at, colors);
    this.#steps.showAt(at);
    const { report } = this.#data.recording;
    const hash = `scenario=${report.scenario}&seed=${report.seed}&t=${at.toFixed(3)}&from=${this.#span.from.toFixed(3)}&to=${this.#span.to.toFixed(3)}`;
    history.replaceState(null, '', `#${hash}${showsRemedy() ? '&run=remedy' : ''}`);
  }

  #togglePlaying(): void {
    this.#playing = !this.#playing;
    this.#dirty = true;
  }

  #step(direction: 1 | -1): void {
    this.#playing = false;
    const { eventTimes } = this.#shown.view;
    const next =
      direction === 1 ? lowerBound(eventTimes, this.#cursor, true) : lowerBound(eventTimes, this.#cursor) - 1;
    const event = eventTimes[next];
    if (event !== undefined) this.#moveTo(event.at, false);
  }

  /** Moves the cursor. The lanes are centred on it if `center` is set or if it leaves them. */
  #moveTo(at: number, center: boolean): void {
    const end = this.#recording.endMillis;
    this.#cursor = Math.min(end, Math.max(0, at));
    const { from, to } = this.#span;
    if (center || this.#cursor < from || this.#cursor > to) this.#span = around(this.#cursor, to - from, end);
    this.#dirty = true;
  }

  #zoom(factor: number): void {
    const { from, to } = this.#span;
    this.#setSpan(
      around(this.#cursor, Math.max(shortestSpanMillis, (to - from) * factor), this.#recording.endMillis),
    );
  }

  #setSpan({ from, to }: Span): void {
    const end = this.#recording.endMillis;
    const length = Math.min(end, to - from);
    const begin = Math.min(Math.max(0, from), end - length);
    this.#span = { from: begin, to: begin + length };
    this.#dirty = true;
  }

  #runSeed(text: string): void {
    if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) this.#run(Number(text));
    else this.#status.textContent = `invalid seed "${text}": expected a whole number of 0 or more`;
  }

  #run(seed: number): void {
    const without = [...this.#steps.removed];
    const names = without.map((step) => `${step + 1} ${this.#data.steps[step]}`).join(', ');
    const steps = `step${without.length > 1 ? 's' : ''}`;
    this.#startRun(
      { seed, without },
      `seed ${seed}${without.length > 0 ? ` without ${steps} ${names}` : ''}`,
    );
  }

  /** Continues the run that is shown, so it omits the same steps. */
  #fork(): void {
    const { seed } = this.#recording.report;
    const fork = { atMillis: this.#cursor, seed: ++this.#forks };
    const what = `seed ${seed}, reseeded with ${fork.seed} at ${secondsText(fork.atMillis, 3)}`;
    this.#startRun({ seed, without: this.#shown.without, fork }, what);
  }

  #startRun(request: Pick<RunRequest, 'seed' | 'without' | 'fork'>, what: string): void {
    this.#worker?.terminate();
    const url = URL.createObjectURL(new Blob([this.#data.worker], { type: 'text/javascript' }));
    const worker = new Worker(url);
    URL.revokeObjectURL(url);
    this.#worker = worker;
    this.#status.textContent = `running ${what} …`;
    const failed = (error: string): void => {
      this.#status.textContent = `failed to run ${what}: ${withoutLocations(error)}`;
    };
    worker.onmessage = ({ data }: MessageEvent<RunResponse>) => {
      worker.terminate();
      if ('error' in data) failed(data.error);
      else this.#showNew(data.recording, what, request.without);
    };
    worker.onerror = ({ message }) => failed(message);
    const { files, policy, extensions } = this.#data;
    const { scenario, steps } = this.#data.recording;
    worker.postMessage({
      id: 1,
      scenario,
      steps,
      files,
      policy,
      extensions,
      ...request,
    } satisfies RunRequest);
  }

  #showNew(recording: Recording, what: string, without: readonly number[]): void {
    const divergence = firstDifference(this.#data.recording, recording);
    const { untested = [] } = recording.report;
    const reasons = [...recording.violations.map(({ checker }) => `It violates ${checker}`), ...untested];
    this.#show(this.#addRun(recording, what, without));
    this.#status.textContent = [
      divergence === undefined
        ? 'It has the same history, to the last packet.'
        : `The two histories part at ${secondsText(divergence, 3)}.`,
      ...reasons.slice(0, 1).map((text) => `${withoutLocations(text)}.`),
    ].join(' ');
    if (divergence !== undefined) this.#moveTo(divergence, true);
  }
}

function around(at: number, length: number, end: number): Span {
  const kept = Math.min(length, end);
  const from = Math.min(Math.max(0, at - kept / 2), end - kept);
  return { from, to: from + kept };
}

function readHash(): Readonly<Partial<Record<'t' | 'from' | 'to', number>>> {
  const fields = new URLSearchParams(location.hash.slice(1));
  const read = (name: string): number | undefined =>
    fields.has(name) ? Number(fields.get(name)) : undefined;
  const [t, from, to] = [read('t'), read('from'), read('to')];
  return {
    ...(t === undefined ? {} : { t }),
    ...(from === undefined ? {} : { from }),
    ...(to === undefined ? {} : { to }),
  };
}

const data = JSON.parse(document.querySelector('#data')!.textContent) as PageData;
const page = new Page(data);
page.start();
