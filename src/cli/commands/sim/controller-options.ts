/** The flags of `drydock sim test --controller`. Each function throws a UserError with exit code 2. */

import { Option, type Command } from 'commander';

import { objectSchema } from '../../../../sim/cluster/input/schema.ts';
import { parseYaml } from '../../../api/yaml/document.ts';
import { strategies, type Strategy } from '../../../../sim/controller-test/generate-plans.ts';
import {
  changesOf,
  changesUnder,
  isEarlyDeletion,
  faultSchema,
  faultText,
  type Fault,
  type Plan,
} from '../../../../sim/scenario/controller-run/plan.ts';
import { compileSchema, schemaErrors } from '../../../../sim/scenario/schema-errors.ts';
import { suggestion } from '../../../base/nearest.ts';
import { quoteArgument } from '../../../host/command-line.ts';
import { collect, integerOption, usageError } from '../../../host/options.ts';

export interface ControllerFlags {
  readonly controller?: string;
  readonly changes?: string;
  readonly controllerArg?: readonly string[];
  readonly controllerEnv?: readonly string[];
  readonly image?: string;
  readonly serviceAccount?: string;
  readonly native?: boolean;
  readonly ignore?: readonly string[];
  readonly settle?: string;
  readonly minutes?: string;
  readonly firstSeed?: string;
  readonly continue?: string;
  readonly plan?: readonly string[];
  readonly onlyChanges?: string;
}

/** The flags on which a run depends, besides its plan. */
const runFlags = [
  'controller',
  'changes',
  'controllerArg',
  'controllerEnv',
  'image',
  'serviceAccount',
  'native',
  'ignore',
  'settle',
] as const;

export const settleDefaults = { simulated: '65s', real: '5s' } as const;
export const minutesDefault = '10';

export function addControllerOptions(command: Command): Command {
  return command
    .option(
      '--controller <program>',
      'the controller: a Go package directory, a .wasm, JavaScript or TypeScript file, or an executable',
    )
    .option(
      '--changes <file>',
      'YAML list of changes that follow the creation of the custom resources (default: scale, delete, create again, edit fields, create with related objects)',
    )
    .option('--controller-arg <argument>', 'additional argument of the controller; can be repeated', collect)
    .option(
      '--controller-env <name=value>',
      'additional environment variable of the controller; can be repeated',
      collect,
    )
    .option('--image <image>', "image of the controller's container in the manifests (default: detected)")
    .option(
      '--service-account <name>',
      "the controller's account, as NAME or NAMESPACE/NAME (default: detected)",
    )
    .option('--native', 'run the controller as a real process in real time; implied by an executable')
    .option(
      '--ignore <rule>',
      'do not compare KIND[/NAME][:FIELD], such as Database:status.history; can be repeated',
      collect,
    )
    .option(
      '--settle <time>',
      `time without a change after which the cluster has settled (default: ${settleDefaults.simulated}, or ${settleDefaults.real} with --native)`,
    )
    .option(
      '--minutes <time>',
      `start no more runs after this many minutes, once each kind of fault has had one; without --seeds, random plans fill the time (default: at most ${minutesDefault})`,
    )
    .addOption(
      new Option(
        '--first-seed <n>',
        'with --minutes: seed of the first random plan (default: random)',
      ).conflicts(['plan', 'onlyChanges', 'print', 'save']),
    )
    .addOption(
      new Option(
        '--continue <file>',
        'continue a search that ran out of time; its report has the whole command',
      ).conflicts(['plan', 'onlyChanges', 'print', 'save']),
    )
    .option(
      '--plan <fault>',
      'instead of searching, run once with this fault and print the log; can be repeated',
      collect,
    )
    .option('--only-changes <list>', 'instead of searching, run once with only these changes, such as 1,3');
}

export function flagOf(name: string): string {
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

export function parseStrategies(text: string | undefined): readonly Strategy[] {
  return (text?.split(',') ?? strategies).map((word) => {
    const strategy = strategies.find((one) => one === word);
    if (strategy !== undefined) return strategy;
    throw usageError(
      `invalid --faults ${JSON.stringify(text)}: expected a comma-separated list of ${strategies.join(', ')}${suggestion(word, strategies)}`,
    );
  });
}

export function parseEnvironment(pairs: readonly string[] = []): Readonly<Record<string, string>> {
  return Object.fromEntries(
    pairs.map((pair) => {
      const [, name, value = ''] = /^([^=]+)=(.*)$/s.exec(pair) ?? [];
      if (name === undefined)
        throw usageError(`invalid --controller-env ${JSON.stringify(pair)}: expected NAME=VALUE`);
      return [name, value];
    }),
  );
}

/** Returns the plan that the flags describe. `count` is the number of the test's changes. */
export function parsePlan({ plan = [], onlyChanges }: ControllerFlags, seed: number, count: number): Plan {
  const numbers = onlyChanges?.split(',').map((word) => integerOption('--only-changes', word, 1, count));
  const changes = Array.from({ length: count }, (_, i) => i + 1).filter(
    (one) => numbers?.includes(one) ?? true,
  );
  const validate = compileSchema(objectSchema({ plan: faultSchema }));
  const faults = plan.map((text) => {
    const reject = (why: string) => usageError(`invalid --plan ${JSON.stringify(text)}: ${why}`);
    let fault: unknown;
    try {
      fault = parseYaml(text);
    } catch {
      throw reject(`expected a map such as ${String(faultSchema['description'])}`);
    }
    if (!validate({ plan: fault })) throw reject(schemaErrors(validate.errors ?? [])[0]!.message);
    const missing = changesOf(fault as Fault).find((change) => !changes.includes(change));
    if (missing !== undefined)
      throw reject(`there is no change ${missing}; the changes are ${changes.join(', ')}`);
    return fault as Fault;
  });
  const made = changesUnder(faults, changes);
  for (const fault of faults) {
    const invalid = `invalid --plan ${JSON.stringify(faultText(fault))}`;
    if (isEarlyDeletion(fault) && fault.by <= fault.change)
      throw usageError(`${invalid}: expected a later change in \`by\``);
    if (changesOf(fault).some((change) => !made.includes(change)))
      throw usageError(`${invalid}: the \`by\` of another fault skips its change`);
  }
  return { seed, changes: made, faults };
}

/** Returns the shell words that repeat the flags of a run and `others`, after those of `argumentsText`. */
export function flagsText<T extends ControllerFlags>(
  flags: T,
  others: readonly (keyof T & string)[] = [],
): string {
  const given = [...runFlags, ...others].flatMap((name) =>
    [flags[name] ?? []].flat().flatMap((value) => {
      if (typeof value !== 'string') return [flagOf(name)];
      return value.startsWith('-') ? [`${flagOf(name)}=${value}`] : [flagOf(name), value];
    }),
  );
  return given.map(quoteArgument).join(' ');
}

/** Returns the shell words that run a plan again, after those of `argumentsText`. */
export function replayText(flags: ControllerFlags, { seed, changes, faults }: Plan): string {
  const planned = { seed: String(seed), onlyChanges: changes.join(','), plan: faults.map(faultText) };
  return flagsText({ ...flags, ...planned }, ['seed', 'onlyChanges', 'plan']);
}
