import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { describe, expect, it } from 'vitest';

import { loadBehaviours } from '../../../sim/application/runner/application-input.ts';
import { renderTest } from '../../../sim/application/runner/application-text.ts';
import { withTimeLimit } from '../../../sim/runner/rendering/repository/limits.ts';
import { substitute } from '../../../sim/runner/rendering/repository/substitute.ts';
import { TestCache } from '../../../sim/runner/test-cache.ts';
import { emptyReport } from '../../../sim/application/test-report.ts';
import { markdownText, printableLines } from '../../../src/base/printable.ts';
import { parseSettings } from '../../../src/cli/commands/sim/test/options.ts';
import { writeTestOutput } from '../../../src/cli/commands/sim/test/output.ts';
import { loadBaseline } from '../../../src/cli/commands/sim/test/baseline.ts';
import { application, loadFrom, repository, settings } from './repository-files.ts';

const chart = { 'cluster/Chart.yaml': 'apiVersion: v2\nname: web\nversion: 1.0.0\n' };
const plain = { 'cluster/a.yaml': settings('a') };
const kustomization = (text) => ({ 'cluster/kustomization.yaml': text });
const git = (cwd, words) => execFileSync('git', words.split(' '), { cwd, stdio: 'ignore' });

function withLinks(files, links = {}) {
  const root = repository({
    '../out/map.yaml': settings('marker'),
    '.git/map.yaml': settings('marker'),
    ...files,
  });
  for (const [name, target] of Object.entries(links)) symlinkSync(target, join(root, name));
  return root;
}

function outcomeOf(root, options = {}) {
  try {
    const { names, gaps, catalog } = loadFrom(root, { file: 'cluster', ...options });
    return JSON.stringify([names, gaps, catalog.report]);
  } catch (error) {
    return error.message;
  }
}

describe.each(['../out', '.git'])('the files in %s', (out) => {
  const dependent = (url) => `name: web\nversion: 1.0.0\ndependencies: [{name: web, repository: "${url}"}]`;
  it.each([
    ['the named path', {}, { cluster: out }],
    ['a manifest', plain, { 'cluster/b.yaml': `../${out}/map.yaml` }],
    ['a compressed manifest', plain, { 'cluster/b.yaml.gz': `../${out}/map.yaml` }],
    ['a directory', plain, { 'cluster/b': `../${out}` }],
    [
      'the parent of a link',
      plain,
      { 'cluster/.up': '..', 'cluster/b.yaml': `.up/cluster/../${out}/map.yaml` },
    ],
    ['a file of a chart', chart, { 'cluster/note': `../${out}/map.yaml` }],
    ['a directory of a chart', chart, { 'cluster/templates': `../${out}` }],
    ['a values file', chart, { 'v.yaml': `${out}/map.yaml` }, { values: ['v.yaml'] }],
    ['a dependency', { 'cluster/Chart.yaml': dependent(`file://../${out}`) }],
    [
      'a stored chart',
      { 'cluster/Chart.yaml': dependent(''), 'store/Chart.yaml': 'name: web' },
      { 'store/note': `../${out}/map.yaml` },
      { charts: 'store' },
    ],
    [
      'a stored dependency',
      { 'cluster/Chart.yaml': dependent(''), 'store/Chart.yaml': dependent(`file://../${out}`) },
      {},
      { charts: 'store' },
    ],
    [
      'a base',
      { ...kustomization(`resources: [../${out}]`), [`${out}/kustomization.yaml`]: 'resources: [map.yaml]' },
    ],
    ['a generator', kustomization(`configMapGenerator: [{name: c, files: [../${out}/map.yaml]}]`)],
  ])('are not read as %s', (_, files, links = {}, options = {}) => {
    const outcome = outcomeOf(withLinks(files, links), options);
    expect(outcome).toContain('outside the repository');
    expect(outcome).not.toContain('marker');
  });

  it('are neither read nor written through the path of a flag', () => {
    const root = withLinks({}, { file: `${out}/map.yaml`, dangling: `${out}/new`, directory: out });
    expect(() => loadBaseline('--baseline', join(root, 'file'))).toThrow('through the link');
    expect(() => loadBehaviours(join(root, 'directory/map.yaml'))).toThrow('through the link');
    expect(() => new TestCache(join(root, 'directory'), 'runs')).toThrow('through the link');
    for (const name of ['file', 'dangling', 'directory/new/report'])
      expect(() => writeTestOutput('--sarif', join(root, name), '')).toThrow('through the link');
    expect(readFileSync(join(root, 'file'), 'utf8')).toContain('marker');
    expect(existsSync(join(root, out, 'new'))).toBe(false);
  });
});

it('confines a chart without Git', () => {
  const root = withLinks(chart, { 'cluster/note': '../../out/map.yaml' });
  rmSync(join(root, '.git'), { recursive: true });
  expect(outcomeOf(root)).toContain('outside the repository');
});

it('does not take the directory of temporary files for the repository of a copied pipe', () => {
  const root = withLinks({});
  const path = relative(tmpdir(), join(root, '../out'));
  writeFileSync(join(root, '../copy.yaml'), JSON.stringify(application('a', { path })));
  expect(outcomeOf(root, { file: '../copy.yaml' })).not.toContain('marker');
});

it("follows the user's paths and links, unless they are committed", () => {
  const root = withLinks(
    { ...plain, '.gitignore': 'built' },
    { inner: 'cluster', built: '../out', '../own': 'out' },
  );
  rmSync(join(root, '.git'), { recursive: true });
  git(root, 'init');
  for (const file of ['inner', '../out', '../own', 'built'])
    expect(loadFrom(root, { file }).names).toHaveLength(1);
  writeTestOutput('--junit', join(root, '../own/report'), '');
  new TestCache(join(root, 'cache'), 'runs').set('input', 'passed');
  expect(new TestCache(join(root, 'cache'), 'runs').get('input')).toBe('passed');
  git(root, 'add --force .');
  expect(outcomeOf(root, { file: 'built' })).toContain('through the link');
  expect(() => new TestCache(join(root, 'cache'), 'runs')).toThrow('Git tracks');
});

it('rejects excessive aliases before kustomize expands them', () => {
  const levels = Array.from({ length: 9 }, (_, i) => `a${i + 1}: &a${i + 1} [${`*a${i}, `.repeat(9)}x]`);
  const files = {
    ...kustomization('resources: [a.yaml]'),
    'cluster/a.yaml': `a0: &a0 x\n${levels.join('\n')}`,
  };
  expect(outcomeOf(repository(files))).toContain('excessive aliasing');
});

it('bounds patterns and replacements', () => {
  const value = 'a'.repeat(200);
  for (const operator of ['#', '##', '%', '%%'])
    expect(substitute(`\${A${operator}${'*a'.repeat(20)}*b}`, () => value)).toBe(value);
  expect(() => substitute(`\${A//a/\${A//a/${value}}}`, () => value)).toThrow('exceeds');
  expect(() => withTimeLimit('matching', 0.01, () => /(a+)+b/.test(value))).toThrow('matching took more');
});

it('prints names as text', () => {
  const text = 'x\n ::notice::y\u001B[31m\u009B\r##[error]';
  const report = { ...emptyReport(parseSettings({})), assumptions: [{ topic: 'input', text }] };
  expect(renderTest(report)).toContain(String.raw`x\n ::notice::y\u001b[31m\u009b\u000d\u0023#[error]`);
  expect(printableLines(text)).toContain('\n \\u003a:notice');
  expect(JSON.parse(printableLines(JSON.stringify(text)))).toBe(text);
  expect(markdownText('[a](b) <i>|')).toBe(String.raw`\[a\](b) \<i\>\|`);
});
