import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, it } from 'vitest';

import { BuildContext } from '../../src/host/images/build-context.ts';
import { withBuiltLayout } from '../../src/host/images/image-build.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-context-'));
afterAll(() => rmSync(directory, { recursive: true }));
const files = ['#a', '-C', '.env', 'a.log', 'a\\tb', 'app/.env', 'app/b.log', 'app/lib/c.js', '{a,b}'];
for (const file of files) {
  mkdirSync(dirname(join(directory, file)), { recursive: true });
  writeFileSync(join(directory, file), '');
}

function findIgnored(content) {
  writeFileSync(join(directory, '.dockerignore'), content);
  const listed = new Set(new BuildContext(directory).list().map(String));
  return files.filter((file) => !listed.has(file));
}

it.each([
  ['.env', ['.env']],
  ['**/.env', ['.env', 'app/.env']],
  ['*.log', ['a.log']],
  ['**.log', ['a.log', 'app/b.log']],
  ['/app/lib/\n./x/../?.l[m-p]g', ['a.log', 'app/lib/c.js']],
  ['app/**/*.js', ['app/lib/c.js']],
  ['app\n! app/lib/c.js', ['app/.env', 'app/b.log']],
  ['app\n!**/*.js\n!*/b.log', ['app/.env']],
  ['!.env\n.env', ['.env']],
  ['#a\n.env # comment\n.\n/', []],
  [' #a\n{a,b}\na\\\\tb', ['#a', 'a\\tb', '{a,b}']],
  ['\uFEFF.env\r\n\r\n  a.log \r\n', ['.env', 'a.log']],
  [Buffer.from('\uFEFF.env\r\n', 'utf16le'), ['.env']],
])('ignores the matches of %j', (content, expected) => {
  expect(findIgnored(content)).toEqual(expected);
});

it.each(['!', '[a', '[z-a]', 'a\\'])('rejects the pattern %s', (pattern) => {
  expect(() => findIgnored(`.env\n${pattern}`)).toThrow(/invalid pattern .*\.dockerignore:2/);
});

it('packs only the remaining files, with their directories', async () => {
  findIgnored('*\n!app/lib\n!-C\n!a\\\\tb');
  await withBuiltLayout({ directory, name: 'app:1', architecture: 'amd64', config: {} }, async (layout) => {
    const blobOf = ({ digest }) => join(layout, 'blobs', digest.replace(':', '/'));
    const { manifests } = JSON.parse(readFileSync(join(layout, 'index.json'), 'utf8'));
    const { layers } = JSON.parse(readFileSync(blobOf(manifests[0]), 'utf8'));
    const listing = execFileSync('tar', ['--quoting-style=literal', '-tf', blobOf(layers[0])]);
    expect(String(listing)).toBe('./\n./-C\n./a\\tb\n./app/\n./app/lib/\n./app/lib/c.js\n');
  });
});
