/** The `expect` section of a scenario file: its type, schema and validation. */

import type { Release } from '../engine/fault-target.ts';
import type { ServiceTarget } from '../checks/availability/service-workload.ts';
import { boundsSchema, type Bounds } from '../checks/metrics/bounds.ts';
import { scenarioLimits } from '../checks/metrics/check-bounds.ts';
import { checkers, storeCheckers, type CheckerName } from '../checks/checkers/registry.ts';
import {
  durationMillis,
  durationSchema,
  either,
  objectSchema,
  type Schema,
  type Report,
} from '../cluster/input/schema.ts';
import type { Checker } from '../cluster/observations.ts';
import { withinMillisDefault } from './read-timeline.ts';
import type { ScenarioScope } from '../cluster/input/scenario-scope.ts';
import type { Expectations, FinalExpectation, WrittenExpectation } from './scenario.ts';
import {
  alwaysSchema,
  assertionNameSchema,
  conditionSchemas,
  eventuallySchema,
  readAlways,
  readCondition,
  readEventually,
  type RawAlways,
  type RawCondition,
  type RawEventually,
} from '../checks/assertions/assertion.ts';
import { releaseSchema } from './cluster-settings.ts';

export interface RawExpectations {
  readonly always?: readonly (CheckerName | RawAlways)[];
  readonly eventually?: readonly RawEventually[];
  readonly bounds?: Bounds;
  readonly liveness?: string;
  readonly 'hung-disk'?: string;
  readonly 'faulty-minority'?: string;
  readonly finally?: readonly RawFinal[];
  readonly within?: string;
  readonly effects?: boolean;
  readonly 'internal-rules'?: boolean;
  readonly complete?: boolean;
  readonly accept?: readonly string[];
}

interface RawFinal extends RawCondition {
  readonly 'processes-running'?: { readonly count: number };
  readonly converged?: true;
  readonly 'leases-expired'?: true;
  readonly release?: Release;
  readonly stays?: string;
}

const finalConditions = {
  ...conditionSchemas,
  'processes-running': objectSchema({ count: { type: 'integer', minimum: 0 } }, ['count']),
  converged: { const: true },
  'leases-expired': { const: true },
  release: releaseSchema,
};

const finalChoices =
  '`pods-running: {count: 3}`, `cel: EXPRESSION`, `job-succeeded: NAME`, `processes-running: {count: 3}`, `leases-expired: true`, `converged: true` or `release: newer`';

/** Returns the schema of `expect`. `added` are the names of the extensions' checkers. */
export function expectationsSchemaWith(added: readonly string[]): Schema {
  const checkerNames = [...Object.keys(checkers), ...added];
  const checkerSchema: Schema = { enum: checkerNames, description: `one of ${checkerNames.join(', ')}` };
  return objectSchema({
    always: { type: 'array', items: either({ type: 'object' }, alwaysSchema, checkerSchema) },
    eventually: { type: 'array', items: eventuallySchema },
    bounds: boundsSchema,
    liveness: durationSchema,
    'hung-disk': durationSchema,
    'faulty-minority': durationSchema,
    finally: {
      type: 'array',
      items: {
        ...objectSchema({ ...finalConditions, name: assertionNameSchema, stays: durationSchema }),
        description: finalChoices,
      },
    },
    within: durationSchema,
    effects: { type: 'boolean' },
    'internal-rules': { type: 'boolean' },
    complete: { type: 'boolean' },
    accept: { type: 'array', items: { type: 'string', minLength: 1 } },
  });
}

/** Reads the `expect` section and reports its errors. */
export function readExpectations(
  raw: RawExpectations,
  {
    scope,
    isStoreOnly,
    added,
    clients,
    hasFinalReads = false,
  }: {
    readonly scope: ScenarioScope;
    readonly isStoreOnly: boolean;
    readonly added: ReadonlyMap<string, () => Checker>;
    readonly clients: readonly ServiceTarget[];
    /** Whether there is a `set` or a `register`, which `within` also applies to. */
    readonly hasFinalReads?: boolean;
  },
  report: Report,
): Expectations {
  const at = (key: string, i: number) => ({ path: ['expect', key, i], scope, report });
  const { always = [], eventually = [], finally: finals = [], within } = raw;
  if (within !== undefined && raw.finally === undefined && !hasFinalReads) {
    report(['expect', 'within'], ' only applies to `finally`; add `finally` or remove it');
  } else if (within !== undefined && durationMillis(within) === 0) {
    report(['expect', 'within'], ` is ${within}; expected a positive duration such as 60s`);
  }
  const written: WrittenExpectation[] = [];
  const record = (key: string, i: number, condition: { type: string; name?: string | undefined }): void =>
    void written.push({
      name: condition.name ?? condition.type,
      path: [key, i],
      isChecker: false,
      condition,
    });
  const invariants = (raw.always ?? []).flatMap((one, i) => {
    if (typeof one === 'string') {
      written.push({
        name: one,
        path: ['always', i],
        isChecker: true,
      });
      return [];
    }
    const assertion = readAlways(one, at('always', i));
    record('always', i, assertion.condition);
    return assertion;
  });
  const awaited = eventually.map((one, i) => readEventually(one, at('eventually', i)));
  for (const [i, { condition }] of awaited.entries()) record('eventually', i, condition);
  for (const name of new Set([raw, ...clients].flatMap(({ bounds = {} }) => Object.keys(bounds))))
    written.push({ name, path: ['bounds', name], isChecker: false });
  for (const name of ['liveness', 'faulty-minority', 'hung-disk'] as const)
    if (raw[name] !== undefined) written.push({ name, path: [name], isChecker: false });
  const finalExpectations = finals.flatMap((one, i) => readFinal(one, at('finally', i)) ?? []);
  for (const [i, one] of finalExpectations.entries()) record('finally', i, one);
  if (raw.effects === false && raw.complete === true)
    report(
      ['expect', 'effects'],
      ' is false, but `complete` requires every effect to be checked; remove one',
    );
  if (isStoreOnly && invariants.length + eventually.length > 0)
    report(
      ['expect'],
      ' has assertions on objects, which require API servers; set `servers` and `agents` in cluster',
    );
  const names = always.filter((one) => typeof one === 'string');
  const builtIn = names.find((name) => !added.has(name));
  const hasRules = raw['internal-rules'] !== false;
  if (!hasRules && !isStoreOnly && builtIn !== undefined)
    report(
      ['expect', 'internal-rules'],
      ` is false, but \`always\` names the built-in checker ${builtIn}; remove one`,
    );
  const named = names.filter((name) => !added.has(name)) as CheckerName[];
  return {
    always: [...new Set([...named, ...(isStoreOnly && hasRules ? storeCheckers : [])])],
    extensionCheckers: [...new Set(names)].flatMap((name) => added.get(name) ?? []),
    invariants,
    eventually: awaited,
    written,
    checksEffects: raw.effects !== false,
    limits: scenarioLimits(raw.bounds ?? {}, clients),
    complete: raw.complete ?? true,
    accept: raw.accept ?? [],
    livenessMillis: raw.liveness === undefined ? undefined : durationMillis(raw.liveness),
    hungDiskMillis: raw['hung-disk'] === undefined ? undefined : durationMillis(raw['hung-disk']),
    faultyMinorityMillis:
      raw['faulty-minority'] === undefined ? undefined : durationMillis(raw['faulty-minority']),
    finally: finalExpectations,
    withinMillis: within === undefined ? withinMillisDefault : durationMillis(within),
  };
}

function readFinal(
  raw: RawFinal,
  context: Parameters<typeof readCondition>[1],
): FinalExpectation | undefined {
  const { path, report } = context;
  if (Object.keys(finalConditions).filter((key) => key in raw).length !== 1) {
    report(path, ` needs exactly one of ${finalChoices}`);
    return undefined;
  }
  const staysMillis = durationMillis(raw.stays ?? '0s');
  if ((raw.cel ?? raw['pods-running'] ?? raw.settled ?? raw['job-succeeded']) !== undefined)
    return { ...readCondition(raw, context), staysMillis };
  for (const key of ['stays', 'name'] as const) {
    if (key in raw) report([...path, key], ' does not apply to this condition; remove it');
  }
  if (raw.release !== undefined) return { type: 'release', release: raw.release, staysMillis };
  if ('leases-expired' in raw) return { type: 'leases-expired', staysMillis };
  const options = raw['processes-running'];
  return options === undefined
    ? { type: 'converged', staysMillis }
    : { type: 'processes-running', options, staysMillis };
}
