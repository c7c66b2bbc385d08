import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { readPage, root } from './pages.ts';

const filesIn = (directory) =>
  readdirSync(join(root, directory), { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : filesIn(path);
    return /\.(?:md|yaml|[jt]s)$/.test(path) ? path : [];
  });

/** Matches the value of `cluster`, in one line or as an indented block. */
const clusters = /^( *)cluster: ?(\{.*\}|(?:\n\1 +.*)+)/gm;

it('sets `timing` in every example of a cluster with servers', () => {
  const examples = ['README.md', ...['docs', 'examples', 'scenarios'].flatMap(filesIn)]
    .flatMap((file) => [...readPage(file).matchAll(clusters)].map((match) => ({ file, cluster: match[2] })))
    .filter(({ cluster }) => /\bservers:/.test(cluster));
  expect(examples.length).toBeGreaterThan(40);
  expect(examples.filter(({ cluster }) => !/\btiming:/.test(cluster))).toEqual([]);
});
