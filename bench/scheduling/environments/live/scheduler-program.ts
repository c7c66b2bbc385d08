import { writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';

import type { JsonMap } from '../../../../src/api/formats/json.ts';
import { readUserText } from '../../../../src/host/files/input-file.ts';
import { isFile } from '../../../../src/host/files/is-file.ts';
import { usageError } from '../../../../src/host/options.ts';
import { splitWords } from '../../../../src/host/policies/policy-text.ts';
import { readPolicyBundle, readYamlPart } from '../../../../src/host/policies/read-bundle.ts';
import type { Child, Children } from '../../../../src/host/supervisor/children.ts';
import { whileLoading } from '../../../../src/scheduler/loading/link-policy.ts';
import {
  configurationIn,
  configurationKind,
  connectionTo,
  noListener,
} from '../../../../src/host/policies/scheduler-configuration.ts';
import { recordInput } from '../../../../src/host/files/recorded-inputs.ts';

/** The command line of a scheduler that is not drydock's. */
export interface SchedulerProgram {
  /** The name in results. */
  readonly name: string;
  readonly command: string;
  /** May contain placeholders. */
  readonly args: readonly string[];
  /** The contents of `{config}`, before its connection and leader election are replaced. */
  readonly configuration: JsonMap;
  /** Names the profile that the program runs with. */
  readonly profile: string;
}

const placeholders = ['kubeconfig', 'config', 'scheduler-name'] as const;
const placeholder = /\{([a-z-]+)\}/g;
/** Suits kube-scheduler and every scheduler that is built on it. */
const defaultArgs = ['--config={config}', noListener];

/**
 * Parses the value of `--scheduler`. No shell is involved. The configuration is the file of its `--config`, or else
 * that of `policy`, with which the program is compared.
 *
 * @throws UserError
 */
export function parseSchedulerProgram(text: string, policy: string, schedulerName: string): SchedulerProgram {
  const invalid = (problem: string): Error =>
    usageError(`invalid --scheduler ${JSON.stringify(text)}: ${problem}`);
  const [command, ...args] = splitWords(text) ?? [];
  if (command === undefined || command === '')
    throw invalid('expected a program and its arguments, with every quote closed');
  for (const [word, name] of text.matchAll(placeholder)) {
    if (!placeholders.some((known) => known === name))
      throw invalid(
        `unknown placeholder ${word}: expected ${placeholders.map((each) => `{${each}}`).join(', ')}`,
      );
  }
  if (args.length === 0) args.push(...defaultArgs);
  let bundle = readPolicyBundle(policy, process.cwd());
  const at = args.findLastIndex((word, i) => word.startsWith('--config=') || args[i - 1] === '--config');
  const path = args[at]?.replace(/^--config=/, '') ?? '';
  // A scheduler that is not built on kube-scheduler may have a `--config` in another format.
  recordInput(path);
  if (isFile(path) && readUserText(path).includes(configurationKind)) {
    bundle = {
      name: path,
      parts: [whileLoading(path, () => readYamlPart(path, { name: path, values: {} }))],
    };
    args[at] = `${args[at]!.slice(0, -path.length)}{config}`;
    if (!args.some((word) => word.startsWith('--secure-port'))) args.push(noListener);
  }
  const { value, about } = configurationIn(bundle, schedulerName);
  const profile = args.some((word) => word.includes('{config}'))
    ? about
    : 'the settings of its own arguments';
  return { name: basename(command), command, args, configuration: value, profile };
}

/** Starts the program. `{config}` is a KubeSchedulerConfiguration that it writes to `directory`. */
export function startSchedulerProgram(
  { command, args, configuration }: SchedulerProgram,
  children: Children,
  run: { readonly directory: string; readonly kubeconfig: string; readonly schedulerName: string },
): Child {
  const { directory, schedulerName } = run;
  const kubeconfig = resolve(run.kubeconfig);
  const config = join(directory, 'scheduler-configuration.json');
  writeFileSync(config, JSON.stringify({ ...configuration, ...connectionTo(kubeconfig) }));
  const values: Record<string, string> = { kubeconfig, config, 'scheduler-name': schedulerName };
  const words = args.map((word) => word.replaceAll(placeholder, (_, name: string) => values[name]!));
  // With KUBECONFIG, a program that lacks the flag does not fall back to the user's own cluster.
  return children.start('scheduler', words, { command, environment: { KUBECONFIG: kubeconfig } });
}
