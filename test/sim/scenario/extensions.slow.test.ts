import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { assertScenario, runScenario, shrinkScenario, sweepScenario } from '../../../sim/runner/api.ts';

const baseDirectory = mkdtempSync(join(tmpdir(), 'drydock-extensions-'));
afterAll(() => rmSync(baseDirectory, { recursive: true }));

// An extension object keeps a run on this thread, so these tests need no build.
const scenarioWith = (extensions: unknown[], others = {}) => ({
  name: 'own',
  extensions,
  cluster: { store: 1, tick: '20ms' },
  expect: {},
  duration: '500ms',
  ...others,
});

const counting = {
  actions: { add: { schema: { type: 'integer' }, perform: (n, { report }) => report('added', n) } },
  checkers: {
    'no-seven': () => ({
      factTypes: ['reported'],
      observe: ({ value }) => (value === 7 ? 'seven was added' : undefined),
    }),
  },
};
const failing = scenarioWith([counting], {
  timeline: [1, 7, 2].map((add) => ({ at: '+10ms', add })),
  expect: { always: ['no-seven'] },
});

describe('an extension', () => {
  it('fails a test with the seed and how to replay it', async () => {
    await expect(assertScenario(failing, { seeds: { from: 4, to: 9 } })).rejects.toThrow(
      /^scenario own failed with seed 4\n.*add: 1.*\n.*add: 7.*\n.*no-seven at .*seven was added\n.*seed: 4/,
    );
  });

  it('runs while the test uses fake timers', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    expect(await runScenario(failing)).toMatchObject({ violations: [{ checker: 'no-seven' }] });
  });

  it('is swept and shrunk', async () => {
    expect(await sweepScenario(failing, { seeds: 2 })).toMatchObject({
      runs: 2,
      passed: 0,
      failed: [{ seed: 1 }, { seed: 2 }],
    });
    const { scenario, minimal } = await shrinkScenario(failing);
    expect({ minimal, ...scenario }).toMatchObject({
      minimal: true,
      timeline: [{ add: 7 }],
      extensions: [counting],
    });
  });

  it('in a file has new variables in each run, and its store operations are checked', async () => {
    writeFileSync(
      join(baseDirectory, 'own.ts'),
      `let runs: number = 0;
      export const checkers = { fresh: () => ({ finish: () => (++runs > 1 ? 'stale' : undefined) }) };
      export const workloads = { writer: { actors: (key) => [{ name: 'one', async run({ clock }, { store, stopped }) {
        for (; !stopped(); await clock.sleep(20)) await store.perform({ type: 'put', key, value: store.newValue() });
      } }] } };`,
    );
    const others = {
      workload: { writer: 'k' },
      expect: { always: ['fresh', 'no-lost-ack'] },
      duration: '1s',
    };
    const result = await runScenario(scenarioWith(['own.ts', counting], others), {
      baseDirectory,
      checkDeterminism: true,
    });
    expect(result).toMatchObject({ violations: [], checkers: { fresh: 'held', 'no-lost-ack': 'held' } });
  });

  it.each([
    ['the real network', () => get('http://127.0.0.1:21500/')],
    ['the real file', () => readFileSync(join(baseDirectory, 'none'))],
    ['the current time', () => Date.now()],
  ])('fails the run if it uses %s, even if it catches the error', async (message, use) => {
    const attempt = (): void => {
      try {
        use();
      } catch {}
    };
    const extension = {
      actions: { escape: { perform: (_, { sleep }) => sleep(1).then(attempt) } },
      workloads: {
        escape: { actors: () => [{ name: 'one', run: ({ clock }) => clock.sleep(1).then(attempt) }] },
      },
      checkers: { escape: () => ({ finish: attempt }) },
    };
    const uses = {
      action: { timeline: [{ at: '1ms', escape: true }] },
      workload: { workload: { escape: true } },
      checker: { expect: { always: ['escape'] } },
    };
    for (const [kind, others] of Object.entries(uses)) {
      const { violations } = await runScenario(scenarioWith([extension], others));
      expect(violations[0]?.message).toContain(`${kind} escape tried to use ${message}`);
    }
  });

  it.each([
    [{}, {}, 'export at least one'],
    ['missing.ts', {}, 'does not exist'],
    [{ actions: { crash: { perform() {} } } }, {}, 'action crash has a name that is already in use'],
    [{ actions: { a: { schema: { type: 'x' }, perform() {} } } }, {}, 'action a has an invalid schema'],
    [{ checkers: { a: () => ({}) } }, {}, 'observe or finish'],
    [counting, { timeline: [{ at: '1s', add: 'x' }] }, 'timeline[0].add is "x"; expected an integer'],
  ])('is validated before the run (%#)', async (extension, others, message) => {
    await expect(runScenario(scenarioWith([extension], others))).rejects.toThrow(message);
  });
});
