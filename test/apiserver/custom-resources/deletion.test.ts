import { expect, it } from 'vitest';

import { definitions, odd, odds, serving, version } from './odd-kind.ts';
import { settle } from '../test-platform.ts';

it('marks a deleted definition as Terminating while it has objects', async () => {
  const h = await serving(version({}));
  await h.must('POST', odds, odd({}, { metadata: { name: 'a', finalizers: ['example.com/hold'] } }));
  await h.must('DELETE', `${definitions}/odds.example.com`);
  await settle();
  const { status } = await h.must('GET', `${definitions}/odds.example.com`);
  expect(status.conditions.at(-1)).toMatchObject({
    type: 'Terminating',
    reason: 'InstanceDeletionInProgress',
  });
});
