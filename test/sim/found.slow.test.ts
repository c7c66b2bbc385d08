import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { parseScenario } from '../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../sim/scenario/simulation.ts';
import { engine } from './engine.ts';

/**
 * Reduced regression scenarios for past bugs. Each file's header describes the
 * bug and gives the seed to run, as in `seed 23.` The swarm now generates different scenarios from those
 * seeds.
 */
const directory = 'test/sim/found';

/** The faults and probes that each run must still reach. */
const reaches: Readonly<Record<string, readonly string[]>> = {
  'adoption-before-cache.yaml': ['event-delayed'],
  'agent-start-read-error.yaml': [],
  'daemon-under-pressure.yaml': ['exempt-failed-daemon-pod'],
  'append-overtakes-after-snapshot.yaml': ['sync-slow', 'snapshot-installed'],
  'assumed-pod-relabelled.yaml': ['event-delayed'],
  'budget-ignores-scale.yaml': [],
  'budget-without-controller.yaml': ['crash', 'write-rejected'],
  'claim-replaced.yaml': ['event-delayed'],
  'claim-replaced-while-binding.yaml': ['event-delayed'],
  'corruption-before-lost-write.yaml': ['write-misdirected', 'crash-at-point', 'restarted-from-log'],
  'creation-never-observed.yaml': [],
  'cronjob-stale-jobs.yaml': ['event-delayed'],
  'endpoints-stay-stale.yaml': ['event-delayed'],
  'ephemeral-claim-missing.yaml': ['write-delayed'],
  'expectations-outlive-expiry.yaml': ['event-delayed'],
  'half-bound-volume.yaml': ['write-delayed'],
  'job-counts-refused-pods.yaml': [],
  'job-keeps-surplus-pod.yaml': ['write-delayed'],
  'job-reruns-completed-pod.yaml': ['event-delayed'],
  'late-unschedulable.yaml': ['write-delayed'],
  'many-waiting-volumes.yaml': ['event-delayed'],
  'namespace-recreated.yaml': ['event-delayed'],
  'new-member-unknown-leader.yaml': [],
  'nomination-withdrawn.yaml': ['pod-preempted'],
  'nominations-never-rest.yaml': ['pod-preempted'],
  'orphaned-revision.yaml': ['event-delayed'],
  'parallel-namesake.yaml': [],
  'preemption-alternates-in-zone.yaml': ['pod-preempted'],
  'preemption-becomes-possible.yaml': [],
  'quota-stalls-replicaset.yaml': [],
  'recreate-stalls.yaml': [],
  'reboot-reruns-container.yaml': ['crash'],
  'replacement-for-orphan.yaml': ['event-delayed'],
  'revision-before-resize.yaml': ['event-delayed'],
  'restarted-node.yaml': ['crash'],
  'second-replicaset.yaml': ['event-delayed'],
  'join-after-upgrade.yaml': ['version-raised'],
  'preemption-never-ends.yaml': ['pod-preempted'],
  'orphaned-replicaset.yaml': ['event-delayed', 'dependent-orphaned'],
  'duplicate-template.yaml': [],
  'all-peers-replaced.yaml': ['concurrent-membership-changes'],
  'rot-behind-reader.yaml': ['rot'],
  'snapshot-sent-twice.yaml': ['snapshot-installed', 'crash'],
  'progress-behind-events.yaml': ['pause', 'leader-elected'],
  'rot-during-start.yaml': ['rot'],
  'second-revision.yaml': ['event-delayed'],
  'shared-claim.yaml': ['event-delayed'],
  'shrunk-job-stalls.yaml': [],
  'slow-leader.yaml': ['packet-held', 'leader-stepped-down'],
  'snapshot-while-one-waits.yaml': ['sync-slow', 'snapshot-installed'],
  'statefulset-status-blocked.yaml': [],
  'statefulset-status-loop.yaml': ['event-delayed'],
  'terminating-volume.yaml': ['write-rejected'],
};

describe('regression scenarios', () => {
  for (const file of readdirSync(directory)) {
    const text = readFileSync(`${directory}/${file}`, 'utf8');
    const seed = Number(must(/seed (\d+)\./.exec(text), () => `${file} does not specify its seed`)[1]);
    it(`${file}, seed ${seed}`, async () => {
      const parsed = parseScenario(text, file, () => '');
      if (!parsed.ok) throw new Error(parsed.error.join('\n'));
      const warn = vi.spyOn(process, 'emitWarning');
      onTestFinished(() => warn.mockRestore());
      const report = await simulate(parsed.value, { seed, engine });
      expect(report).toMatchObject({ verdict: 'passed', violations: [] });
      expect(warn).not.toHaveBeenCalled();
      expect(Object.keys({ ...report.faults, ...report.probes })).toEqual(
        expect.arrayContaining(reaches[file]),
      );
    });
  }
});
