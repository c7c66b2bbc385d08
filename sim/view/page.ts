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
import { Lanes, type Span } from './lanes.ts';
import { firstDifference, lowerBound, eventTimesOf, firstOutageMillis } from './recording-queries.ts';
import { availabilityChart } from './availability-chart.ts';
import { resourceChart } from './resource-chart.ts';
import { ObjectTimeline } from './object-timeline.ts';
import type { Tracks } from './tracks.ts';
import { pairPanel, showsRemedy } from './pair-panel.ts';
import { OutputPanel } from './output-panel.ts';
import { Overview } from './overview.ts';
import {
  cachesPanel,
  chainPanel,
  logsPanel,
  membersPanel,
  podsPanel,
  stepsPanel,
  violationsPanel,
} from './panels.ts';
import type { RunResponse, RunRequest } from './worker.ts';
import { shownVerdict } from '../scenario/shown-verdict.ts';
import { HealthTracks } from './health-tracks.ts';

const speeds = [0.1, 0.5, 1, 2, 10, 100, 1000];
const zoomFactor = 1.6;
const shortestSpanMillis = 2;

class Page {
  readonly #data: PageData;
  #recording: Recording;
  #other: Recording | undefined;
  readonly #eventTimes: readonly { readonly at: number }[];
  #cursor = 0;
  #span: Span;
  #playing = false;
  #speed = 1;
  #removed = new Set<number>();
  #dirty = true;
  readonly #overview = new Overview();
  readonly #lanes = new Lanes('the activity of each member and the packets between them');
  readonly #otherLanes = new Lanes('the comparison run');
  readonly #otherTitle = element('h2');
  readonly #otherSection = element('section', { hidden: true }, this.#otherTitle, this.#otherLanes.canvas);
  readonly #availability: Tracks;
  readonly #resources: Tracks;
  readonly #health: HealthTracks;
  readonly #objects: ObjectTimeline;
  readonly #outputs: OutputPanel | undefined;
  readonly #violations: HTMLElement;
  readonly #steps = element('div');
  readonly #pods = element('div');
  readonly #store = element('div');
  readonly #caches = element('div');
  readonly #clock = element('span', { className: 'clock', id: 'clock' });
  readonly #status = element('p', { role: 'status', className: 'note', id: 'status' });
  readonly #hint = element('p', { className: 'note', id: 'hint' });
  readonly #play = element('button', { type: 'button', onclick: () => this.#togglePlaying() });
  #worker: Worker | undefined;
  #runs = 0;

  readonly #pair: HTMLElement | undefined;

  constructor(given: PageData) {
    const data = { ...given, ...(showsRemedy() && given.pair?.remedy) };
    this.#pair = given.pair && pairPanel(given.recording, given.pair);
    this.#data = data;
    this.#recording = data.recording;
    this.#eventTimes = eventTimesOf(data.recording).map((at) => ({ at }));
    const moveTo = (at: number): void => this.#moveTo(at, true);
    this.#availability = availabilityChart(data.recording, moveTo);
    this.#resources = resourceChart(data.recording, moveTo);
    this.#health = new HealthTracks(data.recording, moveTo);
    this.#objects = new ObjectTimeline(data.recording, moveTo);
    this.#outputs = data.recording.outputs && new OutputPanel(data.recording.outputs, moveTo);
    this.#violations = violationsPanel(data.recording, moveTo);
    const first = data.recording.violations[0]?.atMillis ?? firstOutageMillis(data.recording);
    const { t, from, to } = readHash();
    this.#cursor = t ?? first ?? 0;
    const end = data.recording.endMillis;
    this.#span =
      from !== undefined && to !== undefined ? { from, to } : around(this.#cursor, Math.min(end, 2000), end);
  }

  start(): void {
    this.#build();
    this.#listen();
    requestAnimationFrame((now) => this.#frame(now, now));
  }

  #build(): void {
    const { report, endMillis } = this.#recording;
    const seed = element('input', { type: 'number', id: 'seed', value: String(report.seed), min: '0' });
    const speed = element(
      'select',
      { 'aria-label': 'speed', onchange: () => (this.#speed = Number(speed.value)) },
      ...speeds.map((one) => element('option', { value: String(one), selected: one === 1 }, `${one} ×`)),
    );
    const button = (id: string, text: string, onclick: () => void, title: string): HTMLElement =>
      element('button', { type: 'button', id, onclick, title }, text);
    const fold = (id: string, title: string, open: boolean, content: HTMLElement): HTMLElement =>
      element(
        'details',
        { id, open, ontoggle: () => (this.#dirty = true) },
        element('summary', {}, title),
        content,
      );
    const { pair } = this.#data;
    const verdict = pair?.outcome ?? shownVerdict(report);
    const run = pair === undefined ? '' : `${showsRemedy() ? 'with' : 'without'} the remedy, `;
    const isReal = this.#outputs !== undefined;
    document.body.classList.toggle('real', isReal);
    // Without pods, the store is the subject of the scenario.
    const isAboutStore = this.#recording.pods.length === 0;
    document.body.append(
      element(
        'header',
        {},
        element(
          'div',
          { className: 'row' },
          element('h1', {}, report.scenario),
          element('span', { className: `verdict ${verdict}`, id: 'verdict' }, verdict.replace('-', ' ')),
          element(
            'span',
            { className: 'note' },
            `${run}seed ${report.seed}, ${secondsText(endMillis, 3)}, ${isReal ? 'on a real cluster' : `trace ${report.traceHash}`}`,
          ),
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
            () => this.#run(Number(seed.value)),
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
        this.#overview.canvas,
      ),
      element(
        'main',
        {},
        element(
          'div',
          {},
          this.#pair ?? '',
          chainPanel(this.#recording, (at) => this.#moveTo(at, true)) ?? '',
          this.#availability.section,
          this.#resources.section,
          this.#health.section,
          this.#objects.section,
          this.#outputs?.section ?? '',
          fold(
            'packets',
            isReal ? 'Members and clients' : 'Members, packets and clients',
            isAboutStore,
            element('section', {}, this.#lanes.canvas, this.#hint),
          ),
          this.#otherSection,
          this.#status,
          element(
            'p',
            { className: 'note' },
            ...['space', '←', '→', '+', '−'].flatMap((key) => [element('kbd', {}, key), ' ']),
            'play, step through events, zoom; drag the lanes to pan, or the bar above to jump.',
            ...this.#recording.left.map((text) => ` ${text}.`),
          ),
        ),
        element(
          'div',
          {},
          this.#steps,
          this.#violations,
          this.#pods,
          isReal ? '' : fold('store', 'Store members and logs', isAboutStore, this.#store),
          ...(this.#recording.caches.length === 0
            ? []
            : [fold('caches', 'Informer caches', false, this.#caches)]),
        ),
      ),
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
    for (const lanes of [this.#lanes, this.#otherLanes]) {
      let grabbed: { readonly x: number; readonly span: Span } | undefined;
      let moved = false;
      lanes.canvas.addEventListener('pointerdown', (event) => {
        grabbed = { x: event.clientX, span: this.#span };
        moved = false;
      });
      lanes.canvas.addEventListener('pointermove', (event) => {
        this.#hint.textContent = lanes.textAt(event.clientX, event.clientY) ?? ' ';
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
    addEventListener('keydown', (event) => {
      if (event.target instanceof HTMLInputElement || event.target instanceof HTMLSelectElement) return;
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
    this.#lanes.draw(this.#recording, this.#span, at, colors);
    if (this.#other !== undefined) this.#otherLanes.draw(this.#other, this.#span, at, colors);
    this.#availability.showCursor(at);
    this.#resources.showCursor(at);
    this.#health.showAt(at);
    this.#objects.showAt(at);
    this.#outputs?.showAt(at);
    this.#pods.replaceChildren(
      podsPanel(this.#recording, at, (pod) => this.#objects.stateAt(`Pod ${pod}`, at)) ?? '',
    );
    this.#store.replaceChildren(membersPanel(this.#recording, at, colors), logsPanel(this.#recording, at));
    this.#caches.replaceChildren(cachesPanel(this.#recording, at) ?? '');
    const scrolled = this.#steps.querySelector('ol')?.scrollTop ?? 0;
    this.#steps.replaceChildren(
      stepsPanel(this.#data.steps, this.#recording, at, this.#removed, (step) => this.#toggle(step)),
    );
    this.#steps.querySelector('ol')?.scrollTo({ top: scrolled });
    const { report } = this.#recording;
    const hash = `scenario=${report.scenario}&seed=${report.seed}&t=${at.toFixed(3)}&from=${this.#span.from.toFixed(3)}&to=${this.#span.to.toFixed(3)}`;
    history.replaceState(null, '', `#${hash}${showsRemedy() ? '&run=remedy' : ''}`);
  }

  #togglePlaying(): void {
    this.#playing = !this.#playing;
    this.#dirty = true;
  }

  #toggle(step: number): void {
    if (!this.#removed.delete(step)) this.#removed.add(step);
  }

  #step(direction: 1 | -1): void {
    this.#playing = false;
    const next =
      direction === 1
        ? lowerBound(this.#eventTimes, this.#cursor, true)
        : lowerBound(this.#eventTimes, this.#cursor) - 1;
    const event = this.#eventTimes[next];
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

  #run(seed: number): void {
    const without = [...this.#removed];
    const what =
      without.length === 0 ? `seed ${seed}` : `seed ${seed} without ${without.length} of the steps`;
    this.#startRun({ seed, without }, what);
  }

  #fork(): void {
    const { seed } = this.#recording.report;
    const forkSeed = ++this.#runs;
    const atMillis = this.#cursor;
    this.#startRun(
      { seed, without: [...this.#removed], fork: { atMillis, seed: forkSeed } },
      `reseeded run ${forkSeed} from ${secondsText(atMillis, 3)}`,
    );
  }

  #startRun(request: Pick<RunRequest, 'seed' | 'without' | 'fork'>, what: string): void {
    this.#worker?.terminate();
    const url = URL.createObjectURL(new Blob([this.#data.worker], { type: 'text/javascript' }));
    const worker = new Worker(url);
    URL.revokeObjectURL(url);
    this.#worker = worker;
    this.#status.textContent = `running ${what} …`;
    const failed = (error: string): void => {
      this.#status.textContent = `failed to run ${what}: ${error}`;
    };
    worker.onmessage = ({ data }: MessageEvent<RunResponse>) => {
      worker.terminate();
      if ('error' in data) failed(data.error);
      else this.#showOther(data.recording, what);
    };
    worker.onerror = ({ message }) => failed(message);
    const { files, policy, extensions } = this.#data;
    const { scenario } = this.#recording;
    worker.postMessage({ id: 1, scenario, files, policy, extensions, ...request } satisfies RunRequest);
  }

  #showOther(other: Recording, what: string): void {
    this.#other = other;
    const divergence = firstDifference(this.#recording, other);
    const [verdict, { traceHash }] = [shownVerdict(other.report), other.report];
    this.#otherTitle.textContent = `${what}: ${verdict}`;
    this.#otherSection.dataset['trace'] = traceHash;
    this.#otherSection.hidden = false;
    this.#lanes.canvas.closest('details')!.open = true;
    const found = other.violations.map(({ checker, message }) => `${checker}: ${message}`).join(' ');
    this.#status.textContent =
      divergence === undefined
        ? `${what}: the same history, to the last packet.`
        : `${what}: ${verdict}. The two histories part at ${secondsText(divergence, 3)}. ${found}`;
    if (divergence !== undefined) this.#moveTo(divergence, true);
    this.#dirty = true;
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
