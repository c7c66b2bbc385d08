import { expect, it } from 'vitest';

import { runPolicy } from './run-policy.ts';
import { writeFile } from './traces/files.ts';

it('averages the latency between the pods of peers over time', async () => {
  const jobs = writeFile('submit,run,pods,app\n0,100,1,web\n0,100,3,db\n');
  const traffic = writeFile('from,to,rate\nweb,db,1\n');
  const series = writeFile('time,from,to,latency\n0,zone-0,zone-1,30\n75,zone-0,zone-1,90\n');
  const { metrics } = await runPolicy(
    'fcfs',
    `${jobs},labels=app,traffic=${traffic},series=${series}`,
    '2x2c8g,zones=2',
  );
  // One of the three pods of db shares the node of web.
  expect(metrics['traffic-latency']).toBeCloseTo((2 / 3) * 45);
});
