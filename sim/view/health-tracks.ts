import { element } from '../../src/page/element.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import type { Downtime, PartHealth } from '../scenario/chain/health-log.ts';
import type { Recording } from '../scenario/recording/recording.ts';
import { Tracks } from './tracks.ts';

/** In the order of the rows. */
const healthyTexts = { store: 'has a leader', api: 'responds', lease: 'holds its Lease', host: 'running' };
const kinds = Object.keys(healthyTexts);
/** Beyond this number of rows, those without a downtime are omitted. */
const rowsMax = 16;

/** Returns the periods in which a host's Node, once Ready, was not, or was under pressure. */
function nodeProblems({ objects }: Recording, { kind, name }: PartHealth): readonly Downtime[] {
  const changes = kind === 'host' ? objects.filter(({ object }) => object === `Node ${name}`) : [];
  const readyAt = changes.find(({ health }) => health === 'healthy')?.at ?? Infinity;
  return changes.flatMap(({ at, state, health }, i) => {
    const next = changes[i + 1];
    return health === 'failed' && at > readyAt
      ? { problem: state, fromMillis: at, ...(next && { untilMillis: next.at }) }
      : [];
  });
}

/** Shows when the parts of the control plane and the hosts really worked, and when a Node reported a problem. */
export class HealthTracks {
  readonly #tracks: Tracks;
  readonly #states = new Map<PartHealth, HTMLElement>();

  constructor(recording: Recording, moveTo: (at: number) => void) {
    const { health, endMillis } = recording;
    const tracks = new Tracks('health', 'Control plane and hosts', recording, moveTo);
    this.#tracks = tracks;
    const parts = health
      .map((part) => ({ ...part, downtimes: [...part.downtimes, ...nodeProblems(recording, part)] }))
      .toSorted((a, b) => kinds.indexOf(a.kind) - kinds.indexOf(b.kind))
      .filter(({ downtimes }, i) => i < rowsMax || downtimes.length > 0);
    for (const part of parts) {
      const failures = part.downtimes
        .toReversed()
        .map(({ problem, fromMillis, untilMillis = endMillis }) =>
          tracks.segment(fromMillis, untilMillis, 'failed', `${secondsText(fromMillis, 1)}: ${problem}`),
        );
      const whole = tracks.segment(part.startMillis, endMillis, 'healthy', healthyTexts[part.kind]);
      const state = element('span', { className: 'state' });
      tracks.add(part.name, [whole, ...failures], state, '');
      this.#states.set(part, state);
    }
    const omitted = health.length - parts.length;
    if (omitted > 0)
      this.section.append(element('p', { className: 'note' }, `${omitted} more never failed.`));
  }

  get section(): HTMLElement {
    return this.#tracks.section;
  }

  showAt(at: number): void {
    this.#tracks.showCursor(at);
    for (const [{ kind, startMillis, downtimes }, state] of this.#states) {
      const down = downtimes.find(
        ({ fromMillis, untilMillis = Infinity }) => fromMillis <= at && at < untilMillis,
      );
      state.textContent = state.title = at < startMillis ? '' : (down?.problem ?? healthyTexts[kind]);
    }
  }
}
