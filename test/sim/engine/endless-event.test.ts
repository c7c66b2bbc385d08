import { expect, it } from 'vitest';

import { runWatched } from '../../../sim/runner/watchdog.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from './engine.ts';

it('fails a run without guests in which an event never ends', async () => {
  const parsed = parseScenario(
    'name: idle\ncluster: {servers: 1, agents: 0}\nexpect: {always: []}\nduration: 1s\n',
    'idle.yaml',
    () => '',
  );
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  let isWatched = false;
  const report = await simulate(parsed.value, {
    seed: 1,
    engine: {
      ...engine,
      runWatched(_limitMillis, run) {
        isWatched = true;
        return runWatched(200, run);
      },
    },
    onLog() {
      if (isWatched) for (;;);
    },
  });
  expect(report.violations).toMatchObject([{ message: expect.stringContaining('an event did not end') }]);
});
