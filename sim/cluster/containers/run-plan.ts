/** Turns a behaviour into the times and amounts of one run of a container, by sampling its ranges. */

import { isSidecar } from '../../../src/api/pods/all-containers.ts';
import type { Container, Pod } from '../../../src/api/types/pod.ts';
import { amountOf, millisBounds, sampleMillis } from '../input/ranges.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import {
  probeKinds,
  type Behaviour,
  type FailurePeriod,
  type Onset,
  type ProbeKind,
  type Usage,
  type UsageStep,
} from './behaviour.ts';
import type { CommandOutcome } from './command-outcome.ts';
import { defaults } from '../defaults.ts';

/** How long a container that runs to completion takes if its command does not sleep. */
const completionMillisDefault = 500;

export interface Period {
  readonly fromMillis: number;
  readonly untilMillis: number;
}

/** An amount of cores, bytes or a counter, from a time onwards. */
export interface UsageLevel {
  readonly fromMillis: number;
  readonly amount: number;
  readonly perSecond: number;
  readonly isShared: boolean;
  /** Set if it begins a time after the container's start. */
  readonly isRelative: boolean;
}

/** A growth that a behaviour states. */
export interface Growth {
  readonly perSecond: number;
  /** When its next step begins. */
  readonly untilMillis: number;
}

/** All times are virtual times of the run, except for the durations `stopMillis` and `completion.millis`. */
export interface RunPlan {
  readonly listensAtMillis: number;
  readonly readyAtMillis: number;
  readonly stopMillis: number;
  /** The exit that the behaviour specifies. */
  readonly exit: { readonly atMillis: number; readonly code: number; readonly isWork: boolean } | undefined;
  /** The work of a container that runs to completion. It begins once the container is ready. */
  readonly completion: CommandOutcome | undefined;
  readonly failures: readonly (Period & { readonly kind: ProbeKind })[];
  readonly cpu: readonly UsageLevel[];
  readonly memory: readonly UsageLevel[];
  readonly uses: readonly (readonly [name: string, levels: readonly UsageLevel[]])[];
}

export interface RunInputs {
  readonly behaviour: Behaviour;
  readonly pod: Pod;
  readonly container: Container;
  readonly command: CommandOutcome;
  /** How often the behaviour's `exit` has already ended this container. */
  readonly earlierExits: number;
  readonly nowMillis: number;
  readonly random: RandomStream;
}

export function planRun(inputs: RunInputs): RunPlan {
  const { behaviour, command, nowMillis, random } = inputs;
  const sample = (range = '0s'): number => sampleMillis(range, random);
  const listensAtMillis = nowMillis + sample(behaviour.start);
  const exit = planExit(inputs);
  const completes = behaviour.exit !== 'never' && exit === undefined && runsToCompletion(inputs);
  const levelsOf = (usage: Usage): readonly UsageLevel[] => {
    const steps: readonly UsageStep[] = typeof usage === 'object' ? usage : [{ use: usage }];
    return steps.map((step) => ({
      fromMillis: onsetMillis(step, nowMillis, random),
      amount: amountOf(step.use),
      perSecond: step['per-second'] === undefined ? 0 : amountOf(step['per-second']),
      isShared: step.shared === true,
      isRelative: step.at === undefined,
    }));
  };
  return {
    listensAtMillis,
    readyAtMillis: listensAtMillis + sample(behaviour.ready),
    stopMillis: sample(behaviour.stop ?? defaults.stop),
    exit,
    completion: completes ? { ...command, millis: command.millis || completionMillisDefault } : undefined,
    failures: probeKinds.flatMap((kind) => {
      const failure = behaviour.fail?.[kind];
      return failure === undefined ? [] : [{ kind, ...samplePeriod(failure, nowMillis, random) }];
    }),
    cpu: levelsOf(behaviour.cpu ?? defaults.cpu),
    memory: levelsOf((behaviour.memory === 'heap' ? undefined : behaviour.memory) ?? defaults.memory),
    uses: Object.entries(behaviour.uses ?? {}).map(([name, usage]) => [name, levelsOf(usage)]),
  };
}

/**
 * Returns the plan of a container that has lost time since `sinceMillis`, for want of CPU. Its work ends that much later:
 * its start with the steps of its CPU use, and a successful exit.
 */
export function delayPlan(plan: RunPlan, sinceMillis: number, lostMillis: number): RunPlan {
  const delayed = (millis: number): number => (millis > sinceMillis ? millis + lostMillis : millis);
  const { listensAtMillis, readyAtMillis, exit, cpu } = plan;
  const isWorking = readyAtMillis > sinceMillis || exit?.isWork === true || plan.completion !== undefined;
  if (!isWorking) return plan;
  return {
    ...plan,
    listensAtMillis: delayed(listensAtMillis),
    readyAtMillis: delayed(readyAtMillis),
    exit: exit?.isWork === true ? { ...exit, atMillis: delayed(exit.atMillis) } : exit,
    cpu: cpu.map((level) => (level.isRelative ? { ...level, fromMillis: delayed(level.fromMillis) } : level)),
  };
}

/** Returns the latest time at which a failure, an exit or a use begins, for a container that starts at time 0. */
export function lastChangeMillisOf({ exit, fail = {}, cpu, memory, uses = {} }: Behaviour): number {
  const onsets = [exit, ...Object.values(fail), cpu, memory, ...Object.values(uses)]
    .flat()
    .filter((one) => typeof one === 'object');
  return Math.max(0, ...onsets.map(({ at, after = '0s' }: Onset) => millisBounds(at ?? after)[1]));
}

export function samplePeriod(
  failure: 'always' | FailurePeriod,
  startedAtMillis: number,
  random: RandomStream,
): Period {
  const period = failure === 'always' ? {} : failure;
  const fromMillis = onsetMillis(period, startedAtMillis, random);
  if (period.until === 'restart' && fromMillis < startedAtMillis)
    return { fromMillis, untilMillis: fromMillis };
  const millis = period.for === undefined ? Infinity : sampleMillis(period.for, random);
  return { fromMillis, untilMillis: fromMillis + millis };
}

export function isDuring({ fromMillis, untilMillis }: Period, nowMillis: number): boolean {
  return fromMillis <= nowMillis && nowMillis < untilMillis;
}

function onsetMillis({ at, after = '0s' }: Onset, startedAtMillis: number, random: RandomStream): number {
  return at === undefined ? startedAtMillis + sampleMillis(after, random) : sampleMillis(at, random);
}

function planExit({ behaviour: { exit }, earlierExits, nowMillis, random }: RunInputs): RunPlan['exit'] {
  if (typeof exit !== 'object') return undefined;
  // An exit at a time of the run ends a container once, unless `times` is set. Otherwise it could never restart.
  const { code = 1, times = exit.at === undefined ? Infinity : 1 } = exit;
  if (earlierExits >= times) return undefined;
  const atMillis = onsetMillis(exit, nowMillis, random);
  return atMillis < nowMillis && earlierExits === 0
    ? undefined
    : { atMillis, code, isWork: code === 0 && exit.at === undefined };
}

/** A pod that is not restarted is taken for a server if no Job owns it and the container has ports or probes. */
function runsToCompletion({ pod: { metadata, spec }, container }: RunInputs): boolean {
  if (spec.initContainers?.includes(container) === true) return !isSidecar(container);
  if ((spec.restartPolicy ?? 'Always') === 'Always') return false;
  if (metadata.ownerReferences?.some(({ kind }) => kind === 'Job') === true) return true;
  const hasProbes = probeKinds.some((kind) => container[`${kind}Probe`] !== undefined);
  return !hasProbes && (container.ports ?? []).length === 0;
}
