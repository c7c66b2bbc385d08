import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

import { findUnreachedDirectories, renderMissedCatches, renderMisses } from '../../bench/coverage/report.ts';
import { findSites } from '../../bench/coverage/sites.ts';

const source = `// µ → offsets count UTF-16 units
function used(x) {
  if (x) return 1;
  try { return x === 0 ? 2 : 3; } catch { return 4; }
}
function unused() {
  return () => 5;
}
used(0);`;

const measure = `
const session = new inspector.Session();
session.connect();
session.post('Profiler.enable');
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
vm.runInThisContext(${JSON.stringify(source)}, 'sample');
session.post('Profiler.takePreciseCoverage', (_, { result }) =>
  console.log(JSON.stringify(result.find(({ url }) => url === 'sample').functions)));`;
const coverage = JSON.parse(execFileSync(process.execPath, ['-e', measure], { encoding: 'utf8' }));

it('lists the functions and branches that V8 never ran, and the files that it never loaded', () => {
  const text = renderMisses([
    { path: 'a/b.ts', source, isLoaded: true, sites: findSites(source, coverage) },
    { path: 'a/c.ts', source, isLoaded: false, sites: findSites(source, []) },
  ]);
  expect(text.match(/\d: \w+/g)).toEqual([
    '3: branch',
    '4: branch',
    '4: catch',
    '6: function',
    '7: function',
  ]);
  expect(text).toMatch(/all\D+33 % of 3\D+33 % of 3\D+0 % of 1\D+3/);
  expect(text).toContain('a/c.ts: not loaded');
});

it('reports the share of functions with and without real-host code', () => {
  const text = renderMisses(
    ['proxy-table', 'nftables-table'].map((name, i) => ({
      path: `src/proxy/${name}.ts`,
      source,
      isLoaded: true,
      sites: [{ kind: 'function', offset: 0, hasRun: i === 0, hasRunInSeed: i === 0 }],
    })),
  );
  expect(text).toMatch(/all\D+50 % of 2\D+0\D+100 % of 1/);
  expect(text).toContain('nftables-table.ts: needs a real host');
});

const files = [
  { path: 'src/a/ran/b.ts', source, isLoaded: true, sites: findSites(source, coverage) },
  { path: 'src/a/ran-at-load.ts', source, isLoaded: true, sites: findSites(source, [], coverage) },
  { path: 'src/absent/b.ts', source, isLoaded: false, sites: findSites(source, []) },
  { path: 'src/kubelet/runtime/cri/b.ts', source, isLoaded: false, sites: findSites(source, []) },
];

it('finds the directories that no seed ran, unless they need a real host', () => {
  expect(findUnreachedDirectories(files)).toEqual(['src/a', 'src/absent']);
});

it('lists the catch blocks that never ran, also in files that were not loaded', () => {
  expect(renderMissedCatches(files).match(/^\S+ \w+/gm)).toEqual(
    files.slice(0, 3).map(({ path }) => `${path}:4: catch`),
  );
});
