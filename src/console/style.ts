import { pageStyle } from '../page/style.ts';
import { podStates, type PodState } from '../diagnosis/pod-states.ts';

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
header { position: sticky; top: 0; z-index: 2; display: flex; flex-wrap: wrap; gap: 8px 18px; align-items: center; background: var(--panel); border-bottom: 1px solid var(--line); padding: 10px 24px; }
header h1 { letter-spacing: -.01em; }
[hidden] { display: none !important; }
nav { display: flex; gap: 2px; }
nav a { padding: 5px 11px; border-radius: 6px; color: var(--faint); font-weight: 500; text-decoration: none; }
nav a:hover { color: var(--text); }
nav a[aria-current] { background: color-mix(in srgb, var(--accent) 13%, transparent); color: var(--accent); }
nav a:focus-visible, #log:focus-visible { outline: 2px solid var(--accent); }
header .facts { display: flex; flex-wrap: wrap; justify-content: end; gap: 0 16px; flex: 1; font-size: 13px; color: var(--faint); }
header .facts b { color: var(--text); font-weight: 600; font-variant-numeric: tabular-nums; }
header .bad b { color: var(--bad); }
#filter { width: 190px; }
.stale .facts, .stale section > :not(.head) { opacity: 0.5; }
main { display: grid; grid-template-columns: minmax(0, 1fr); gap: 16px; padding: 16px 24px; }
main.detailed { grid-template-columns: minmax(0, 1fr) minmax(420px, 40%); }
section { margin: 0; padding: 14px 16px; }
.below { display: grid; grid-template-columns: minmax(0, 5fr) minmax(0, 3fr); gap: 16px; margin-top: 16px; align-items: start; }
.below > div, .lists { display: grid; grid-template-columns: minmax(0, 1fr); gap: 16px; }
.lists section { overflow-x: auto; }
.lists p { margin: 6px 0 0; }
main.detailed .below { grid-template-columns: minmax(0, 1fr); }
@media (max-width: 900px) { .below { grid-template-columns: minmax(0, 1fr); } }
aside section { position: sticky; top: 66px; max-height: calc(100vh - 84px); padding-top: 0; overflow: auto; overscroll-behavior: contain; }
.legend { display: flex; flex-wrap: wrap; gap: 2px 16px; margin: 0 0 12px; color: var(--faint); }
.legend .dot, td .dot, .named .dot { border-radius: 3px; margin-right: 6px; }
${podStates.map((state) => `.dot.${state} { background: var(--${state}); }`).join('\n')}
canvas { cursor: default; touch-action: auto; border-radius: 4px; }
canvas:focus-visible { outline-offset: 4px; }
#tip { position: fixed; z-index: 3; pointer-events: none; max-width: 420px; padding: 4px 10px; border-radius: 6px; background: var(--text); color: var(--panel); font-size: 13px; overflow-wrap: anywhere; }
td { overflow-wrap: break-word; }
aside td, .scroll td:not(.time, .number, .state, .dots), .path, .objects td:first-child { overflow-wrap: anywhere; }
td.dots { width: 18px; }
td.about { max-width: 250px; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; padding-right: 16px; }
td .note { font-size: 13px; }
.reason { font-weight: 500; }
td.time, td.number { white-space: nowrap; color: var(--faint); }
.state { white-space: nowrap; }
th.number, td.number { text-align: right; }
tr + tr td { border-top: 1px solid color-mix(in srgb, var(--line) 55%, transparent); }
th, td { padding: 5px 12px 5px 0; } th:last-child, td:last-child { padding-right: 0; }
.scroll { position: relative; max-height: 330px; overflow: auto; }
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
.head { position: sticky; top: 0; z-index: 1; padding: 14px 0 10px; background: var(--panel); }
.named { display: flex; align-items: baseline; }
.named .dot { flex: none; margin-right: 8px; }
aside section > div > .named { padding: 3px 0; }
.badge { display: inline-block; margin-left: 8px; padding: 0 7px; border-radius: 9px; background: color-mix(in srgb, var(--bad) 12%, transparent); color: var(--bad); font-size: 12.5px; }
.objects th { white-space: nowrap; font-size: 13px; border-bottom: 1px solid var(--line); }
.objects th, .objects td { padding: 7px 18px 7px 0; }
.objects td:first-child { min-width: 170px; }
.objects .meter { min-width: 150px; }
@media (min-width: 721px) { .dense td + td { white-space: nowrap; } }
@media (min-width: 1001px) { main.detailed .dense tr > :nth-child(n + 6), main.detailed .dense tr > :nth-child(3) { display: none; } }
.properties th { width: 92px; max-width: 150px; font-weight: 400; overflow-wrap: break-word; }
.properties tr + tr th, .properties tr + tr td { border-top: 0; }
.properties th, .properties td { padding-top: 3px; padding-bottom: 3px; }
aside button.link { color: var(--accent); }
.meter .bar { width: 100%; max-width: 260px; height: 5px; margin: 3px 0; }
.meter .bar i { background: var(--accent); }
.meter .bar.high i { background: var(--failing); }
.container { margin-top: 8px; padding: 9px 12px 7px; border: 1px solid var(--line); border-radius: 8px; overflow-wrap: anywhere; }
.container > b { margin-right: 8px; font-weight: 600; }
.container th { width: 79px; }
.message { max-height: 6em; overflow: auto; white-space: pre-wrap; }
.controls { display: flex; flex-wrap: wrap; gap: 6px 14px; align-items: center; margin-bottom: 8px; }
.controls select { flex: 1; min-width: 0; width: 90px; }
.controls label { display: flex; gap: 5px; align-items: center; cursor: pointer; }
.controls label:has(:disabled) { color: var(--faint); cursor: default; }
#log { max-height: 38vh; margin: 0; padding: 10px 12px; overflow: auto; border-radius: 8px; background: #0d1218; color: #dbe3ec; color-scheme: dark; font: 12px/1.5 ui-monospace, Menlo, Consolas, monospace; white-space: pre-wrap; overflow-wrap: anywhere; }
#log-note { font-size: 13px; }
aside h2 { margin-top: 22px; }
aside p { margin: 4px 0; overflow-wrap: anywhere; }
#login { max-width: 460px; margin: 14vh auto 0; padding: 28px 32px; }
#login h1 { font-size: 22px; margin-bottom: 6px; }
#login label { display: block; margin: 18px 0 6px; font-weight: 600; }
#login input { width: 100%; padding: 8px 10px; }
#login button { margin-top: 12px; padding: 7px 18px; background: var(--accent); border-color: var(--accent); color: var(--panel); font-weight: 600; }
#login code { font-size: 12.5px; background: var(--tile); border-radius: 4px; padding: 2px 5px; overflow-wrap: anywhere; }
.problem { color: var(--bad); margin: 12px 0 0; }
main .problem { margin: 0 0 16px; padding: 9px 14px; border-radius: 8px; background: color-mix(in srgb, var(--bad) 10%, var(--panel)); }
@media (max-width: 1000px) {
  header { position: static; }
  header .facts { order: 1; flex-basis: 100%; justify-content: start; }
  #filter { margin-left: auto; }
  main.detailed { grid-template-columns: minmax(0, 1fr); }
  body:has(main.detailed) { overflow: hidden; }
  aside section { position: fixed; inset: 0; z-index: 4; max-height: none; border: 0; border-radius: 0; }
}
@media (max-width: 720px) {
  header { gap: 8px 10px; padding: 10px 12px; }
  nav { order: 2; flex-basis: 100%; gap: 0; }
  nav a { flex: auto; padding: 9px 4px; text-align: center; }
  header .facts { gap: 0 14px; }
  #filter { flex: 1; width: 0; }
  input, select { font-size: 16px; }
  #logout, #filter, .controls > *, .head button { min-height: 38px; }
  .head button { min-width: 42px; }
  main { padding: 12px; }
  section { padding: 12px; }
  aside section { padding: 0 14px 24px; }
  .below, .below > div, .lists { gap: 12px; }
  .below { margin-top: 12px; }
  .bar { width: 56px; }
  .badge { margin-left: 0; }
  .scroll td > button.link { margin-right: 8px; }
  #log { max-height: 60vh; }
  #login { margin: 8vh 12px 0; padding: 22px 18px; }
  .objects thead, .objects td.empty, .dense td:last-child { display: none; }
  .objects, .objects tbody, .events { display: block; }
  .objects tr { display: grid; grid-template-columns: repeat(2, minmax(0, 1fr)); gap: 6px 14px; padding: 11px 0; }
  .objects.dense tr { grid-template-columns: repeat(3, minmax(0, 1fr)); }
  .events tr { display: grid; grid-template-columns: auto minmax(0, 1fr); gap: 0 10px; padding: 6px 0; }
  .objects tr + tr, .events tr + tr { border-top: 1px solid var(--line); }
  .objects tr td, .events tr td { max-width: none; padding: 0; border: 0; overflow-wrap: anywhere; }
  .objects td:first-child, .objects td:has(.path), .events td:last-child { grid-column: 1 / -1; }
  .objects.dense td:has(.warning) { grid-column: span 2; }
  .objects td[data-label]::before { content: attr(data-label); display: block; color: var(--faint); font-size: 12px; }
  .objects .meter { min-width: 0; }
}
@media (hover: none) { #tip { display: none; } }
@media (prefers-reduced-motion: reduce) { .bar i { transition: none; } }
`;
