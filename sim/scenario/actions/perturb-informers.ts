import { must } from '../../../src/base/assert.ts';
import { perturbationsOf } from '../../cluster/perturbations/perturbations.ts';
import { perturbationAction, validateDurations, type PerturbationStep } from './perturbation-step.ts';
import { durationRangeSchema, millisBounds, sampleMillis } from '../../cluster/input/ranges.ts';

interface InformerStep extends PerturbationStep {
  readonly for: string;
}

/** Delays each event by `by`. Without `by`, all events are held until the lag ends. */
const lagInformer = perturbationAction<InformerStep & { by?: string }>({
  name: 'lag-informer',
  example: '{component: controller-manager, resource: pods, for: 5s, by: 1s}',
  affectsInformers: true,
  properties: { for: durationRangeSchema, by: durationRangeSchema },
  required: ['for'],
  check: (value) => validateDurations({ for: value.for, by: value.by }),
  start({ for: duration, by }, selection, { world }, random) {
    const byMillis = by === undefined ? Infinity : sampleMillis(by, random);
    must(perturbationsOf(world)).lag(selection, byMillis, sampleMillis(duration, random));
  },
});

/** Drops all events and then expires the watch, so that the informer sees only the final state. */
const skipEvents = perturbationAction<InformerStep>({
  name: 'skip-events',
  example: '{component: scheduler, resource: pods, for: 3s}',
  affectsInformers: true,
  properties: { for: durationRangeSchema },
  required: ['for'],
  check: (value) => validateDurations({ for: value.for }),
  start({ for: duration }, selection, { world }, random) {
    const millis = sampleMillis(duration, random);
    // The lag outlasts the watch, so that no held event is delivered just before the expiry.
    must(perturbationsOf(world)).lag(selection, Infinity, millis + 1);
    must(perturbationsOf(world)).expireWatches(selection, millis);
  },
});

/**
 * Serves lists that accept a stale result from the state at the time of the step. The informer relists after
 * `relist-after`, which defaults to half of `for`.
 */
const staleList = perturbationAction<InformerStep & { 'relist-after'?: string }>({
  name: 'stale-list',
  example: '{component: kubelet, host: agent-1, resource: pods, for: 10s, relist-after: 5s}',
  affectsInformers: true,
  properties: { for: durationRangeSchema, 'relist-after': durationRangeSchema },
  required: ['for'],
  check: ({ for: duration, 'relist-after': after }) =>
    validateDurations({ for: duration, 'relist-after': after }) ??
    (after !== undefined && millisBounds(after)[0] >= millisBounds(duration)[1]
      ? `relists after ${after}, but the server is stale for only ${duration}; shorten \`relist-after\``
      : undefined),
  start({ for: duration, 'relist-after': after }, selection, { world }, random) {
    const millis = sampleMillis(duration, random);
    must(perturbationsOf(world)).freezeCache(selection, millis);
    must(perturbationsOf(world)).expireWatches(
      selection,
      after === undefined ? millis / 2 : sampleMillis(after, random),
    );
  },
});

export const informerPerturbations = [lagInformer, skipEvents, staleList];
