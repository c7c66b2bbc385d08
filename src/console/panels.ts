import type { HostErrors } from '../api/meta/host-errors.ts';
import { isNodeReady } from '../api/nodes/node-state.ts';
import type { StoreMember } from '../api/meta/store-members.ts';
import { humanDuration } from '../api/formats/duration.ts';
import type { CoreEvent } from '../api/types/core.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import { keyOf } from '../client/informer.ts';
import { element, type Child } from '../page/element.ts';
import { timeOf, type Causes } from '../diagnosis/causes.ts';
import { findNodeProblems } from '../diagnosis/node-problems.ts';
import { memberProblemOf } from '../diagnosis/quorum.ts';
import type { MapSelection } from './cluster-map.ts';
import { exitText, lastExitOfPod } from './containers.ts';
import {
  countPodStates,
  podStateOf,
  podStateLabels,
  needsAttention,
  podStates,
  type PodState,
} from '../diagnosis/pod-states.ts';
import type { Rollout } from '../diagnosis/rollout.ts';

/** Maximum number of rows per list. The user can filter to see the rest. */
export const rowsMax = 100;

/** An object whose details are shown. */
export type Selection =
  | MapSelection
  | { readonly kind: 'service' | 'claim'; readonly key: string }
  | { readonly kind: 'rollout'; readonly rollout: Rollout };

export type Select = (selection: Selection) => void;

/** Renders the cluster summary for the header. */
export function renderSummary(
  nodes: readonly Node[],
  pods: readonly Pod[],
  members: readonly StoreMember[],
): Child[] {
  const ready = nodes.filter(isNodeReady).length;
  const counts = countPodStates(pods);
  const wrong = counts.failing + counts.waiting;
  const leader = members.find(({ role }) => role === 'leader');
  return [
    ...(nodes.length === 0
      ? []
      : [summaryItem(`${ready} of ${nodes.length}`, 'nodes ready', ready < nodes.length)]),
    summaryItem(`${counts.ready}`, 'pods ready'),
    ...(wrong > 0
      ? [summaryItem(`${wrong}`, wrong === 1 ? 'pod needs attention' : 'pods need attention', true)]
      : []),
    ...(leader === undefined ? [] : [summaryItem(leader.name, `is leader, term ${leader.term}`)]),
  ];
}

function summaryItem(value: string, what: string, isBad = false): HTMLElement {
  return element('span', { className: isBad ? 'bad' : '' }, element('b', {}, value), ` ${what}`);
}

export function renderLegend(pods: readonly Pod[]): Child[] {
  const counts = countPodStates(pods);
  return podStates
    .filter((podState) => counts[podState] > 0 || podState === 'ready')
    .map((podState) => element('span', {}, dot(podState), `${counts[podState]} ${podStateLabels[podState]}`));
}

export function dot(podState: PodState): HTMLElement {
  return element('span', { className: `dot ${podState}` });
}

/** The objects among which the overview looks for problems. */
export interface Examined {
  readonly members: readonly StoreMember[];
  readonly nodes: readonly Node[];
  readonly rollouts: readonly Rollout[];
  readonly pods: readonly Pod[];
}

/** Renders a row for each server, node, rollout and pod that has a problem. */
export function attentionRows(
  { members, nodes, rollouts, pods }: Examined,
  causes: Causes,
  select: Select,
): Child[] {
  const rowOf = (state: PodState, subject: readonly Child[], notes: readonly string[]): HTMLElement =>
    row(
      false,
      element('td', { className: 'dots' }, dot(state)),
      element('td', {}, ...subject, ...notes.map((note) => element('div', { className: 'note' }, note))),
    );
  const rowsOf = <T>(items: readonly T[], render: (item: T) => HTMLElement): HTMLElement[] => [
    ...items.slice(0, rowsMax).map(render),
    ...(items.length > rowsMax
      ? [row(false, element('td', { colSpan: 2 }, `and ${items.length - rowsMax} more`))]
      : []),
  ];
  return [
    ...members.flatMap((member) => {
      const problem = memberProblemOf(member);
      return problem === undefined ? [] : rowOf('failing', [member.name], [problem]);
    }),
    ...rowsOf(
      nodes.filter((node) => findNodeProblems(node).length > 0),
      (node) =>
        rowOf(
          'failing',
          [linkTo('node', node, select)],
          findNodeProblems(node).map(({ found }) => found),
        ),
    ),
    ...rowsOf(
      rollouts.filter(({ state }) => state === 'stuck'),
      (rollout) => rowOf('failing', [rolloutLink(rollout, select)], [rollout.cause ?? '']),
    ),
    ...rowsOf(pods.filter(needsAttention), (pod) => {
      const exit = lastExitOfPod(pod);
      const badge = exit === undefined ? '' : element('span', { className: 'badge' }, exitText(exit));
      return rowOf(podStateOf(pod), [linkTo('pod', pod, select), badge], [causes.ofPod(pod)]);
    }),
  ];
}

export function errorRows(hosts: readonly HostErrors[]): Child[] {
  const lines = [
    ...hosts.flatMap(({ host, errors }) =>
      errors.map(({ component, object, cause, remedy }) => ({
        text: `${component} (${host}): ${object}: ${cause}`,
        note: `Remedy: ${remedy}`,
      })),
    ),
    ...hosts.flatMap(({ role, host, notAsked }) =>
      notAsked === undefined ? [] : [{ text: `The ${role} ${host} was not asked`, note: notAsked }],
    ),
  ];
  const more = lines.length > rowsMax ? [{ text: `and ${lines.length - rowsMax} more`, note: '' }] : [];
  return [...lines.slice(0, rowsMax), ...more].map(({ text, note }) =>
    row(false, element('td', {}, text, element('div', { className: 'note' }, note))),
  );
}

export function rolloutRows(
  rollouts: readonly Rollout[],
  selected: Rollout | undefined,
  select: Select,
): Child[] {
  // List unfinished rollouts first.
  const ordered = [
    ...rollouts.filter(({ state }) => state !== 'done'),
    ...rollouts.filter(({ state }) => state === 'done'),
  ];
  return ordered.slice(0, rowsMax).map((rollout) => {
    const { kind, wanted, updated, ready, state } = rollout;
    return row(
      selected !== undefined && isSameRollout(selected, rollout),
      element('td', {}, rolloutLink(rollout, select), element('div', { className: 'note' }, kind)),
      element('td', {}, bar(wanted, updated, ready)),
      element('td', { className: 'number' }, `${ready}/${wanted}`),
      element('td', { className: `state ${state}` }, state === 'done' ? '' : state),
    );
  });
}

function rolloutLink(rollout: Rollout, select: Select): HTMLElement {
  return objectLink(
    rollout.namespace,
    rollout.name,
    () => select({ kind: 'rollout', rollout }),
    rollout.kind,
  );
}

export function isSameRollout(a: Rollout, b: Rollout): boolean {
  return a.kind === b.kind && a.namespace === b.namespace && a.name === b.name;
}

/** Renders a progress bar of the updated and ready replicas, relative to the desired number. */
export function bar(wanted: number, updated: number, ready: number): HTMLElement {
  const percent = (count: number): string => `${wanted === 0 ? 100 : Math.min(100, (100 * count) / wanted)}%`;
  const [updatedBar, readyBar] = [element('i'), element('i')];
  updatedBar.style.width = percent(updated);
  readyBar.style.width = percent(Math.min(ready, updated));
  const label = `${updated} of ${wanted} updated, ${ready} ready`;
  return element(
    'span',
    { className: 'bar', role: 'img', 'aria-label': label, title: label },
    updatedBar,
    readyBar,
  );
}

export function memberRows(members: readonly StoreMember[]): Child[] {
  return members.map(({ name, address, role, term, revision, lag }) =>
    row(
      false,
      element('td', { title: address }, name),
      element('td', { className: `state ${role}` }, role),
      ...[term, revision, lag].map((value) => element('td', { className: 'number' }, String(value ?? '–'))),
    ),
  );
}

export function eventRows(events: readonly CoreEvent[], nowMillis: number, select?: Select): Child[] {
  return events.slice(0, rowsMax).map((event) => {
    const { involvedObject: about, reason = '', message = '', type, count = 1 } = event;
    const { namespace = '', name = '', kind = '' } = about;
    const key = `${namespace}/${name}`;
    const selection: MapSelection | undefined =
      kind === 'Pod' ? { kind: 'pod', key } : kind === 'Node' ? { kind: 'node', name } : undefined;
    const what =
      selection === undefined || select === undefined
        ? name
        : objectLink('', name, () => select(selection), `${kind} ${key}`);
    const times = count > 1 ? ` (${count} times)` : '';
    return row(
      false,
      element('td', { className: 'time' }, humanDuration(nowMillis - Date.parse(timeOf(event)))),
      ...(select === undefined
        ? []
        : [
            element(
              'td',
              { className: 'about', title: `${kind} ${key}` },
              element('span', { className: 'note' }, `${kind} `),
              what,
            ),
          ]),
      element(
        'td',
        {},
        element('span', { className: type === 'Warning' ? 'warning' : 'reason' }, reason),
        ` ${message}${times}`,
      ),
    );
  });
}

function row(isSelected: boolean, ...cells: readonly Child[]): HTMLElement {
  return element('tr', { className: isSelected ? 'chosen' : '' }, ...cells);
}

/**
 * Renders a link that selects an object, with its namespace dimmed. Links with the same text and `title` must
 * select the same object, because a redraw keeps equal elements.
 */
export function objectLink(
  namespace: string | undefined,
  name: string,
  onclick: () => void,
  title: string,
): HTMLElement {
  const place = (namespace ?? '') === '' ? [] : [element('span', { className: 'note' }, `${namespace}/`)];
  return element('button', { type: 'button', className: 'link', onclick, title }, ...place, name);
}

export function linkTo(
  kind: 'pod' | 'node' | 'service' | 'claim',
  object: ApiObject,
  select: Select,
): HTMLElement {
  const { namespace, name } = object.metadata;
  const key = keyOf(object);
  return objectLink(
    namespace,
    name,
    () => select(kind === 'node' ? { kind, name } : { kind, key }),
    `${kind} ${key}`,
  );
}

/** Renders names and values in two columns. Rows without a value are omitted. */
export function propertyTable(rows: readonly (readonly [Child, Child])[]): HTMLElement {
  const cells = rows
    .filter(([, value]) => value !== '' && value !== '<none>')
    .map(([what, value]) =>
      element('tr', {}, element('th', { scope: 'row' }, what), element('td', {}, value)),
    );
  return element('table', { className: 'properties' }, element('tbody', {}, ...cells));
}
