import { pageStyle } from '../page/style.ts';
import { podStates, type PodState } from './pod-states.ts';

/** The light and dark colour of each pod state. Healthy states are muted, and problems stand out. */
const colors: Readonly<Record<PodState, readonly [light: string, dark: string]>> = {
  ready: ['#4aa883', '#3a9470'],
  starting: ['#8cc4f0', '#5b9bd0'],
  waiting: ['#e0a526', '#e3b341'],
  failing: ['#d5443e', '#f47067'],
  leaving: ['#c3b4dc', '#7d6b9e'],
  ended: ['#c6ced6', '#49535f'],
};

const variables = (scheme: 0 | 1): string =>
  podStates.map((state) => `--${state}: ${colors[state][scheme]};`).join(' ');

export const style = `${pageStyle}
:root { --tile: #eef1f4; --chosen: #1c2430; ${variables(0)} }
@media (prefers-color-scheme: dark) { :root { --tile: #202833; --chosen: #ffffff; ${variables(1)} } }
body { min-height: 100vh; }
header { position: sticky; top: 0; z-index: 2; display: flex; flex-wrap: wrap; gap: 8px 22px; align-items: center; background: var(--panel); border-bottom: 1px solid var(--line); padding: 10px 24px; }
header h1 { letter-spacing: -.01em; }
header .facts { display: flex; flex-wrap: wrap; gap: 4px 22px; flex: 1; color: var(--faint); }
header .facts b { color: var(--text); font-weight: 600; font-variant-numeric: tabular-nums; }
header .bad b { color: var(--bad); }
#filter { width: 230px; }
main { display: grid; grid-template-columns: minmax(0, 1fr); gap: 16px; padding: 16px 24px; }
main.detailed { grid-template-columns: minmax(0, 1fr) minmax(340px, 420px); }
@media (max-width: 1000px) { main.detailed { grid-template-columns: minmax(0, 1fr); } main.detailed aside { order: -1; } }
section { margin: 0; padding: 14px 16px; }
.below { display: grid; grid-template-columns: minmax(0, 5fr) minmax(0, 3fr); gap: 16px; margin-top: 16px; align-items: start; }
.below > div { display: grid; gap: 16px; }
main.detailed .below { grid-template-columns: minmax(0, 1fr); }
@media (max-width: 900px) { .below { grid-template-columns: minmax(0, 1fr); } }
aside section { position: sticky; top: 66px; max-height: calc(100vh - 84px); overflow: auto; }
.legend { display: flex; flex-wrap: wrap; gap: 2px 16px; margin: 0 0 12px; color: var(--faint); }
.legend .dot, td .dot { border-radius: 3px; margin-right: 6px; }
${podStates.map((state) => `.dot.${state} { background: var(--${state}); }`).join('\n')}
canvas { cursor: default; touch-action: auto; border-radius: 4px; }
canvas:focus-visible { outline-offset: 4px; }
#tip { position: fixed; z-index: 3; pointer-events: none; max-width: 420px; padding: 4px 10px; border-radius: 6px; background: var(--text); color: var(--panel); font-size: 13px; overflow-wrap: anywhere; }
td { overflow-wrap: break-word; }
td.dots { width: 18px; }
td.about { max-width: 250px; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; padding-right: 16px; }
td .note { font-size: 13px; }
.reason { font-weight: 500; }
td.time, td.number { white-space: nowrap; color: var(--faint); }
.state { white-space: nowrap; }
th.number, td.number { text-align: right; }
tr + tr td { border-top: 1px solid color-mix(in srgb, var(--line) 55%, transparent); }
th, td { padding: 5px 12px 5px 0; } th:last-child, td:last-child { padding-right: 0; }
.scroll { max-height: 330px; overflow: auto; }
button.link { padding: 0; max-width: 100%; border: 0; background: none; color: inherit; text-align: left; font-weight: 500; overflow-wrap: anywhere; }
button.link:hover { color: var(--accent); text-decoration: underline; }
tr.chosen button.link { color: var(--accent); }
.bar { position: relative; display: block; width: 120px; height: 8px; margin-top: 6px; border-radius: 4px; background: var(--tile); overflow: hidden; }
.bar i { position: absolute; inset: 0 auto 0 0; border-radius: 4px; background: var(--starting); transition: width .4s ease; }
.bar i + i { background: var(--ready); }
.warning { color: var(--bad); }
.state { font-weight: 600; } .state.moving { color: var(--accent); } .state.stuck, .state.silent { color: var(--bad); } .state.leader { color: var(--leader); }
.head { display: flex; gap: 12px; justify-content: space-between; align-items: start; }
.head h3 { margin: 0 0 2px; font-size: 16px; overflow-wrap: anywhere; }
.head { margin-bottom: 10px; }
aside h2 { margin-top: 22px; }
aside p { margin: 4px 0; overflow-wrap: anywhere; }
#login { max-width: 460px; margin: 14vh auto 0; padding: 28px 32px; }
#login h1 { font-size: 22px; margin-bottom: 6px; }
#login label { display: block; margin: 18px 0 6px; font-weight: 600; }
#login input { width: 100%; padding: 8px 10px; }
#login button { margin-top: 12px; padding: 7px 18px; background: var(--accent); border-color: var(--accent); color: var(--panel); font-weight: 600; }
#login code { font-size: 12.5px; background: var(--tile); border-radius: 4px; padding: 2px 5px; overflow-wrap: anywhere; }
.problem { color: var(--bad); margin: 12px 0 0; }
@media (prefers-reduced-motion: reduce) { .bar i { transition: none; } }
`;
