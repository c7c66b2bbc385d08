import { expect, it } from 'vitest';

import { SimulationThread } from '../../sim/runner/simulation-thread.ts';

const text = 'name: idle\ncluster: {store: 1}\nexpect: {always: [election-safety]}\nduration: 1s\n';
const source = { type: 'text', text, file: 'idle.yaml', directory: '.' } as const;

it.each([
  { retainedBytesMax: undefined, workers: 1 },
  { retainedBytesMax: 0, workers: 2 },
])(
  'runs two seeds on $workers workers with a limit of $retainedBytesMax bytes',
  async (test) => {
    const thread = new SimulationThread({ source, twice: false }, test.retainedBytesMax);
    try {
      const first = await thread.run(1);
      expect(first.verdict).toBe('passed');
      expect((await thread.run(1)).traceHash).toBe(first.traceHash);
      expect(thread.workersStarted).toBe(test.workers);
    } finally {
      await thread.terminate();
    }
  },
  120_000,
);
