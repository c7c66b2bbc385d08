import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import type { TargetHost } from '../../engine/fault-target.ts';
import {
  commandPlaceProperties,
  needsRealRun,
  validatePlace,
  type CommandPlace,
} from '../workloads/data-workloads.ts';
import { operation, podSelectorProperties, type OperatorContext, type PortableAction } from './action.ts';
import { marked } from '../../manifests/field-marks.ts';

export type ExecStep = CommandPlace & { readonly command: string | readonly (string | number)[] };

/** The command of an `exec` step has failed, which is a verdict on the application. */
export class CommandFailure extends ScenarioError {}

/** What a real run adds to the context of a step. */
export interface ExecContext {
  /** @throws ScenarioError if the command does not succeed in each selected pod */
  readonly runCommand?: (step: ExecStep, context: OperatorContext) => Promise<void>;
}

/** `exec: {pod: db-0, command: [pg_isready]}` runs a command in pods, and fails the run unless it exits with 0. */
export const exec: PortableAction<ExecStep> = {
  ...operation,
  name: 'exec',
  targets: () => ({}),
  schema: {
    ...objectSchema(
      {
        ...commandPlaceProperties,
        count: podSelectorProperties.count,
        command: marked('command', {
          type: ['string', 'array'],
          pattern: '\\S',
          minItems: 1,
          items: { type: ['string', 'integer'], description: 'a word of the command; put it in quotes' },
          description: 'a shell command, or a list of a program and its arguments',
        }),
      },
      ['command'],
    ),
    description: '{pod: db-0, command: [pg_isready]}',
  },
  check(place, scope) {
    const problem = validatePlace(place, scope);
    return problem && `selects nothing: ${problem}`;
  },
  async perform<H extends TargetHost>(value: ExecStep, context: OperatorContext<H> & ExecContext) {
    await context.runCommand?.(value, context);
    return { hosts: [], effect: context.runCommand !== undefined || needsRealRun, isHarmless: true };
  },
};
