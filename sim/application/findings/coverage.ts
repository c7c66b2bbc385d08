/** Lists what a test assumed and what it did not test. */

import { targetLabel } from '../../checks/availability/service-workload.ts';
import { workloadId } from '../../cluster/containers/behaviour.ts';
import { durationMillis } from '../../cluster/input/schema.ts';
import { releaseKeyOf, type Unsimulated } from '../../manifests/manifest.ts';
import type { ObjectNote } from '../../manifests/notices.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { defaults } from '../../cluster/defaults.ts';
import type { FaultKind } from '../application.ts';
import type { Assumption } from '../assumptions.ts';
import { nameIn } from '../change/inventory.ts';
import { onsetMinutesMax } from '../exposure.ts';
import type { TestPlan } from '../plan-application.ts';
import { downtimes } from '../trial-steps.ts';
import { findingId } from './finding.ts';
import { unreadGaps } from './unread-gaps.ts';
import { createGap, type Gap, type GapParts } from '../../manifests/gap.ts';
import { overfilledVolumes, sizeLimitGap } from '../../cluster/load/size-limits.ts';

type Topic =
  | 'everything'
  | 'workload'
  | 'idle'
  | 'service'
  | 'step'
  | 'fault'
  | 'skipped'
  | 'object'
  | 'change'
  | 'finding'
  | 'traffic'
  | 'control-plane';

/** Something that the test set out to cover, and whose absence makes it incomplete. */
export interface TestGap extends Gap {
  readonly topic: Topic;
  readonly isGap: true;
  readonly isAccepted?: true;
  /** Set if it is accepted because the version of `--since` has it too. */
  readonly isExisting?: true;
}

/** Something that the test has left out, but did not set out to cover. */
interface Omission extends Partial<Record<'id' | 'isMinor' | 'isAccepted' | 'isExisting', never>> {
  readonly topic: Topic;
  readonly isGap: false;
  readonly text: string;
}

export type Untested = TestGap | Omission;

/** Returns a gap whose text is a sentence. */
export function testGap(topic: Topic, parts: GapParts & Pick<Gap, 'id'>): TestGap {
  const gap = createGap(parts);
  return { topic, ...gap, text: `${gap.text}.`, isGap: true };
}

/** What the runs achieved. */
interface Reach {
  readonly faults: Readonly<Partial<Record<FaultKind, number>>>;
  readonly hasStarted: boolean;
  readonly hasMeasured: boolean;
  readonly services: readonly {
    readonly service: string;
    readonly verdict: string;
    readonly reason?: string;
  }[];
  readonly traffic: readonly string[];
}

export function allAssumptions({
  application,
  assumptions,
  notes,
  notices,
}: TestPlan): readonly Assumption[] {
  const { failover, behaviours } = application.settings;
  const isMeasured = behaviours.some(({ measured }) => measured !== undefined);
  const returns = secondsText(durationMillis(downtimes[failover]['node-loss']), 0);
  const [detected, replaced] = failover === 'fast' ? ['4 s', '7 s (--failover fast)'] : ['50 s', '6 minutes'];
  return [
    {
      topic: 'failover',
      text: `A lost node's pods get requests for ${detected}, and are replaced after ${replaced}. It returns within ${returns}.`,
    },
    {
      topic: 'start',
      text: isMeasured
        ? `Containers that were not measured take ${defaults.start} to start and stop at once.`
        : `Containers take ${defaults.start} to start and stop at once; use --behaviours to describe yours.`,
    },
    ...assumptions,
    ...inputAssumptions(notes, notices),
  ];
}

export function inputAssumptions(
  notes: readonly ObjectNote[],
  notices: readonly string[],
): readonly Assumption[] {
  return [
    ...notes
      .filter(({ type }) => type === 'stand-in' || type === 'adapted')
      .map((note) => ({ topic: 'stand-in' as const, text: noteText(note) })),
    ...notices
      .filter((notice) => !notes.some(({ type, text }) => type !== 'info' && notice.includes(text)))
      .map((notice) => ({ topic: 'input' as const, text: `${notice}.` })),
  ];
}

export function untestedOf(
  { application: { settings, exposure, services }, manifests, skipped, notes, containers }: TestPlan,
  reach: Reach,
): readonly Untested[] {
  const applicable = settings.faults.filter((kind) => !skipped.some(({ fault }) => fault === kind));
  const omitted = applicable.filter((kind) => reach.faults[kind] === undefined);
  const losesHosts = applicable.includes('node-loss') || applicable.includes('zone-loss');
  const entries = (topic: Topic, texts: readonly (string | false)[]): readonly Untested[] =>
    texts.flatMap((text) => (text === false ? [] : { topic, text, isGap: false }));
  const { hasStarted, hasMeasured } = reach;
  // Findings and the gaps of the workloads cover a failed start, and a Service that never answered.
  return [
    ...entries('everything', [!hasStarted && 'The test stopped, because the application did not start.']),
    ...(hasStarted && omitted.length === applicable.length
      ? [minorGap('everything', 'faults', 'No fault that can affect the application was injected')]
      : []),
    ...(hasStarted && !hasMeasured
      ? [minorGap('everything', 'measurements', 'No Service, workload or CronJob was measured')]
      : []),
    ...reach.services.flatMap(({ service, verdict, reason }) =>
      verdict === 'not-tested' &&
      !services.some((one) => targetLabel(one) === service && one.role === 'metrics')
        ? minorGap('service', `Service/${service}`, `Service ${service}: ${reason}`)
        : entries('service', [
            `Service ${service}: ${verdict === 'failed' ? 'it never answered, which hides its other faults' : reason}.`,
          ]),
    ),
    ...containers
      .filter(({ lastChangeMillis }) => lastChangeMillis > onsetMinutesMax * 60_000)
      .map(({ workload, container }) =>
        minorGap(
          'traffic',
          `${workloadId(workload.manifest.object)}/late-behaviour`,
          `No run waited for what container ${container.name} does after ${onsetMinutesMax} minutes`,
          'test that in a scenario',
        ),
      ),
    ...containers.flatMap(({ workload, container, stated }) =>
      overfilledVolumes(workload.spec, container, stated).map((volume) => {
        const id = workloadId(workload.manifest.object);
        return testGap('object', { ...sizeLimitGap(id, volume), id: `untested/${id}/size-limit-${volume}` });
      }),
    ),
    ...entries('fault', [
      reach.hasStarted && omitted.length > 0 && `No run had the faults ${omitted.join(', ')}.`,
      losesHosts &&
        exposure.hasReplicas &&
        !settings.faults.includes('placement') &&
        'Replicas may have survived only because they happened to be spread; add placement to --faults.',
    ]),
    ...entries(
      'skipped',
      skipped.map(({ fault, reason }) => `Skipped ${fault}: ${reason}.`),
    ),
    ...skippedObjects(notes),
    ...unreadGaps(manifests, services, settings.loadBalancerDelay !== undefined).map((gap) =>
      testGap('object', gap),
    ),
    ...entries('traffic', reach.traffic),
    ...entries('control-plane', [
      settings.controlPlane === 'lean' &&
        "The runs did not test Raft or the store's disk; use --control-plane full to include them.",
      settings.controlPlane === 'lean' &&
        "The checkers of drydock's own components run only with --seed, --seeds, --policy or --replace.",
    ]),
  ];
}

function minorGap(topic: Topic, name: string, subject: string, remedy?: string): Untested {
  return testGap(topic, { id: `untested/${name}`, subject, remedy, isMinor: true });
}

function skippedObjects(notes: readonly ObjectNote[]): readonly Untested[] {
  return notes
    .filter(({ type }) => type === 'skipped')
    .map((note) => ({ topic: 'object', text: noteText(note), isGap: false }));
}

/**
 * Returns a gap for each inactive object that may affect requests and is not among the `unsimulated` ones, and a note for
 * the other skipped ones.
 */
export function objectGaps(
  notes: readonly ObjectNote[],
  unsimulated: readonly Unsimulated[],
): readonly Untested[] {
  const reported = new Set(unsimulated.map(releaseKeyOf));
  return notes.flatMap((note) => {
    const { inactive } = note;
    if (inactive?.mayAffectRequests !== true || reported.has(releaseKeyOf(inactive)))
      return skippedObjects([note]);
    const { namespace, kind, name } = inactive;
    return {
      topic: 'object',
      id: findingId('untested', nameIn(namespace, kind, name)),
      subject: note.object,
      text: noteText(note),
      isGap: true,
      isMinor: true,
    };
  });
}

function noteText({ object, text, location }: ObjectNote): string {
  return `${object} ${text}${location && ` (${location})`}.`;
}
