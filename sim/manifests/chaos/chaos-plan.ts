/** Reads the objects that run experiments: single ones, Schedules and Workflows. */

import { mapOf } from '../../../src/api/formats/json.ts';
import { nextRun } from '../../../src/api/jobs/next-run.ts';
import { parseSchedule } from '../../../src/api/jobs/schedule.ts';
import type { LocatedObject, ManifestError } from '../../../src/api/manifests/manifest.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import { titleOf } from '../manifest.ts';
import { ExperimentField, FieldError } from './experiment-field.ts';
import {
  durationMillisMax,
  isChaosMeshObject,
  readExperiment,
  whyUnsupported,
  type Experiment,
} from './experiment.ts';
import { createGap, type Gap } from '../gap.ts';

export type ChaosPlan =
  | ({ readonly type: 'experiment' } & Experiment)
  | { readonly type: 'unsupported'; readonly title: string; readonly reason: string }
  | SchedulePlan
  | { readonly type: 'serial' | 'parallel'; readonly parts: readonly ChaosPlan[] }
  /** Ends `part` after this time. With `waits`, it also lasts that long. */
  | { readonly type: 'deadline'; readonly part: ChaosPlan; readonly millis: number; readonly waits: boolean };

export interface SchedulePlan {
  readonly type: 'schedule';
  readonly title: string;
  readonly part: ChaosPlan;
  readonly everyMillis: number;
  readonly allowsOverlap: boolean;
}

export interface LocatedPlan {
  readonly plan: ChaosPlan;
  /** The kind, namespace and name of the object. */
  readonly key: string;
  readonly location: string;
}

interface Subject {
  readonly title: string;
  readonly namespace: string;
}

/** The number of templates that one Workflow may run. It also stops a template that includes itself. */
const workflowNodesMax = 500;
/** The field in which a Schedule or a template has the spec of each supported kind. */
const specFields = new Map([
  ['PodChaos', 'podChaos'],
  ['NetworkChaos', 'networkChaos'],
  ['Schedule', 'schedule'],
  ['Workflow', 'workflow'],
]);

/** Fails only for an invalid object. `namespaceDefault` applies if the object has no namespace. */
export function readChaosPlan(
  { object, locate }: LocatedObject,
  namespaceDefault = 'default',
): Result<LocatedPlan, ManifestError> {
  const subject = { title: titleOf(object), namespace: object.metadata.namespace ?? namespaceDefault };
  try {
    const plan = isChaosMeshObject(object)
      ? readKind(object.kind, new ExperimentField(mapOf(object)['spec'], ['spec']), subject)
      : unsupported(subject, 'only the experiments of Chaos Mesh are modelled');
    return ok({
      plan,
      key: `${object.kind} ${subject.namespace}/${object.metadata.name}`,
      location: locate([]),
    });
  } catch (error) {
    if (!(error instanceof FieldError)) throw error;
    return err({ path: error.path, message: `${subject.title}: ${error.message}` });
  }
}

export function experimentsOf(plan: ChaosPlan): readonly Experiment[] {
  if (plan.type === 'experiment') return [plan];
  if (plan.type === 'unsupported') return [];
  return 'part' in plan ? experimentsOf(plan.part) : plan.parts.flatMap(experimentsOf);
}

/** Describes an object that no step runs, as a gap of the run. */
export function idleGap({ plan, key, location }: LocatedPlan): Gap {
  return createGap(
    plan.type === 'unsupported'
      ? { location, subject: `${key} is not simulated`, cause: plan.reason }
      : { location, subject: `${key} did not run`, remedy: 'start it with a `chaos` or an `apply` step' },
  );
}

function unsupported({ title }: Subject, reason: string): ChaosPlan {
  return { type: 'unsupported', title, reason };
}

function readKind(kind: string, spec: ExperimentField, subject: Subject): ChaosPlan {
  if (kind === 'Schedule') return readSchedule(spec, subject);
  if (kind === 'Workflow') return readWorkflow(spec, subject);
  const reason = whyUnsupported(kind, spec);
  return reason === undefined
    ? { type: 'experiment', ...readExperiment(kind, spec, subject) }
    : unsupported(subject, reason);
}

function readEmbedded(kind: string, parent: ExperimentField, subject: Subject): ChaosPlan {
  return readKind(kind, parent.field(specFields.get(kind) ?? kind), subject);
}

function readSchedule(spec: ExperimentField, subject: Subject): ChaosPlan {
  const kind = spec.field('type').text();
  const part = readEmbedded(kind, spec, subject);
  if (part.type === 'unsupported') return part;
  spec.keys([
    'schedule',
    'type',
    'concurrencyPolicy',
    'historyLimit',
    'startingDeadlineSeconds',
    specFields.get(kind)!,
  ]);
  const text = spec.field('schedule').text();
  if (/^([^\s=]+ +){5}\S+$/.test(text)) return unsupported(subject, 'its schedule has seconds; use @every');
  const parsed = parseSchedule(text);
  if (!parsed.ok) return spec.field('schedule').reject(`a schedule such as @every 1m: ${parsed.error}`);
  const first = nextRun(parsed.value, 'UTC', 0);
  if (first === undefined) return unsupported(subject, 'its schedule is never due');
  return {
    type: 'schedule',
    title: subject.title,
    part,
    everyMillis: (nextRun(parsed.value, 'UTC', first) ?? Number.MAX_SAFE_INTEGER) - first,
    allowsOverlap: spec.optional('concurrencyPolicy')?.oneOf(['Forbid', 'Allow']) === 'Allow',
  };
}

function readWorkflow(spec: ExperimentField, { title, namespace }: Subject): ChaosPlan {
  spec.keys(['entry', 'templates']);
  const templates = new Map(
    spec
      .field('templates')
      .items()
      .map((one) => [one.field('name').text(), one]),
  );
  let nodes = 0;
  const read = (reference: ExperimentField): ChaosPlan => {
    const name = reference.oneOf([...templates.keys()]);
    if (++nodes > workflowNodesMax)
      reference.reject(`no cycle, and at most ${workflowNodesMax} templates in all`);
    const [template, subject] = [templates.get(name)!, { title: `${title}/${name}`, namespace }];
    const kind = template.field('templateType').text();
    const isGroup = kind === 'Serial' || kind === 'Parallel';
    const parts = isGroup ? template.field('children').items().map(read) : [];
    const part: ChaosPlan =
      isGroup || kind === 'Suspend'
        ? { type: kind === 'Parallel' ? 'parallel' : 'serial', parts }
        : readEmbedded(kind, template, subject);
    if (part.type !== 'unsupported')
      template.keys(['name', 'templateType', 'deadline', specFields.get(kind) ?? 'children']);
    const millis = template.optional('deadline')?.millis();
    if (millis === undefined) return part;
    if (millis > durationMillisMax) return isGroup ? part : unsupported(subject, 'it lasts for more than 1h');
    return { type: 'deadline', part, millis, waits: !isGroup };
  };
  return read(spec.field('entry'));
}
