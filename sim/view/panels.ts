import type { RecordedObject, Recording } from '../scenario/recording/recording.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import { termColor, type Colors } from './colors.ts';
import { element, table, type Child } from '../../src/page/element.ts';
import { logAt, lowerBound, memberAt, serversOf } from './recording-queries.ts';
import { metricLines } from '../checks/metrics/metric-text.ts';
import { linkText } from '../scenario/chain/link.ts';

/** The number of log entries that fit in a row. */
const entriesShown = 13;

/** Shows the state of each member at the cursor. */
export function membersPanel(recording: Recording, at: number, colors: Colors): HTMLElement {
  const rows = serversOf(recording).map((host): readonly Child[] => {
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
  const logs = serversOf(recording).map((host) => ({
    host,
    ...logAt(recording, host, at),
    committed: memberAt(recording, host, at).progress?.committed ?? 0,
  }));
  const last = Math.max(0, ...logs.map(({ first, terms }) => first + terms.length - 1));
  const from = Math.max(1, last - entriesShown + 1);
  const rows = logs.map(({ host, first, terms, committed }): readonly Child[] => {
    const cells: Child[] = [];
    for (let index = from; index <= last; index++) {
      const term = terms[index - first];
      const differs = logs.some((other) => {
        const theirs = other.terms[index - other.first];
        return term !== undefined && theirs !== undefined && theirs !== term;
      });
      const classes = [
        'entry',
        ...(index <= committed ? ['committed'] : []),
        ...(differs ? ['differs'] : []),
      ];
      const color = term === undefined ? 'transparent' : termColor(term);
      const title = `index ${index}${term === undefined ? '' : `, term ${term}`}${index <= committed ? ', committed' : ''}`;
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
  return section('Logs', box, element('p', { className: 'note' }, 'Committed entries are underlined.'));
}

/** Shows what led to the first violation. A click on a time moves the cursor there. */
export function chainPanel({ report }: Recording, moveTo: (at: number) => void): HTMLElement | undefined {
  const items = report.chain?.map((link) =>
    element(
      'li',
      { 'data-kind': link.kind },
      // The chain sorts a violation after the outage that caused it, which starts earlier.
      timeButton(link.kind === 'violation' ? report.violations[0]!.atMillis : link.atMillis, moveTo),
      element('b', {}, link.kind),
      element('span', {}, withoutLocations(linkText(link))),
    ),
  );
  return items && section('What led to the failure', element('ol', { id: 'chain' }, ...items));
}

export function timeButton(at: number, moveTo: (at: number) => void): HTMLElement {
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
      element(
        'p',
        { className: 'note' },
        withoutLocations(report.untested?.join('. ') ?? 'All checks passed.'),
      ),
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
        `${where === undefined ? '' : ` on ${where}`}: ${withoutLocations(message)}`,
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

/** Shows the run's measurements. A recording of a real run from an earlier build has none. */
export function metricsPanel({ report }: Recording): HTMLElement | undefined {
  const lines = metricLines({ ...report, metrics: report.metrics ?? {} }).map((line) =>
    element('p', { className: 'note' }, line),
  );
  return lines.length === 0 ? undefined : section('Metrics', ...lines);
}

/** Returns a colored square before each text. The keys are the classes that give the colors. */
export function legend(texts: Readonly<Record<string, string>>): HTMLElement {
  const items = Object.entries(texts).map(([className, text]) => element('span', { className }, text));
  return element('p', { className: 'legend note' }, ...items);
}

/** Removes the locations in the page's own copy of the scenario, whose lines are not those of the user's file. */
export function withoutLocations(text: string): string {
  return text.replaceAll(/scenario\.yaml:\d+: /g, '');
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
  return section(
    'Pods',
    table('Pods by node', ['node', 'pods'], rows),
    legend({ healthy: 'ready', waiting: 'not ready', failed: 'failed', idle: 'stopping or done' }),
  );
}

function section(title: string, ...children: readonly Child[]): HTMLElement {
  return element('section', {}, element('h2', {}, title), ...children);
}
