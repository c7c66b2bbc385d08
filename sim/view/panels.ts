import type { RecordedObject, Recording } from '../scenario/recording/recording.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import { termColor, type Colors } from './colors.ts';
import { element, table, type Child } from '../../src/page/element.ts';
import { logAt, lowerBound, memberAt } from './recording-queries.ts';
import { linkText } from '../scenario/chain/link.ts';

/** The number of log entries that fit in a row. */
const entriesShown = 13;

/** Shows the state of each member at the cursor. */
export function membersPanel(recording: Recording, at: number, colors: Colors): HTMLElement {
  const rows = servers(recording).map((host): readonly Child[] => {
    const { up, paused, role, progress } = memberAt(recording, host, at);
    const state = !up ? 'down' : paused ? 'paused' : (role?.role ?? 'starting');
    const color = up ? (colors.roles[role?.role ?? ''] ?? colors.down) : colors.down;
    return [
      element(
        'span',
        {},
        element('span', { className: 'dot', style: `background:${color}` }),
        recording.hosts[host]!.name,
      ),
      state,
      String(role?.term ?? ''),
      String(progress?.last ?? ''),
      String(progress?.committed ?? ''),
      String(progress?.applied ?? ''),
      String(progress?.revision ?? ''),
    ];
  });
  return section(
    'Members',
    table('Members at this time', ['', 'state', 'term', 'last', 'commit', 'applied', 'rev'], rows),
  );
}

/** Shows the tails of all logs side by side, and marks entries that differ at the same index. */
export function logsPanel(recording: Recording, at: number): HTMLElement {
  const logs = servers(recording).map((host) => ({
    host,
    ...logAt(recording, host, at),
    applied: memberAt(recording, host, at).progress?.applied ?? 0,
  }));
  const last = Math.max(0, ...logs.map(({ first, terms }) => first + terms.length - 1));
  const from = Math.max(1, last - entriesShown + 1);
  const rows = logs.map(({ host, first, terms, applied }): readonly Child[] => {
    const cells: Child[] = [];
    for (let index = from; index <= last; index++) {
      const term = terms[index - first];
      const differs = logs.some((other) => {
        const theirs = other.terms[index - other.first];
        return term !== undefined && theirs !== undefined && theirs !== term;
      });
      const classes = ['entry', ...(index <= applied ? ['applied'] : []), ...(differs ? ['differs'] : [])];
      const color = term === undefined ? 'transparent' : termColor(term);
      const title = `index ${index}${term === undefined ? '' : `, term ${term}`}${index <= applied ? ', applied' : ''}`;
      cells.push(
        element(
          'span',
          { className: classes.join(' '), style: `background:${color}`, title },
          String(term ?? ' '),
        ),
      );
    }
    return [recording.hosts[host]!.name, element('span', {}, ...cells)];
  });
  const box = element(
    'div',
    { className: 'logs' },
    table('Logs', ['', `terms of entries ${from} to ${last}`], rows),
  );
  return section('Logs', box);
}

/** Shows what led to the first violation. A click on a time moves the cursor there. */
export function chainPanel({ report }: Recording, moveTo: (at: number) => void): HTMLElement | undefined {
  const items = report.chain?.map((link) =>
    element(
      'li',
      { 'data-kind': link.kind },
      timeButton(link.atMillis, moveTo),
      element('b', {}, link.kind),
      element('span', {}, linkText(link)),
    ),
  );
  return items && section('What led to the failure', element('ol', { id: 'chain' }, ...items));
}

function timeButton(at: number, moveTo: (at: number) => void): HTMLElement {
  return element(
    'button',
    { type: 'button', className: 'time', onclick: () => moveTo(at) },
    secondsText(at, 3),
  );
}

/** Shows the violations with their objects and operations. A click on a time moves the cursor there. */
export function violationsPanel(
  { violations, report }: Recording,
  moveTo: (at: number) => void,
): HTMLElement {
  if (violations.length === 0)
    return section(
      'Verdict',
      element('p', { className: 'note' }, report.untested?.join('. ') ?? 'All checks passed.'),
    );
  const time = (at: number): HTMLElement => timeButton(at, moveTo);
  return section(
    'Violations',
    ...violations.map(({ checker, atMillis, where, message, objects = [], operations = [] }) =>
      element(
        'div',
        { className: 'violation' },
        element('b', {}, checker),
        ' at ',
        time(atMillis),
        `${where === undefined ? '' : ` on ${where}`}: ${message}`,
        element('ul', { className: 'involved' }, ...objects.map((object) => element('li', {}, object))),
        element(
          'ul',
          { className: 'operations' },
          ...operations.map(({ atMillis: at, actor, description }) =>
            element('li', {}, time(at), ` ${actor === undefined ? '' : `${actor}: `}${description}`),
          ),
        ),
      ),
    ),
  );
}

/** Shows the timeline's steps with checkboxes. An unticked step is omitted from the next run. */
export function stepsPanel(
  lines: readonly string[],
  recording: Recording,
  at: number,
  removed: ReadonlySet<number>,
  toggle: (step: number) => void,
): HTMLElement {
  const done = recording.steps;
  const items = lines.map((text, i) =>
    element(
      'li',
      { className: (done[i]?.at ?? Infinity) <= at ? 'past' : '' },
      element('input', {
        type: 'checkbox',
        checked: !removed.has(i),
        'aria-label': `keep step ${i + 1}`,
        onchange: () => toggle(i),
      }),
      element('code', {}, text),
    ),
  );
  return section('Timeline', element('ol', { className: 'steps' }, ...items));
}

/** Shows how stale each component's informer cache is. */
export function cachesPanel({ caches }: Recording, at: number): HTMLElement | undefined {
  const now = new Map<string, { readonly version: number; readonly at: number }>();
  let newest = 0;
  for (const cache of caches.slice(0, lowerBound(caches, at, true))) {
    now.set(cache.cache, cache);
    newest = Math.max(newest, cache.version, cache.newest);
  }
  if (now.size === 0) return undefined;
  const rows = [...now].map(([name, { version, at: since }]) => [
    name,
    String(version),
    version >= newest ? 'fresh' : `${newest - version} behind`,
    `${((at - since) / 1000).toFixed(1)} s ago`,
  ]);
  const informers = table('Informers', ['', 'version', '', 'moved'], rows);
  return element('section', { className: 'caches' }, informers);
}

/** Shows the pods on each node, and those that are unscheduled, colored by readiness. */
export function podsPanel(
  { pods, violations }: Recording,
  at: number,
  stateOf: (pod: string) => RecordedObject | undefined,
): HTMLElement | undefined {
  const now = new Map<string, { readonly node: string; readonly phase: string }>();
  for (const pod of pods.slice(0, lowerBound(pods, at, true))) {
    if (pod.phase === '') now.delete(pod.pod);
    else now.set(pod.pod, pod);
  }
  if (pods.length === 0) return undefined;
  const nodes = new Map<string, Child[]>([['(waiting)', []]]);
  for (const { node } of pods) if (node !== '' && !nodes.has(node)) nodes.set(node, []);
  for (const [name, { node, phase }] of now) {
    const mark = violations.some(({ objects }) => objects?.includes(`Pod ${name}`)) ? ' marked' : '';
    const { health = 'idle', state = phase } = stateOf(name) ?? {};
    const short = name.slice(name.indexOf('/') + 1);
    nodes
      .get(node === '' ? '(waiting)' : node)!
      .push(element('span', { className: `pod ${health}${mark}`, title: `${name}: ${state}` }, short));
  }
  const rows = [...nodes].map(([node, cells]): readonly Child[] => [node, element('span', {}, ...cells)]);
  const legend = Object.entries({
    healthy: 'ready',
    waiting: 'not ready',
    failed: 'failed',
    idle: 'stopping or done',
  }).map(([health, text]) => element('span', { className: health }, text));
  return section(
    'Pods',
    table('Pods by node', ['node', 'pods'], rows),
    element('p', { className: 'pod-legend note' }, ...legend),
  );
}

function servers({ hosts }: Recording): readonly number[] {
  return hosts.flatMap(({ kind }, host) => (kind === 'server' ? [host] : []));
}

function section(title: string, ...children: readonly Child[]): HTMLElement {
  return element('section', {}, element('h2', {}, title), ...children);
}
