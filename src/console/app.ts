import type { ApiClient } from '../client/api-client.ts';
import { element, update } from '../page/element.ts';
import type { Platform } from '../platform/platform.ts';
import { Cluster } from './cluster.ts';
import { Details } from './details.ts';
import { DetailsPanel } from './details-panel.ts';
import { listViews, renderList } from './list-views.ts';
import { LogView, type OpenStream } from './log-view.ts';
import { Overview } from './overview.ts';
import { renderSummary, type Selection } from './panels.ts';
import { namespaceField } from './namespace-scope.ts';

/** The redraw interval, which batches up to thousands of changes per second. */
const drawEveryMillis = 150;

const viewNames = ['Overview', 'Pods', 'Nodes', 'Services', 'Volumes'] as const;
const hashOf = (view: string): string => `#${view.toLowerCase()}`;

/** The user who has logged in. */
export interface Session {
  readonly user: string;
  readonly client: ApiClient;
  /** Set if the page shows only one namespace. */
  readonly namespace: string | undefined;
  readonly openStream: OpenStream;
  readonly logout: () => void;
}

/** The console after login: the view that the URL's fragment names, and details of the selected object. */
export class App {
  readonly #platform: Platform;
  readonly #cluster: Cluster;
  readonly #details: Details;
  readonly #panel: DetailsPanel;
  readonly #overview: Overview;
  readonly #filter = element('input', {
    id: 'filter',
    type: 'search',
    placeholder: 'Filter by name',
    'aria-label': 'filter by name, namespace or node',
    'aria-keyshortcuts': '/',
    oninput: () => this.#changed(),
  });
  readonly #summary = element('div', { className: 'facts', role: 'status' });
  readonly #tabs = viewNames.map((name) => element('a', { href: hashOf(name) }, name));
  readonly #lists = element('div', { className: 'lists' });
  readonly #notice = element('p', { className: 'problem', role: 'alert' });
  readonly #main: HTMLElement;
  #selected: Selection | undefined;
  #isDirty = false;

  constructor(platform: Platform, { user, client, namespace, openStream, logout }: Session) {
    this.#platform = platform;
    const changed = (): void => this.#changed();
    document.body.replaceChildren();
    this.#cluster = new Cluster(platform, client, namespace, changed);
    this.#details = new Details(platform, this.#cluster, this.#select);
    this.#panel = new DetailsPanel(new LogView(platform, openStream, changed), () => this.#select(undefined));
    this.#overview = new Overview(this.#cluster, this.#select);
    const content = element('div', {}, this.#notice, this.#lists);
    this.#main = element('main', {}, content, this.#panel.element);
    document.body.prepend(
      element(
        'header',
        {},
        element('h1', {}, 'drydock'),
        element('nav', { 'aria-label': 'views' }, ...this.#tabs),
        this.#summary,
        namespace === undefined ? '' : namespaceField(namespace),
        this.#filter,
        element('button', { type: 'button', id: 'logout', onclick: logout, title: user }, 'Log out'),
      ),
      this.#main,
    );
    document.addEventListener('keydown', (event) => this.#onKeyDown(event));
    addEventListener('resize', changed);
    addEventListener('hashchange', () => this.#select(undefined));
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

  readonly #select = (selected: Selection | undefined): void => {
    this.#selected = selected;
    this.#draw();
  };

  #draw(): void {
    this.#isDirty = false;
    const cluster = this.#cluster;
    const view = viewNames.find((name) => hashOf(name) === location.hash) ?? 'Overview';
    for (const [i, tab] of this.#tabs.entries()) tab.ariaCurrent = viewNames[i] === view ? 'page' : null;
    cluster.refresh();
    update(this.#summary, renderSummary(cluster.nodes, cluster.pods, cluster.members ?? []));

    // The panel comes first, because it changes the width of the map.
    const details = this.#selected && this.#details.of(this.#selected);
    this.#main.classList.toggle('detailed', details !== undefined);
    this.#panel.show(details);

    const filter = this.#filter.value.trim().toLowerCase();
    const nowMillis = this.#platform.clock.wallMillis();
    if (view !== 'Overview') this.#overview.element.remove();
    else if (!this.#overview.element.isConnected) this.#lists.before(this.#overview.element);
    if (view === 'Overview') this.#overview.draw(filter, this.#selected, nowMillis);
    const lists =
      view === 'Overview' ? [] : listViews[view]({ cluster, filter, nowMillis, select: this.#select });
    update(this.#lists, lists.map(renderList));

    const forbidden = cluster.forbidden.join(', ');
    const notice =
      cluster.problem ?? (forbidden === '' ? '' : `This token is not allowed to read: ${forbidden}.`);
    document.body.classList.toggle('stale', cluster.problem !== undefined);
    this.#notice.hidden = notice === '';
    update(this.#notice, [notice]);
  }

  #onKeyDown(event: KeyboardEvent): void {
    if (event.key === 'Escape' && this.#selected !== undefined) {
      this.#select(undefined);
      this.#overview.focus();
    } else if (event.key === '/' && document.activeElement !== this.#filter) {
      event.preventDefault();
      this.#filter.focus();
    }
  }
}
