import type { Pod } from '../api/types/pod.ts';
import { element, update, type Child } from '../page/element.ts';
import type { Cluster } from './cluster.ts';
import { ClusterMap } from './cluster-map.ts';
import { ownsPod } from './details.ts';
import { podMatches } from './list-views.ts';
import {
  attentionRows,
  errorRows,
  eventRows,
  memberRows,
  renderLegend,
  rolloutRows,
  type Select,
  type Selection,
} from './panels.ts';

/** The first view: the map, the pods that need attention, events, rollouts, store members and lasting errors. */
export class Overview {
  readonly element: HTMLElement;
  readonly #cluster: Cluster;
  readonly #select: Select;
  readonly #map: ClusterMap;
  readonly #legend = element('p', { className: 'legend' });
  readonly #attention = element('tbody');
  readonly #rollouts = element('tbody');
  readonly #members = element('tbody');
  readonly #errors = element('tbody');
  readonly #events = element('tbody', { className: 'events' });

  constructor(cluster: Cluster, select: Select) {
    this.#cluster = cluster;
    this.#select = select;
    this.#map = new ClusterMap(select);
    this.element = element(
      'div',
      {},
      section('Nodes and pods', this.#legend, this.#map.canvas),
      element(
        'div',
        { className: 'below' },
        element(
          'div',
          {},
          section('Needs attention', list('objects that need attention', [], this.#attention)),
          section('Events', list('events', [], this.#events)),
        ),
        element(
          'div',
          {},
          section('Rollouts', list('workloads', [], this.#rollouts)),
          section('Store', list('members', ['Member', '', 'Term', 'Revision', 'Lag'], this.#members)),
          section('Lasting errors', list('lasting errors', [], this.#errors)),
        ),
      ),
    );
  }

  focus(): void {
    this.#map.canvas.focus();
  }

  /** `filter` is the lowercase text that names must contain. */
  draw(filter: string, selected: Selection | undefined, nowMillis: number): void {
    const { nodes, pods, members, rollouts, recentEvents, synced, forbidden, problem } = this.#cluster;
    const select = this.#select;
    const rollout = selected?.kind === 'rollout' ? selected.rollout : undefined;
    const isHighlighted = (pod: Pod): boolean =>
      podMatches(pod, filter) && (rollout === undefined || ownsPod(rollout, pod));
    const matchingPods = pods.filter((pod) => podMatches(pod, filter));
    const matches = ({ namespace = '', name = '' }): boolean => `${namespace}/${name}`.includes(filter);
    update(this.#legend, renderLegend(matchingPods));
    const onMap = selected?.kind === 'pod' || selected?.kind === 'node' ? selected : undefined;
    this.#map.draw(nodes, pods, isHighlighted, onMap);
    // An empty list is a claim about the cluster, which needs current data that the token may read.
    const ifKnown = (isLoaded: boolean, resource: string, text: string): string => {
      if (forbidden.includes(resource)) return `This token is not allowed to read ${resource}.`;
      if (problem !== undefined) return 'Unknown, because this page is out of date.';
      return isLoaded ? text : 'Loading …';
    };
    const unlessFiltered = (text: string): string =>
      filter === '' ? text : 'Nothing here matches the filter.';
    const examined = {
      members: (members ?? []).filter(matches),
      nodes: nodes.filter(({ metadata }) => matches(metadata)),
      rollouts: (rollouts ?? []).filter(matches),
      pods: matchingPods,
    };
    const attention = attentionRows(examined, this.#cluster.causes, select);
    fill(this.#attention, attention, ifKnown(synced, 'pods', unlessFiltered('All pods are healthy.')));
    const matching = rolloutRows(examined.rollouts, rollout, select);
    fill(
      this.#rollouts,
      matching,
      ifKnown(rollouts !== undefined, 'deployments', unlessFiltered('No workloads.')),
    );
    fill(
      this.#members,
      memberRows(members ?? []),
      ifKnown(members !== undefined, 'the store', 'No store members are visible.'),
    );
    const hosts = this.#cluster.hostErrors();
    fill(
      this.#errors,
      errorRows(hosts ?? []),
      hosts === undefined
        ? 'The hosts have not been asked.'
        : ifKnown(true, 'lasting errors', 'No host reports an error.'),
    );
    const events = recentEvents.filter(({ involvedObject }) => matches(involvedObject));
    fill(
      this.#events,
      eventRows(events, nowMillis, select),
      ifKnown(synced, 'events', unlessFiltered('No recent events.')),
    );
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
  const empty = element('tr', {}, element('td', { className: 'note', colSpan: 5 }, emptyText));
  update(body, rows.length > 0 ? rows : [empty]);
}
