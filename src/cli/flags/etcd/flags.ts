import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

import { Option, type Command } from 'commander';

import type { AutoCompaction } from '../../../etcd/member/auto-compaction.ts';
import type { Address } from '../../../platform/network.ts';
import { UserError } from '../../../base/user-error.ts';
import { featureGates, flagGroups, type FlagName } from './flag-table.ts';
import { durationMillis, FlagSet, switchValue, type FlagValues, type GivenFlags } from '../flag-set.ts';
import { usage, integerOption } from '../../../host/options.ts';

/** The values of flags as given, by name. */
export type EtcdFlags = FlagValues<FlagName>;

const flagSet = new FlagSet<FlagName>(flagGroups, variableOf);

/**
 * Adds every flag to `command`, in the groups of etcd's help. Every one can also be given as an environment variable:
 * `--initial-cluster` as ETCD_INITIAL_CLUSTER.
 */
export function addEtcdFlags(command: Command): void {
  const file = new Option('--config-file <path>', 'read all flags from a YAML file, and from nowhere else');
  command.addOption(file.env('ETCD_CONFIG_FILE').helpGroup('Options:'));
  flagSet.addTo(command);
}

/** Go's flags may begin with one dash: `-name a` is `--name a`. Only flags of this list are changed, and no values of others. */
export function withDoubleDashes(args: readonly string[]): string[] {
  return args.map((arg) => {
    const name = /^-([a-z][a-z0-9-]+)(?:=|$)/.exec(arg)?.[1];
    return name !== undefined && (flagSet.find(name) !== undefined || name === 'config-file')
      ? `-${arg}`
      : arg;
  });
}

/**
 * What was given, on the command line, in the environment or in the file that these name, under the flags' present names.
 * `warn` hears of each flag that was given and changes nothing.
 *
 * @throws UserError for what makes no sense, or cannot be had here
 */
export function readEtcdFlags(command: Command, warn: (warning: string) => void = () => {}): EtcdFlags {
  const file = command.getOptionValue('configFile') as string | undefined;
  const given = file === undefined ? flagSet.givenTo(command) : givenIn(file);
  if (file !== undefined && flagSet.givenTo(command).size > 0) {
    warn(`--config-file ${file} says everything: other flags and the environment do not count`);
  }
  for (const name of unknownVariables()) warn(`unrecognized environment variable: ${name}`);
  const gates = given.get('feature-gates');
  if (gates !== undefined) for (const [name, value] of gated(String(gates))) given.set(name, value);
  return flagSet.values(given, warn);
}

/** A misspelt one would otherwise be no more than not there. */
function unknownVariables(): readonly string[] {
  const known = new Set([...flagSet.names, 'config-file'].map(variableOf));
  return Object.keys(process.env).filter((name) => name.startsWith('ETCD_') && !known.has(name));
}

function variableOf(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;
}

/** etcd's names of sections, and what the names in them are as flags. */
const sections: Readonly<Record<string, (name: string) => string>> = {
  'client-transport-security': (name) =>
    ({ 'crl-file': 'client-crl-file', 'allowed-hostname': 'client-cert-allowed-hostname' })[name] ?? name,
  'peer-transport-security': (name) => `peer-${name.startsWith('allowed-') ? `cert-${name}` : name}`,
};

/** etcd's configuration file: flags by name, and two sections. */
function givenIn(path: string): GivenFlags<FlagName> {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw new UserError(`--config-file: cannot read ${path}: ${(error as Error).message}`, { cause: error });
  }
  // Few have such a file, and everyone waits for what is loaded at a start.
  const { parseDocument } = createRequire(import.meta.url)('yaml') as typeof import('yaml');
  const document = parseDocument(text);
  const [problem] = document.errors;
  if (problem !== undefined) throw usage(`${path}: ${problem.message.split('\n')[0]}`);
  const content: unknown = document.toJS() ?? {};
  if (typeof content !== 'object' || content === null || Array.isArray(content))
    throw usage(`${path} is no table of flags`);
  const given: GivenFlags<FlagName> = new Map();
  for (const [name, value] of Object.entries(content)) {
    const rename = sections[name];
    if (rename === undefined) take(given, path, name, value);
    else
      for (const [inner, each] of Object.entries((value ?? {}) as object))
        take(given, path, rename(inner), each);
  }
  return given;
}

function take(given: GivenFlags<FlagName>, path: string, name: string, value: unknown): void {
  if (value === null || value === '') return;
  // In every file that was copied from etcd's example.
  if (name === 'proxy' ? value === 'off' : name.startsWith('proxy-')) return;
  const flag = flagSet.find(name);
  if (flag === undefined) throw usage(`${path}: ${name} is no flag of etcd 3.6`);
  const shown = Array.isArray(value) ? value.join(',') : value;
  // A duration of Go's without a unit: nanoseconds.
  const text = flag.kind === 'duration' && typeof shown === 'number' ? `${shown / 1e6}ms` : String(shown);
  if (flag.choices?.includes(text) === false) {
    throw usage(`${path}: ${name} is ${text}, and can be ${flag.choices.join(' or ')}`);
  }
  given.set(flag.name, text);
}

/** `InitialCorruptCheck=true,…` as flags. */
function gated(text: string): readonly (readonly [FlagName, string])[] {
  return text.split(',').flatMap((part) => {
    const [name = '', value = ''] = part.split('=').map((each) => each.trim());
    const gate = featureGates[name];
    if (gate === undefined) throw usage(`--feature-gates: unrecognized feature gate: ${name}`);
    const wanted = switchValue(`feature-gates ${name}`, value);
    if ('flag' in gate) return [[gate.flag, String(wanted)] as const];
    if (wanted !== gate.always) throw usage(`--feature-gates: ${name} is always ${String(gate.always)} here`);
    return [];
  });
}

export interface EtcdUrl {
  /** As given, without a slash at its end. */
  readonly text: string;
  readonly secure: boolean;
  readonly address: Address;
}

/** `http://host:port,https://…` */
export function readUrls(flag: string, text: string): readonly EtcdUrl[] {
  return text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map((part) => readUrl(flag, part));
}

function readUrl(flag: string, text: string): EtcdUrl {
  const found = /^(https?):\/\/(?:\[([0-9a-fA-F:.]+)\]|([^/:[\]]+)):(\d{1,5})\/?$/.exec(text);
  const port = Number(found?.[4]);
  if (found === null || port > 65_535) {
    throw usage(`--${flag} ${text} is no URL of the form http://HOST:PORT or https://HOST:PORT`);
  }
  return {
    text: text.replace(/\/$/, ''),
    secure: found[1] === 'https',
    address: { host: (found[2] ?? found[3])!, port },
  };
}

/** `a=http://…,a=http://…,b=http://…`: the first members and their URLs, in the order given. */
export function readInitialCluster(text: string): ReadonlyMap<string, readonly EtcdUrl[]> {
  const members = new Map<string, EtcdUrl[]>();
  for (const part of text.split(',')) {
    const at = part.indexOf('=');
    if (at <= 0) throw usage(`--initial-cluster ${text}: "${part}" is not of the form NAME=URL`);
    const name = part.slice(0, at).trim();
    const url = readUrl('initial-cluster', part.slice(at + 1).trim());
    members.set(name, [...(members.get(name) ?? []), url]);
  }
  return members;
}

/** undefined: no automatic compaction. */
export function readAutoCompaction(mode: string, retention: string): AutoCompaction | undefined {
  if (mode === 'revision') {
    const retentionRevisions = integerOption(
      '--auto-compaction-retention',
      retention,
      0,
      Number.MAX_SAFE_INTEGER,
    );
    return retentionRevisions === 0 ? undefined : { mode, retentionRevisions };
  }
  // A bare number counts hours.
  const retentionMillis = /^\d+$/.test(retention)
    ? Number(retention) * 3_600_000
    : durationMillis('auto-compaction-retention', retention);
  return retentionMillis === 0 ? undefined : { mode: 'periodic', retentionMillis };
}
