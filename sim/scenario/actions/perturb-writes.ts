import { must } from '../../../src/base/assert.ts';
import type { Schema } from '../../cluster/input/schema.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import {
  writeVerbs,
  type WritePerturbation,
  perturbationsOf,
} from '../../cluster/perturbations/perturbations.ts';
import * as faults from '../../cluster/perturbations/write-faults.ts';
import { raceWrites } from '../../cluster/perturbations/write-races.ts';
import type { SimulatedAction, SimulationContext } from './action.ts';
import { perturbationAction, validateDurations, type PerturbationStep } from './perturbation-step.ts';
import {
  countRangeSchema,
  durationRangeSchema,
  millisBounds,
  percentRangeSchema,
  sampleCount,
  sampleFraction,
  sampleMillis,
} from '../../cluster/input/ranges.ts';

interface WriteStep extends PerturbationStep {
  readonly verb?: WritePerturbation['verb'];
  /** The first affected write, counted from the step. Defaults to 1. */
  readonly nth?: number | string;
  /** The number of consecutive writes that are affected. Defaults to 1. */
  readonly count?: number | string;
}

function writeAction<V extends WriteStep>(definition: {
  readonly name: string;
  readonly example: string;
  readonly properties: Schema;
  readonly required?: readonly string[];
  check?(value: V): string | undefined;
  fault(value: V, context: SimulationContext, random: RandomStream): faults.WriteFault;
}): SimulatedAction<V> {
  return perturbationAction<V>({
    required: [],
    ...definition,
    affectsInformers: false,
    properties: { verb: { enum: writeVerbs }, nth: countRangeSchema, ...definition.properties },
    check: (value) =>
      validateCount('nth', value.nth) ?? validateCount('count', value.count) ?? definition.check?.(value),
    start(value, selection, context, random) {
      must(perturbationsOf(context.world)).perturbWrites({
        selection,
        verb: value.verb,
        skip: sampleCount(value.nth ?? 1, random) - 1,
        count: sampleCount(value.count ?? 1, random),
        fault: definition.fault(value, context, random),
      });
    },
  });
}

function validateCount(key: string, value: number | string = 1): string | undefined {
  const [low = 0, high = low] = String(value).split('..').map(Number);
  return low >= 1 && low <= high
    ? undefined
    : `has ${key}: ${value}; use a positive integer, or a range such as 1..5`;
}

function sampleOptional(text: string | undefined, random: RandomStream): number | undefined {
  return text === undefined ? undefined : sampleMillis(text, random);
}

/** Kills the component's process before its nth write is sent, or after the server has processed it. */
const crashAtWrite = writeAction<WriteStep & { when?: 'before' | 'after'; 'restart-after'?: string }>({
  name: 'crash-at-write',
  example: '{component: replicaset, resource: pods, nth: 2, when: after, restart-after: 1s}',
  properties: { when: { enum: ['before', 'after'] }, 'restart-after': durationRangeSchema },
  check: (value) => validateDurations({ 'restart-after': value['restart-after'] }),
  fault: ({ when = 'after', 'restart-after': restartAfter }, { world }, random) =>
    faults.crashSender(world, when, sampleOptional(restartAfter, random)),
});

/** Delivers writes late, even if their sender has timed out, crashed or lost its lease by then. */
const delayWrite = writeAction<WriteStep & { by: string; timeout?: string }>({
  name: 'delay-write',
  example: '{component: scheduler, resource: pods/binding, by: 3s, timeout: 1s}',
  properties: { count: countRangeSchema, by: durationRangeSchema, timeout: durationRangeSchema },
  required: ['by'],
  check: ({ by, timeout }) =>
    validateDurations({ by, timeout }) ??
    (timeout !== undefined && millisBounds(timeout)[0] >= millisBounds(by)[1]
      ? `has a timeout of ${timeout}, which a delay of ${by} never reaches; shorten or remove it`
      : undefined),
  fault: ({ by, timeout }, { world }, random) =>
    faults.delayWrite(
      world,
      world.host('operator'),
      sampleMillis(by, random),
      sampleOptional(timeout, random),
    ),
});

const loseResponse = writeAction({
  name: 'lose-response',
  example: '{component: job, resource: pods, verb: create}',
  properties: { count: countRangeSchema },
  fault: (_value, { world }) => faults.loseResponse(world),
});

const rejectWrite = writeAction({
  name: 'reject-write',
  example: '{component: kubelet, resource: pods/status, count: 3}',
  properties: { count: countRangeSchema },
  fault: (_value, { world }) => faults.rejectWrite(world),
});

const racedWrites = perturbationAction<
  Omit<WriteStep, 'nth' | 'count'> & { for: string; share?: string; 'restart-after'?: string }
>({
  name: 'race-writes',
  example: '{component: controller-manager, for: 10s, share: 30%}',
  affectsInformers: false,
  properties: {
    verb: { enum: writeVerbs },
    for: durationRangeSchema,
    share: percentRangeSchema,
    'restart-after': durationRangeSchema,
  },
  required: ['for'],
  check: (value) => validateDurations({ for: value.for, 'restart-after': value['restart-after'] }),
  start(value, selection, { world, api, state }, random) {
    const races = raceWrites({
      world,
      api,
      state,
      random,
      selection,
      share: sampleFraction(value.share ?? '100%', random),
      untilMillis: world.now + sampleMillis(value.for, random),
      restartAfterMillis: sampleOptional(value['restart-after'], random),
    });
    must(perturbationsOf(world)).perturbWrites({
      selection,
      verb: value.verb,
      skip: 0,
      count: Infinity,
      ...races,
    });
  },
});

export const writePerturbations = [crashAtWrite, delayWrite, loseResponse, rejectWrite, racedWrites];
