import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';

import { readPage, root } from './pages.ts';

const manual = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.md'))
  .map((name) => `docs/${name}`);
const pages = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'examples/README.md',
  ...manual,
];

const proseOf = (page) => readPage(page).replaceAll(/^```[\s\S]*?^```$/gm, '');

function anchorsOf(page) {
  return [...proseOf(page).matchAll(/^#+ (.*)$/gm)].map(([, heading]) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

function linksOf(page) {
  return [...proseOf(page).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)/g)].map(([, path, anchor]) => ({
    target: path === '' ? page : join(dirname(page), path),
    anchor,
  }));
}

describe.each(pages)('%s', (page) => {
  it('links only to files and headings that exist', () => {
    const broken = linksOf(page).filter(
      ({ target, anchor }) =>
        !existsSync(join(root, target)) || (anchor !== undefined && !anchorsOf(target).includes(anchor)),
    );
    expect(broken).toEqual([]);
  });

  it('names only source paths that exist', () => {
    const paths = proseOf(page).match(/(?<=`)(src|sim|bench|test|examples|\.ci)\/[\w./-]*(?=`)/g) ?? [];
    expect(paths.filter((path) => !existsSync(join(root, path)))).toEqual([]);
  });

  it('never fetches the unrelated package named drydock from the npm registry', () => {
    const commands = readPage(page).match(/^```[\s\S]*?^```$/gm) ?? [];
    expect(commands.join('\n')).not.toMatch(/\b(npx|npm (i|install|exec)) (-\S+ )*drydock(@|\s)/);
  });
});

it('has a section of the changelog for this version, and the commit of each earlier release', () => {
  const changelog = readPage('CHANGELOG.md');
  expect(changelog).toContain(`\n## ${JSON.parse(readPage('package.json')).version}\n`);
  for (const commit of readPage('.ci/released-commits').trim().split('\n'))
    expect(changelog).toContain(`Commit \`${commit.slice(0, 8)}\``);
});

it('lists every page of the manual in an index', () => {
  const indexes = ['README.md', 'docs/README.md', 'docs/reference/cli/README.md'];
  const listed = new Set(indexes.flatMap(linksOf).map(({ target }) => target));
  expect(manual.filter((page) => !listed.has(page))).toEqual([]);
});
