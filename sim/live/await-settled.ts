/** Waits for the application of a real run to start, and explains why it does not. */

import { setTimeout as sleep } from 'node:timers/promises';

import { allContainerStatuses } from '../../src/api/pods/all-containers.ts';
import { isPodReady, isPodTerminal } from '../../src/api/pods/state.ts';
import { jobs, pods } from '../../src/client/resources.ts';
import { whyUnsettled } from '../checks/operations/settled.ts';
import { objectLabel, type ClusterState } from '../cluster/cluster-state.ts';
import { ScenarioError } from '../cluster/input/scenario-error.ts';
import { podProblems } from '../cluster/pod-problems.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { PodLogs } from './record/pod-logs.ts';

const pollMillis = 20;
const shownMax = { pods: 5, lines: 10, characters: 300 };
/** The time limit starts again for at most this many pods that become ready. */
const progressStepsMax = 200;
/** Only an image that no manifest names, such as one that an operator chooses, can be missing by now. */
const pullFailures = new Set(['ErrImagePull', 'ImagePullBackOff', 'ErrImageNeverPull', 'InvalidImageName']);

interface Surroundings {
  readonly state: ClusterState;
  readonly podLogs: Pick<PodLogs, 'collect' | 'logs'>;
  /** Resolves when `state` has every write that was acknowledged before the call. */
  readonly catchUp: () => Promise<void>;
  readonly isOver: () => boolean;
}

/** @throws ScenarioError with the pods' reasons and their last log lines */
export async function awaitSettled(
  { settleMillis, file, lineAt }: Pick<Scenario, 'settleMillis' | 'file' | 'lineAt'>,
  surroundings: Surroundings,
): Promise<void> {
  const { state, catchUp, isOver } = surroundings;
  if (settleMillis === 0) return;
  await catchUp();
  const everReady = new Set<string>();
  let until = performance.now() + settleMillis;
  for (let reason; (reason = whyNotStarted(state)) !== undefined && !isOver(); await sleep(pollMillis)) {
    const before = everReady.size;
    for (const pod of state.list(pods).filter(isPodReady))
      if (everReady.size < progressStepsMax) everReady.add(pod.metadata.uid);
    if (everReady.size > before) until = performance.now() + settleMillis;
    const lacksImage = state
      .list(pods)
      .flatMap(({ status }) => allContainerStatuses(status))
      .find((one) => pullFailures.has(one.state?.waiting?.reason ?? ''));
    if (lacksImage === undefined && performance.now() < until) continue;
    const problem =
      lacksImage === undefined
        ? `the application did not settle, and made no progress for ${settleMillis / 1000} s: ${reason}; if it needs longer, increase \`settle-timeout\``
        : `cannot get the image ${lacksImage.image}; add its archive to \`images\``;
    throw new ScenarioError(
      [`${file}:${lineAt(['objects'])}: ${problem}`, ...describePods(surroundings)].join('\n'),
    );
  }
}

/** A Job need not finish before the timeline, but its pod must have started. */
function whyNotStarted(state: ClusterState): string | undefined {
  const job = state
    .list(jobs)
    .find(({ spec, status }) => spec.suspend !== true && status?.startTime === undefined);
  const pod = state
    .list(pods)
    .find(
      (one) =>
        one.spec.nodeName !== undefined &&
        !isPodTerminal(one) &&
        allContainerStatuses(one.status).every(
          (each) =>
            each.state?.waiting !== undefined &&
            each.restartCount === 0 &&
            each.lastState?.terminated === undefined,
        ),
    );
  const waiting = job ?? pod;
  return whyUnsettled(state)?.message ?? (waiting && `${objectLabel(waiting)} has not started`);
}

function describePods({ state, podLogs }: Surroundings): readonly string[] {
  podLogs.collect();
  const problems = podProblems(state);
  const described = problems.slice(0, shownMax.pods).flatMap(({ object, reason }) => {
    const pod = state.list(pods).find((one) => objectLabel(one) === object);
    const logs =
      pod === undefined ? [] : podLogs.logs(pod.metadata.uid).filter(({ lines }) => lines.length > 0);
    const latest = new Map(logs.toSorted((a, b) => a.run - b.run).map((log) => [log.container, log.lines]));
    return [
      `${object}: ${reason}`,
      ...[...latest].flatMap(([container, lines]) =>
        // A line is omitted as a whole, because a part of a Secret's value could not be redacted.
        lines
          .slice(-shownMax.lines)
          .map(
            ({ text }) =>
              `  ${container} | ${text.length > shownMax.characters ? `[${text.length} characters]` : text}`,
          ),
      ),
    ];
  });
  const more = problems.length - shownMax.pods;
  return more > 0 ? [...described, `and ${more} more`] : described;
}
