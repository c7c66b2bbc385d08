import { expect, it } from 'vitest';

import { actions } from '../../sim/scenario/action-registry.ts';
import { readPage } from './pages.ts';

const pages = [
  'reference/scenarios',
  'reference/managed-clusters',
  'reference/controller-tests',
  'design/internal-scenarios',
];

it('describes every action of a scenario', () => {
  const text = pages.map((page) => readPage(`docs/${page}.md`)).join('');
  const names = actions.map(({ name }) => name);
  expect(names.filter((name) => !new RegExp(`\`${name}[\`:]`).test(text))).toEqual([]);
});
