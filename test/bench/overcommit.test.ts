import { expect, it } from 'vitest';

import { endSeconds, runPolicy } from './run-policy.ts';
import { writeFile } from './traces/files.ts';

it.each([
  ['2', 100],
  ['', 200],
])('runs two jobs that use %j CPUs on an overcommitted node', async (use, seconds) => {
  const text = writeFile(`submit,run,cpu,cpu-use\n0,100,4,${use}\n0,100,4,${use}\n`);
  expect(endSeconds(await runPolicy('kube-default', text, '1x4c16g,overcommit=cpu=2'))).toEqual([
    seconds,
    seconds,
  ]);
  await expect(runPolicy('kube-default', text, '1x4c16g,overcommit=cpu=0')).rejects.toThrow('from 1 to 100');
});
