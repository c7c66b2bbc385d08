/**
 * src/page/ holds what all of drydock's web pages share: the light and dark styles, and helpers that create
 * elements. It depends only on the DOM.
 */
export const pageStyle = `
:root {
  color-scheme: light dark;
  --text: #1c2430; --faint: #5d6b7c; --line: #d7dee6; --page: #f5f7f9; --panel: #ffffff; --accent: #1f6feb;
  --bad: #c62828; --fault: #e8890c; --message: #8a97a6; --leader: #1a8f5a; --candidate: #d99a06;
  --follower: #7d93ad; --down: #c9d1d9;
}
@media (prefers-color-scheme: dark) {
  :root {
    --text: #e4e9ef; --faint: #93a1b1; --line: #2b3440; --page: #11161c; --panel: #19202a; --accent: #6ea8fe;
    --bad: #ff7b72; --fault: #f0a33c; --message: #66768a; --leader: #3fb97c; --candidate: #e3b341;
    --follower: #5f7690; --down: #38424e;
  }
}
* { box-sizing: border-box; }
body { margin: 0; font: 14px/1.45 system-ui, sans-serif; color: var(--text); background: var(--page); }
h1 { font-size: 17px; margin: 0; }
h2 { font-size: 13px; margin: 0 0 8px; color: var(--faint); font-weight: 600; text-transform: uppercase; letter-spacing: .04em; }
button, select, input { font: inherit; color: inherit; background: var(--page); border: 1px solid var(--line); border-radius: 6px; padding: 4px 10px; }
button { cursor: pointer; }
button:hover { border-color: var(--accent); }
button:focus-visible, input:focus-visible, select:focus-visible, canvas:focus-visible { outline: 2px solid var(--accent); outline-offset: 1px; }
section { background: var(--panel); border: 1px solid var(--line); border-radius: 10px; padding: 12px 14px; margin-bottom: 16px; }
canvas { display: block; width: 100%; touch-action: none; }
table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
caption { position: absolute; left: -9999px; }
th { text-align: left; font-weight: 500; color: var(--faint); }
th, td { padding: 2px 8px 2px 0; vertical-align: top; }
.dot { display: inline-block; width: 10px; height: 10px; border-radius: 50%; margin-right: 6px; }
.note { color: var(--faint); }
[role=status] { min-height: 1.4em; }
kbd { border: 1px solid var(--line); border-radius: 4px; padding: 0 4px; font-size: 12px; }
`;
