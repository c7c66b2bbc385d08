import { Ajv } from 'ajv';

import { must } from '../../../src/base/assert.ts';
import { suggestion } from '../../../src/base/nearest.ts';
import { UserError } from '../../../src/base/user-error.ts';
import type { ModuleGraph } from '../../../src/scheduler/loading/bundle.ts';
import {
  describeThrown,
  ModuleEvaluator,
  type RequireBuiltIn,
} from '../../../src/scheduler/loading/modules.ts';
import type { Action } from '../actions/action.ts';
import { actions } from '../action-registry.ts';
import { metricNames } from '../../checks/metrics/metric.ts';
import { checkers } from '../../checks/checkers/registry.ts';
import type { Checker } from '../../cluster/observations.ts';
import { workloads } from '../workloads/registry.ts';
import type { Workload } from '../workloads/workload.ts';
import { adaptAction, adaptChecker, adaptWorkload, checkerProblem } from './adapters.ts';
import type { Extension } from './extension.ts';

/** Returns the extension for one run. */
export type CreateExtension = () => Extension;

/** Loads an item of a scenario's `extensions`. @throws UserError */
export type LoadExtension = (path: string) => CreateExtension;

const kinds = ['checkers', 'actions', 'workloads'] as const;
type Kind = (typeof kinds)[number];

/** The names that a scenario or its report already uses for something else. */
const reservedNames: Readonly<Record<Kind, readonly string[]>> = {
  checkers: [
    ...Object.keys(checkers),
    ...metricNames,
    ...'assertion crash determinism extension liveness policy scenario'.split(' '),
  ],
  actions: [...actions.map(({ name }) => name), ...'at when within as else wait timeout'.split(' ')],
  workloads: [...workloads.map(({ name }) => name), 'service', 'health'],
};

/** Returns a function that evaluates an extension file, each time with new module-level variables. */
export function linkExtension(graph: ModuleGraph, requirePackage: RequireBuiltIn): CreateExtension {
  const evaluator = new ModuleEvaluator(graph, requirePackage);
  if (evaluator.hasTopLevelAwait()) throw new UserError('an extension cannot use `await` outside functions');
  return () => {
    try {
      const exports = evaluator.evaluate();
      const { default: main, ...named } = exports;
      return (main === undefined ? exports : { ...named, ...main }) as Extension;
    } catch (error) {
      throw new UserError(describeThrown(error), { cause: error });
    }
  };
}

/** Loads the extensions of a scenario that has not been validated yet, and reports those that are invalid. */
export function readExtensions(
  scenario: unknown,
  load: LoadExtension | undefined,
  report: (index: number, message: string) => void,
): Extensions {
  const extensions = new Extensions();
  const paths = (scenario as { readonly extensions?: unknown } | null)?.extensions;
  for (const [i, path] of Array.isArray(paths) ? paths.entries() : []) {
    try {
      if (typeof path === 'string')
        extensions.add(must(load, 'a scenario with extensions needs a loader')(path));
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      report(i, error.message);
    }
  }
  return extensions;
}

function checkSchema(subject: string, { schema }: { readonly schema?: object }): void {
  try {
    if (schema !== undefined) new Ajv({ allowUnionTypes: true, logger: false }).compile(schema);
  } catch (error) {
    throw new UserError(`${subject} has an invalid schema: ${(error as Error).message}`, { cause: error });
  }
}

/** The checkers, actions and workloads that a scenario's extensions add. */
export class Extensions {
  readonly checkers = new Map<string, () => Checker>();
  readonly actions: Action[] = [];
  readonly workloads: Workload[] = [];
  readonly #instances: { readonly create: CreateExtension; current: Extension }[] = [];
  readonly #names = new Set<string>();

  /** @throws UserError if the extension is invalid */
  add(create: CreateExtension): void {
    const instance = { create, current: create() };
    const unknown = Object.keys(instance.current ?? {}).find((key) => !kinds.includes(key as Kind));
    if (unknown !== undefined)
      throw new UserError(
        `unknown export \`${unknown}\`; expected only ${kinds.join(', ')}, so remove its \`export\`, or move it to a file that this one imports${suggestion(unknown, kinds)}`,
      );
    if (kinds.every((kind) => instance.current?.[kind] === undefined))
      throw new UserError('it has no `checkers`, `actions` or `workloads`; export at least one of them');
    this.#instances.push(instance);
    for (const name of this.#namesOf(instance.current, 'checkers', (one) => one, 'a function')) {
      const definition = () => instance.current.checkers![name]!();
      const problem = checkerProblem(name, definition);
      if (problem !== undefined) throw new UserError(problem);
      this.checkers.set(name, () => adaptChecker(name, definition));
    }
    const perform = 'an object with the method perform';
    for (const name of this.#namesOf(instance.current, 'actions', (one) => one.perform, perform))
      this.actions.push(adaptAction(name, () => instance.current.actions![name]!));
    const actors = 'an object with the method actors';
    for (const name of this.#namesOf(instance.current, 'workloads', (one) => one.actors, actors))
      this.workloads.push(adaptWorkload(name, () => instance.current.workloads![name]!));
  }

  /** Evaluates the files again, so that a run does not see the variables of the previous one. */
  reset(): void {
    for (const instance of this.#instances) instance.current = instance.create();
  }

  /** Validates the definitions of one kind, each of which must have a function, and returns their names. */
  #namesOf<K extends Kind>(
    extension: Extension,
    kind: K,
    functionOf: (definition: NonNullable<Extension[K]>[string]) => unknown,
    expected: string,
  ): readonly string[] {
    const definitions = extension[kind] ?? {};
    if (typeof definitions !== 'object' || Array.isArray(definitions))
      throw new UserError(`\`${kind}\` must be an object whose keys are their names`);
    return Object.entries(definitions).map(([name, definition]) => {
      const subject = `${kind.slice(0, -1)} ${name}`;
      if (!/^[a-z][a-z0-9-]*$/.test(name))
        throw new UserError(`${subject} has an invalid name; use lowercase letters, digits and dashes`);
      if (reservedNames[kind].includes(name) || name in {} || this.#names.has(subject))
        throw new UserError(`${subject} has a name that is already in use; choose another`);
      if (!definition || typeof functionOf(definition as NonNullable<Extension[K]>[string]) !== 'function')
        throw new UserError(`${subject} must be ${expected}`);
      checkSchema(subject, definition as object);
      this.#names.add(subject);
      return name;
    });
  }
}
