/** Shows the verdict of a pair and both of its runs on one time scale. The rest of the page shows one of them. */

import { element } from '../../src/page/element.ts';
import type { PageData } from '../scenario/recording/recording.ts';
import { shownVerdict } from '../scenario/shown-verdict.ts';
import { colorsOf } from './colors.ts';
import { Overview } from './overview.ts';

export function showsRemedy(): boolean {
  return new URLSearchParams(location.hash.slice(1)).get('run') === 'remedy';
}

export function pairPanel(first: PageData['recording'], pair: NonNullable<PageData['pair']>): HTMLElement {
  const second = pair.remedy.recording;
  const runs = [
    {
      id: 'outage',
      recording: first,
      text: `without the remedy: ${first.violations.length > 0 ? 'failed' : 'no outage'}`,
    },
    { id: 'remedy', recording: second, text: `with the remedy: ${shownVerdict(second.report)}` },
  ];
  const rows = runs.map(({ id, recording, text }) => {
    const overview = new Overview();
    overview.canvas.style.width = `${(100 * recording.endMillis) / Math.max(first.endMillis, second.endMillis)}%`;
    overview.canvas.setAttribute('role', 'img');
    overview.canvas.setAttribute('aria-label', text);
    const draw = (): void => overview.draw(recording, undefined, colorsOf(document.documentElement));
    requestAnimationFrame(draw);
    addEventListener('resize', draw);
    const onclick = (): void => {
      history.replaceState(null, '', `#run=${id}`);
      location.reload();
    };
    const isShown = (id === 'remedy') === showsRemedy();
    const button = element(
      'button',
      { type: 'button', id: `show-${id}`, 'aria-pressed': String(isShown), onclick },
      text,
    );
    return element('div', { className: 'pair-row' }, button, element('div', {}, overview.canvas));
  });
  return element(
    'section',
    { id: 'pair' },
    element('h2', {}, 'The outage and its remedy'),
    element('p', {}, pair.reason),
    ...rows,
    ...pair.changes.map((text) => element('div', { className: 'note' }, text)),
  );
}
