/** The conditions and assertions of a scenario file: their types, schemas and validation. */

import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { PodsRunning, type PodsRunningOptions } from './pods-running.ts';
import { durationMillis, durationSchema, objectSchema, type Schema } from '../../cluster/input/schema.ts';
import { validateLabels, type ScenarioScope } from '../../cluster/input/scenario-scope.ts';
import { CelMonitor, validateExpression } from './cel-monitor.ts';
import { jobNameOf, JobSucceeded, type JobName } from './job-succeeded.ts';
import type { Monitor } from './monitor.ts';
import { Settled } from '../operations/settled.ts';
import { namespaceOf } from '../../manifests/manifest.ts';
import { formatPath } from '../../manifests/fields.ts';

/** A condition on the cluster's objects and processes. */
export type StateCondition =
  | { readonly type: 'pods-running'; readonly options: PodsRunningOptions }
  | { readonly type: 'job-succeeded'; readonly job: JobName }
  | { readonly type: 'settled'; readonly name: string }
  | { readonly type: 'cel'; readonly expression: string; readonly name: string };

export interface AlwaysAssertion {
  readonly condition: StateCondition;
  readonly fromMillis: number | undefined;
}

export interface EventuallyAssertion extends AlwaysAssertion {
  readonly withinMillis: number;
  readonly whenever: StateCondition | undefined;
}

/** A schema-valid condition, as written in YAML. */
export interface RawCondition {
  readonly 'pods-running'?: PodsRunningOptions;
  readonly 'job-succeeded'?: string;
  readonly cel?: string;
  readonly settled?: true;
  readonly name?: string;
}

export interface RawAlways extends RawCondition {
  readonly from?: string;
}

export interface RawEventually extends RawAlways {
  readonly within: string;
  readonly whenever?: RawCondition;
}

const count: Schema = { type: 'integer', minimum: 0 };

/** The keys that each give a condition. */
export const conditionSchemas = {
  'pods-running': objectSchema({
    count,
    'at-least': count,
    'at-most': count,
    labels: { type: 'object', additionalProperties: { type: 'string' } },
    namespace: { type: 'string' },
  }),
  'job-succeeded': {
    type: 'string',
    pattern: '^([^/]+/)?[^/]+$',
    description: 'NAME or NAMESPACE/NAME of a Job',
  },
  settled: { const: true },
  cel: { type: 'string', minLength: 1, description: 'a CEL expression in quotes' },
};

export const assertionNameSchema = {
  type: 'string',
  pattern: '^[a-z][a-z0-9-]*$',
  description: 'lower-case letters, digits and dashes, starting with a letter',
} as const;

const alwaysKeys = { ...conditionSchemas, name: assertionNameSchema, from: durationSchema };

export const alwaysSchema: Schema = objectSchema(alwaysKeys);

export const eventuallySchema: Schema = objectSchema(
  { ...alwaysKeys, within: durationSchema, whenever: objectSchema(conditionSchemas) },
  ['within'],
);

/** Where a condition is read, and how its errors are reported. */
interface Context {
  readonly path: YamlPath;
  readonly scope: ScenarioScope;
  readonly report: (path: YamlPath, message: string) => void;
}

/** Reads a condition and reports its errors. */
export function readCondition(raw: RawCondition, { path, scope, report }: Context): StateCondition {
  const { cel, settled, name, 'pods-running': options, 'job-succeeded': job } = raw;
  if ([cel, options, settled, job].filter((one) => one !== undefined).length !== 1)
    report(path, ' needs exactly one of `cel` and `pods-running`, or `settled` or `job-succeeded`');
  if (settled === true) return { type: 'settled', name: name ?? 'settled' };
  if (cel !== undefined) {
    const problem = validateExpression(cel);
    if (problem !== undefined) report([...path, 'cel'], ` is not a valid assertion: ${problem}`);
    return { type: 'cel', expression: cel, name: name ?? formatPath(path).replace(/^expect\./, '') };
  }
  if (name !== undefined) report([...path, 'name'], ' only applies to `cel`; remove it');
  if (job !== undefined) {
    const problem = validateJob(jobNameOf(job), scope);
    if (problem !== undefined) report([...path, 'job-succeeded'], `: ${problem}`);
    return { type: 'job-succeeded', job: jobNameOf(job) };
  }
  const problem = options && (validateCounts(options) ?? validateLabels(options, scope));
  if (problem !== undefined) report([...path, 'pods-running'], `: ${problem}`);
  return { type: 'pods-running', options: options ?? {} };
}

export function readAlways(raw: RawAlways, context: Context): AlwaysAssertion {
  const fromMillis = raw.from === undefined ? undefined : durationMillis(raw.from);
  return { condition: readCondition(raw, context), fromMillis };
}

export function readEventually(raw: RawEventually, context: Context): EventuallyAssertion {
  const { path, report } = context;
  if (raw.from !== undefined && raw.whenever !== undefined)
    report(path, ' has both `from` and `whenever`, which each start its time limit; remove one');
  return {
    ...readAlways(raw, context),
    withinMillis: durationMillis(raw.within),
    whenever: raw.whenever && readCondition(raw.whenever, { ...context, path: [...path, 'whenever'] }),
  };
}

function validateJob({ name, namespace }: JobName, { catalog }: ScenarioScope): string | undefined {
  const known = catalog.versions
    .filter(({ resource }) => resource.kind === 'Job')
    .map((manifest) => `${namespaceOf(manifest)}/${manifest.object.metadata.name}`);
  if (!catalog.isComplete || known.includes(`${namespace}/${name}`)) return undefined;
  const remedy =
    known.length === 0 ? 'add it to `objects`, or `apply` it in a step' : `use ${known.join(' or ')}`;
  return `the scenario creates no Job ${namespace}/${name}; ${remedy}`;
}

function validateCounts({
  count: exact,
  'at-least': least,
  'at-most': most,
}: PodsRunningOptions): string | undefined {
  if (exact !== undefined && (least ?? most) !== undefined)
    return '`count` cannot be combined with `at-least` or `at-most`; remove one';
  return (least ?? 0) > (most ?? Infinity) ? '`at-least` is greater than `at-most`' : undefined;
}

/** Returns a monitor of a condition in simulation. */
export function monitorOf(condition: StateCondition): Monitor {
  if (condition.type === 'settled') return new Settled(condition.name);
  if (condition.type === 'job-succeeded') return new JobSucceeded(condition.job);
  return condition.type === 'cel'
    ? new CelMonitor(condition.expression, condition.name)
    : new PodsRunning(condition.options, { seesProcesses: true });
}
