import { element } from '../../src/page/element.ts';
import type { Measurement } from '../cluster/service-report.ts';
import type { Recording } from '../scenario/recording/recording.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import { Tracks } from './tracks.ts';

/** Returns a chart of the share of each Service's requests that succeeded, with its outages and their causes. */
export function availabilityChart(recording: Recording, moveTo: (at: number) => void): Tracks {
  const tracks = new Tracks('availability', 'Service availability', recording, moveTo);
  const { services = [] } = recording.report;
  for (const one of services) {
    if (one.status !== 'measured') {
      tracks.add(one.service, [], element('span', { title: one.reason }, one.reason), 'chart');
      continue;
    }
    const text = `${(one.availability * 100).toFixed(2)} %, longest outage ${secondsText(one.longestOutageMillis, 3)}`;
    tracks.add(one.service, barsOf(one, tracks, recording.endMillis), element('span', {}, text), 'chart');
    for (const { startMillis, endMillis, extent, cause } of one.outages) {
      const bar = tracks.segment(startMillis, endMillis, extent === 'full' ? 'failed' : 'waiting', cause);
      tracks.add(`${extent} outage`, [bar], element('span', { title: cause }, cause), 'outage');
    }
  }
  tracks.section.hidden = services.length === 0;
  return tracks;
}

function barsOf({ series }: Measurement, tracks: Tracks, endMillis: number): readonly HTMLElement[] {
  const { intervalMillis, requests, failures } = series;
  return requests.flatMap((sent, i) => {
    if (sent === 0) return [];
    const from = i * intervalMillis;
    const succeeded = sent - (failures[i] ?? 0);
    const title = `${secondsText(from, 3)}: ${succeeded} of ${sent} requests succeeded`;
    const share = `--share:${((100 * succeeded) / sent).toFixed(1)}%`;
    return tracks.segment(from, Math.min(endMillis, from + intervalMillis), 'requests', title, share);
  });
}
