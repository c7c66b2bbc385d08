/** The viewer's chart of use against capacity. */

import { element } from '../../src/page/element.ts';
import { amountText, type ResourceReport, type UsagePoint } from '../cluster/load/usage-log.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import type { Recording } from '../scenario/recording/recording.ts';
import { Tracks } from './tracks.ts';

/** More rows would hide the rest of the page. The fullest resources are shown. */
const rowsMax = 12;

/** Returns a chart of the use of each resource. The height of a row is its capacity, and red marks saturation. */
export function resourceChart(recording: Recording, moveTo: (at: number) => void): Tracks {
  const tracks = new Tracks('resources', 'Use against capacity', recording, moveTo);
  const { resources = [] } = recording.report;
  const shown = resources
    .toSorted((a, b) => b.saturated.length - a.saturated.length || shareOf(peakOf(b)) - shareOf(peakOf(a)))
    .slice(0, rowsMax);
  for (const one of shown) {
    const detail = element('span', {}, `${one.resource}: at most ${pointText(one, peakOf(one))}`);
    tracks.add(one.subject, barsOf(one, tracks, recording.endMillis), detail, 'chart');
  }
  tracks.section.hidden = resources.length === 0;
  return tracks;
}

function barsOf(report: ResourceReport, tracks: Tracks, endMillis: number): readonly HTMLElement[] {
  const { intervalMillis, points, saturated } = report;
  return points.flatMap((point, i) => {
    if (point === null) return [];
    const [from, until] = [i * intervalMillis, Math.min(endMillis, (i + 1) * intervalMillis)];
    const isSaturated = saturated.some(
      ({ fromMillis, untilMillis }) => fromMillis < until && from < untilMillis,
    );
    const title = `${secondsText(from, 3)}: ${pointText(report, point)}`;
    const share = `--share:${(100 * Math.min(1, shareOf(point))).toFixed(1)}%`;
    return tracks.segment(from, until, isSaturated ? 'use saturated' : 'use', title, share);
  });
}

function pointText({ unit }: ResourceReport, { use, capacity }: UsagePoint): string {
  return `${amountText(use, unit)} of ${amountText(capacity, unit)}`;
}

function shareOf({ use, capacity }: UsagePoint): number {
  return use / capacity;
}

function peakOf({ points }: ResourceReport): UsagePoint {
  return points.filter((point) => point !== null).reduce((a, b) => (shareOf(b) > shareOf(a) ? b : a));
}
