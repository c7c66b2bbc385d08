import { mkdtempSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { RandomStreams } from '../../../sim/engine/core/random-streams.ts';
import { runLive } from '../../../sim/live/run-live.ts';
import { generateKills } from '../../../bench/soak/generate-kills.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { bundleWithBugs } from './planted-bugs.ts';

/** A short version of `npm run soak`. Finding rare bugs takes hundreds of cycles. */
describe('members that are killed while clients write', { timeout: 240_000 }, () => {
  let directory: string;
  let memberWith: (bug: string) => string[];

  beforeAll(async () => {
    directory = mkdtempSync(resolve('dist/planted-'));
    memberWith = await bundleWithBugs(directory);
  }, 240_000);

  afterAll(() => rmSync(directory, { recursive: true }));

  function soak(bug: string, members: number, settings = {}) {
    const raw = generateKills(new RandomStreams(1).stream('kills'), { cycles: 3, members, workers: 4 });
    const scenario = readScenario({ ...raw, cluster: { ...raw.cluster, ...settings } }, 'soak.yaml', '.');
    return runLive(scenario, {
      seed: 1,
      command: memberWith(bug),
      directory: mkdtempSync(`${directory}/run-`),
      isPaced: true,
    });
  }

  it.each([1, 3])('keep all guarantees in a store of %i', async (members) => {
    const report = await soak('none', members);
    // Every store has these checkers, which read the state that only a simulation exposes.
    const skippedCheckers = [
      'log-matching',
      'state-machine-safety',
      'leader-completeness',
      'durable-before-ack',
      'vote-rules',
      'commit-rules',
      'read-index-rules',
      'monotonic',
      'auth-rules',
      'version-rules',
    ];
    expect(report).toMatchObject({ violations: [], skippedCheckers });
    expect(report.untested).toBeUndefined();
    expect(report.faults['kill']).toBeGreaterThanOrEqual(3);
    expect(report.events).toBeGreaterThan(200);
  });

  // With rare backend commits, the log has the only copy of the latest writes.
  it.each(['ack-before-write', 'recovery-drops-unapplied-entries'])(
    'are caught losing acknowledged writes with the bug %s',
    async (bug) => {
      const { violations } = await soak(bug, 1, { 'backend-commit': '60s' });
      expect(violations.map(({ checker }) => checker)).toEqual(
        expect.arrayContaining(['no-lost-ack', 'linearizable']),
      );
      if (bug === 'recovery-drops-unapplied-entries')
        expect(violations.map(({ message }) => message).join('\n')).toMatch(/revision of server-1 fell from/);
    },
  );

  it('are caught resetting the versions of keys at recovery', async () => {
    const { violations } = await soak('recovery-resets-versions', 1);
    const message = violations.find(({ checker }) => checker === 'linearizable')?.message;
    const wrongVersion = /has version (\d+) and create revision (\d+), instead of (\d+) and \2$/;
    expect(message).toMatch(wrongVersion);
    // The version restarts at 1, and each put that the member replays from its log raises it again.
    const [, version, , correct] = wrongVersion.exec(message).map(Number);
    expect(version).toBeGreaterThanOrEqual(2);
    expect(version).toBeLessThan(correct);
  });
});
