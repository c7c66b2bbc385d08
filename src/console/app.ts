import { isApiError } from '../api/meta/status.ts';
import type { ReplicaSet } from '../api/types/apps.ts';
import type { Pod } from '../api/types/pod.ts';
import type { ApiClient } from '../client/api-client.ts';
import { keyOf } from '../client/informer.ts';
import { element, type Child } from '../page/element.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { Cluster } from './cluster.ts';
import { ClusterMap } from './cluster-map.ts';
import { Details, ownsPod, listRevisions } from './details.ts';
import {
  attentionRows,
  eventRows,
  renderSummary,
  isSameRollout,
  renderLegend,
  memberRows,
  rolloutRows,
  type Select,
} from './panels.ts';
import type { Rollout } from './rollout.ts';

/** The redraw interval, which batches up to thousands of changes per second. */
const drawEveryMillis = 150;

type Selected = Parameters<Select>[0];

/** The console after login: an overview of the cluster, and details of the selected object. */
export class App {
  readonly #platform: Platform;
  readonly #cluster: Cluster;
  readonly #details: Details;
  readonly #map: ClusterMap;
  readonly #filter = element('input', {
    id: 'filter',
    type: 'search',
    placeholder: 'Filter pods and nodes',
    'aria-label': 'filter pods and nodes by name or namespace',
    'aria-keyshortcuts': '/',
    oninput: () => this.#changed(),
  });
  readonly #summary = element('div', { className: 'facts', role: 'status' });
  readonly #legend = element('p', { className: 'legend' });
  readonly #attention = element('tbody');
  readonly #rollouts = element('tbody');
  readonly #members = element('tbody');
  readonly #events = element('tbody');
  readonly #aside = element('aside', { hidden: true });
  readonly #main: HTMLElement;
  readonly #forbiddenNotice = element('p', { className: 'problem', role: 'alert' });
  #selected: Selected | undefined;
  #revisions: readonly ReplicaSet[] = [];
  #isDirty = false;

  constructor(platform: Platform, client: ApiClient, user: string, logout: () => void) {
    this.#platform = platform;
    const changed = (): void => this.#changed();
    this.#cluster = new Cluster(platform, client, changed);
    this.#details = new Details(platform, this.#cluster, changed);
    document.body.replaceChildren();
    this.#map = new ClusterMap((choice) => this.#select(choice));
    this.#main = element(
      'main',
      {},
      element(
        'div',
        {},
        section('Nodes and pods', this.#legend, this.#map.canvas, this.#forbiddenNotice),
        element(
          'div',
          { className: 'below' },
          element(
            'div',
            {},
            section('Needs attention', list('pods that need attention', [], this.#attention)),
            section('Events', list('events', [], this.#events)),
          ),
          element(
            'div',
            {},
            section('Rollouts', list('workloads', [], this.#rollouts)),
            section('Store', list('members', ['Member', '', 'Term', 'Revision', 'Lag'], this.#members)),
          ),
        ),
      ),
      this.#aside,
    );
    document.body.prepend(
      element(
        'header',
        {},
        element('h1', {}, 'drydock'),
        this.#summary,
        this.#filter,
        element('button', { type: 'button', id: 'logout', onclick: logout, title: user }, 'Log out'),
      ),
      this.#main,
    );
    document.addEventListener('keydown', (event) => this.#onKeyDown(event));
    addEventListener('resize', changed);
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', changed);
  }

  /** Runs the console until `signal` aborts. */
  run(signal: AbortSignal): Promise<void> {
    this.#draw();
    return this.#cluster.run(signal);
  }

  #changed(): void {
    if (this.#isDirty) return;
    this.#isDirty = true;
    // `requestAnimationFrame` skips drawing while the tab is hidden.
    this.#platform.clock.setTimer(drawEveryMillis, () => requestAnimationFrame(() => this.#draw()));
  }

  #select(selected: Selected | undefined): void {
    this.#selected = selected;
    this.#revisions = [];
    this.#changed();
  }

  #draw(): void {
    this.#isDirty = false;
    const { nodes, pods, members, rollouts, forbidden } = this.#cluster;
    const now = this.#platform.clock.wallMillis();
    const filter = this.#filter.value.trim().toLowerCase();
    const matchesFilter = (pod: Pod): boolean =>
      filter === '' || keyOf(pod).includes(filter) || pod.spec.nodeName?.includes(filter) === true;
    const selected = this.#selected;
    const rollout =
      selected?.kind === 'rollout'
        ? rollouts.find((each) => isSameRollout(each, selected.rollout))
        : undefined;
    const isHighlighted = (pod: Pod): boolean =>
      matchesFilter(pod) && (rollout === undefined || ownsPod(rollout, pod));
    const choose: Select = (choice) => this.#select(choice);
    this.#renderDetails(rollout);
    this.#cluster.mergeNewEvents();
    const matchingPods = filter === '' ? pods : pods.filter(matchesFilter);
    const matchesName = (name = ''): boolean => filter === '' || name.includes(filter);
    this.#summary.replaceChildren(...renderSummary(nodes, pods, members));
    this.#legend.replaceChildren(...renderLegend(matchingPods));
    this.#map.draw(nodes, pods, isHighlighted, selected?.kind === 'rollout' ? undefined : selected);
    fill(
      this.#attention,
      attentionRows(matchingPods, choose),
      this.#cluster.synced ? 'All pods are healthy.' : 'Loading …',
    );
    const matchingRollouts = rollouts.filter(({ namespace, name }) => matchesName(`${namespace}/${name}`));
    fill(this.#rollouts, rolloutRows(matchingRollouts, rollout, choose), 'No workloads.');
    fill(this.#members, memberRows(members), 'No store members are visible with this token.');
    const events = this.#cluster.recentEvents.filter(({ involvedObject: { namespace, name } }) =>
      matchesName(`${namespace}/${name}`),
    );
    fill(this.#events, eventRows(events, now, choose), 'No recent events.');
    this.#forbiddenNotice.hidden = forbidden.size === 0;
    this.#forbiddenNotice.textContent =
      forbidden.size === 0 ? '' : `This token is not allowed to read: ${[...forbidden].join(', ')}.`;
  }

  /** Renders the details panel next to the map. */
  #renderDetails(rollout: Rollout | undefined): void {
    const parts = this.#detailsOf(rollout);
    this.#aside.hidden = parts === undefined;
    this.#main.classList.toggle('detailed', parts !== undefined);
    if (parts === undefined) return;
    const [kind, name, ...rest] = parts;
    const before = this.#aside.querySelector('section')?.scrollTop ?? 0;
    const hadFocus = this.#aside.contains(document.activeElement);
    const close = element(
      'button',
      { type: 'button', onclick: () => this.#select(undefined), 'aria-label': 'close' },
      '✕',
    );
    const panel = element(
      'section',
      { 'aria-label': `${kind} ${name}` },
      element(
        'div',
        { className: 'head' },
        element('div', {}, element('h3', {}, name), element('span', { className: 'note' }, kind)),
        close,
      ),
      ...rest,
    );
    this.#aside.replaceChildren(panel);
    panel.scrollTop = before;
    if (hadFocus) close.focus();
  }

  #detailsOf(rollout: Rollout | undefined): readonly [string, string, ...Child[]] | undefined {
    const selected = this.#selected;
    if (rollout !== undefined) {
      if (rollout.kind === 'Deployment') void this.#readRevisions(rollout);
      return [
        rollout.kind,
        `${rollout.namespace}/${rollout.name}`,
        ...this.#details.rollout(rollout, this.#revisions),
      ];
    }
    if (selected?.kind === 'pod') {
      const pod = this.#cluster.pod(selected.key);
      return pod === undefined
        ? ['Pod', selected.key, 'This pod no longer exists.']
        : ['Pod', selected.key, ...this.#details.pod(pod)];
    }
    if (selected?.kind === 'node') {
      const node = this.#cluster.node(selected.name);
      return node === undefined
        ? ['Node', selected.name, 'This node no longer exists.']
        : ['Node', selected.name, ...this.#details.node(node)];
    }
    return undefined;
  }

  async #readRevisions(rollout: Rollout): Promise<void> {
    try {
      const revisions = await listRevisions(this.#cluster, rollout);
      if (JSON.stringify(revisions) === JSON.stringify(this.#revisions)) return;
      this.#revisions = revisions;
      this.#changed();
    } catch (error) {
      // The revisions are optional, so omit them if they are deleted, forbidden or unreachable.
      if (
        !(error instanceof NetworkError) &&
        !isApiError(error, 'Forbidden') &&
        !isApiError(error, 'NotFound')
      )
        throw error;
    }
  }

  #onKeyDown(event: KeyboardEvent): void {
    if (event.key === 'Escape' && this.#selected !== undefined) {
      this.#select(undefined);
      this.#map.canvas.focus();
    } else if (event.key === '/' && document.activeElement !== this.#filter) {
      event.preventDefault();
      this.#filter.focus();
    }
  }
}

function section(title: string, ...parts: readonly Child[]): HTMLElement {
  return element('section', { 'aria-label': title }, element('h2', {}, title), ...parts);
}

function list(caption: string, head: readonly string[], body: HTMLElement): HTMLElement {
  const columns = head.map((text, i) =>
    element('th', { scope: 'col', className: i > 1 ? 'number' : '' }, text),
  );
  return element(
    'div',
    { className: 'scroll' },
    element(
      'table',
      {},
      element('caption', {}, caption),
      element('thead', {}, element('tr', {}, ...columns)),
      body,
    ),
  );
}

function fill(body: HTMLElement, rows: readonly Child[], emptyText: string): void {
  if (rows.length > 0) body.replaceChildren(...rows);
  else body.replaceChildren(element('tr', {}, element('td', { className: 'note', colSpan: 5 }, emptyText)));
}
