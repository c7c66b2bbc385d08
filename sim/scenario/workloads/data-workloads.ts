/** The workloads `set` and `register`, whose commands run in the application's pods: their types, schemas and validation. */

import {
  validateContainer,
  validateSelector,
  type ScenarioScope,
} from '../../cluster/input/scenario-scope.ts';
import {
  durationMillis,
  durationSchema,
  labelsSchema,
  objectSchema,
  type Report,
  type Schema,
} from '../../cluster/input/schema.ts';
import type { PodSelector } from '../../cluster/roles.ts';
import { marked } from '../../manifests/field-marks.ts';

export const dataKinds = ['set', 'register'] as const;
export type DataKind = (typeof dataKinds)[number];

/** The pods in which commands run. `container` defaults as in `kubectl exec`. */
export type CommandPlace = PodSelector & { readonly container?: string };

interface RawEntry {
  readonly in: CommandPlace;
  readonly setup?: string;
  readonly read: string;
  readonly every?: string;
  readonly timeout?: string;
  readonly recovery?: string;
}

export interface DataWorkloads {
  readonly set?: readonly (RawEntry & { readonly add: string })[];
  readonly register?: readonly (RawEntry & { readonly write: string })[];
}

/** An entry of either workload, with its defaults. */
export interface DataEntry {
  readonly kind: DataKind;
  readonly index: number;
  /** The name in reports, such as `set`, or `set[1]` if there are several. */
  readonly name: string;
  readonly place: CommandPlace;
  readonly setup: string | undefined;
  readonly write: string;
  readonly read: string;
  /** The least time between the starts of two commands of one client. */
  readonly everyMillis: number;
  readonly timeoutMillis: number;
  /** How long the clients go on after the last fault has ended. */
  readonly recoveryMillis: number;
}

/** The key of each workload's write command. */
export const writeKeys = { set: 'add', register: 'write' } as const;

/** Why a simulation does not run a command. */
export const needsRealRun = 'containers run no commands in simulation; run the scenario with `--real`';

const entriesMax = 16;
const everyMillisMin = 10;

export const commandPlaceProperties = {
  pod: { type: 'string' },
  pods: labelsSchema,
  namespace: { type: 'string' },
  container: { type: 'string' },
} as const;

const scriptSchema: Schema = marked('command', {
  type: 'string',
  pattern: '\\S',
  description: 'a shell command',
});

function schemaOf(kind: DataKind): Schema {
  const write = writeKeys[kind];
  return {
    type: 'array',
    minItems: 1,
    maxItems: entriesMax,
    description: `a list of 1 to ${entriesMax} entries with \`in\`, \`${write}\` and \`read\``,
    items: objectSchema(
      {
        in: { ...objectSchema(commandPlaceProperties), description: '{pods: {app: client}} or {pod: db-0}' },
        setup: scriptSchema,
        [write]: scriptSchema,
        read: scriptSchema,
        every: durationSchema,
        timeout: durationSchema,
        recovery: durationSchema,
      },
      ['in', write, 'read'],
    ),
  };
}

export const dataWorkloadSchemas = { set: schemaOf('set'), register: schemaOf('register') };

export function isDataKind(name: string): name is DataKind {
  return dataKinds.some((kind) => kind === name);
}

export function dataEntriesOf(workloads: DataWorkloads = {}): readonly DataEntry[] {
  return dataKinds.flatMap((kind) =>
    (workloads[kind] ?? []).map((raw, index, all) => ({
      kind,
      index,
      name: all.length === 1 ? kind : `${kind}[${index}]`,
      place: raw.in,
      setup: raw.setup,
      write: 'add' in raw ? raw.add : raw.write,
      read: raw.read,
      everyMillis: durationMillis(raw.every ?? '100ms'),
      timeoutMillis: durationMillis(raw.timeout ?? '3s'),
      recoveryMillis: durationMillis(raw.recovery ?? '10s'),
    })),
  );
}

/** Returns why a place can never match a container. */
export function validatePlace(
  { container, ...selector }: CommandPlace,
  scope: ScenarioScope,
): string | undefined {
  if ((selector.pod === undefined) === (selector.pods === undefined))
    return 'it needs exactly one of `pod` and `pods`';
  return (
    validateSelector(selector, scope) ??
    (container === undefined ? undefined : validateContainer(container, selector, scope))
  );
}

/** Validates the workloads beyond their schemas. */
export function validateDataWorkloads(
  {
    workload,
    expect,
  }: { readonly workload?: DataWorkloads; readonly expect: { readonly effects?: boolean } },
  scope: ScenarioScope,
  report: Report,
): void {
  for (const { kind, index, place, everyMillis, timeoutMillis } of dataEntriesOf(workload)) {
    const path = ['workload', kind, index];
    if (expect.effects === false)
      report(path, ' could pass without a single write, because of `effects: false`; remove that');
    const problem = validatePlace(place, scope);
    if (problem !== undefined) report([...path, 'in'], ` selects nothing: ${problem}`);
    if (everyMillis < everyMillisMin)
      report([...path, 'every'], ` is too short; expected at least ${everyMillisMin}ms`);
    if (timeoutMillis === 0) report([...path, 'timeout'], ' is 0; expected a positive duration such as 3s');
  }
}
