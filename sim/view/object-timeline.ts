import { element } from '../../src/page/element.ts';
import type { RecordedObject, Recording } from '../scenario/recording/recording.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import { lowerBound } from './recording-queries.ts';
import { Tracks } from './tracks.ts';

/** The kinds that have rows, in this order. An object of another kind has one only if a violation names it. */
const kindsShown = [
  'Node',
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'CronJob',
  'Job',
  'ReplicaSet',
  'ReplicationController',
  'PodDisruptionBudget',
  'PersistentVolumeClaim',
  'Pod',
];
/** More rows than this would make the page slow. */
const rowsMax = 400;

/** Shows each object's states over the whole run. The objects of the violations come first, and are marked. */
export class ObjectTimeline {
  readonly #tracks: Tracks;
  readonly #changes: ReadonlyMap<string, readonly RecordedObject[]>;
  readonly #rows: { readonly changes: readonly RecordedObject[]; readonly state: HTMLElement }[] = [];

  constructor(recording: Recording, moveTo: (at: number) => void) {
    const tracks = new Tracks('objects', 'Objects', recording, moveTo);
    this.#tracks = tracks;
    const involved = new Set(recording.violations.flatMap(({ objects = [] }) => objects));
    const rankOf = (object: string): number =>
      involved.has(object) ? 0 : 1 + kindsShown.indexOf(object.split(' ')[0]!) || Infinity;
    this.#changes = changesByObject(recording);
    const objects = [...this.#changes]
      .filter(([object]) => rankOf(object) < Infinity)
      .toSorted(([a], [b]) => rankOf(a) - rankOf(b));
    for (const [object, changes] of objects.slice(0, rowsMax)) {
      const segments = changes.map((change, i) => {
        const until = change.health === 'deleted' ? change.at : (changes[i + 1]?.at ?? recording.endMillis);
        return tracks.segment(
          change.at,
          until,
          change.health,
          `${secondsText(change.at, 3)}: ${changeText(change)}`,
        );
      });
      // A Node stays Ready for some time after its host has stopped.
      const host = recording.health.find(({ kind, name }) => kind === 'host' && object === `Node ${name}`);
      for (const { problem, fromMillis, untilMillis = recording.endMillis } of host?.downtimes ?? [])
        segments.push(tracks.segment(fromMillis, untilMillis, 'failed', `its host: ${problem}`, 'top:50%'));
      const state = element('span', { className: 'state' });
      tracks.add(object, segments, state, involved.has(object) ? 'marked' : '');
      this.#rows.push({ changes, state });
    }
    if (objects.length > rowsMax)
      this.section.append(
        element('p', { className: 'note' }, `${objects.length - rowsMax} more objects are not shown.`),
      );
    this.section.hidden = objects.length === 0;
  }

  get section(): HTMLElement {
    return this.#tracks.section;
  }

  stateAt(object: string, at: number): RecordedObject | undefined {
    const changes = this.#changes.get(object) ?? [];
    return changes[lowerBound(changes, at, true) - 1];
  }

  /** Shows each object's state at a time. */
  showAt(at: number): void {
    this.#tracks.showCursor(at);
    for (const { changes, state } of this.#rows) {
      const change = changes[lowerBound(changes, at, true) - 1];
      state.textContent = state.title = change === undefined ? '' : changeText(change);
    }
  }
}

function changesByObject({ objects }: Recording): ReadonlyMap<string, readonly RecordedObject[]> {
  const byObject = new Map<string, RecordedObject[]>();
  for (const change of objects) {
    byObject.getOrInsert(change.object, []).push(change);
  }
  return byObject;
}

function changeText({ state, actor }: RecordedObject): string {
  return actor === undefined ? state : `${state} (${actor})`;
}
