import { Option, type Command } from 'commander';

import { readYaml } from '../../../api/yaml/request-body.ts';
import type { AutoCompaction } from '../../../etcd/member/auto-compaction.ts';
import { addressOf } from '../../../etcd/membership/cluster.ts';
import { readTextFile } from '../../../host/files/input-file.ts';
import type { Address } from '../../../platform/network.ts';
import type { Flag } from '../flag.ts';
import { featureGates, flagGroups, type FlagName } from './flag-table.ts';
import {
  durationMillis,
  FlagSet,
  listValue,
  switchValue,
  type FlagValues,
  type ExplicitFlags,
} from '../flag-set.ts';
import { usageError, integerOption } from '../../../host/options.ts';

/** Flag values by name. */
export type EtcdFlags = FlagValues<FlagName>;

const flagSet = new FlagSet<FlagName>(flagGroups, variableOf);

const securityFlags = flagGroups
  .filter(({ title }) => title === 'Security:' || title === 'Auth:')
  .flatMap(({ flags }): readonly Flag<FlagName>[] => flags);

/**
 * Adds all flags to `command`, grouped as in etcd's help. Each flag can also be set by an environment
 * variable, such as ETCD_INITIAL_CLUSTER for `--initial-cluster`.
 */
export function addEtcdFlags(command: Command): void {
  const file = new Option(
    '--config-file <path>',
    'YAML configuration file; if set, all other flags and environment variables are ignored',
  );
  command.addOption(file.env('ETCD_CONFIG_FILE'));
  flagSet.addTo(command);
  for (const option of command.options) {
    const parse = option.parseArg?.bind(option);
    // An empty value means that the flag is not set, so it need not be one of the choices.
    if (parse !== undefined)
      option.argParser((value, previous) => (value === '' ? '' : parse(value, previous)));
  }
}

/**
 * Rewrites Go-style flags with one dash (`-name a`) to two dashes. Only known flag names are rewritten, so
 * that values that start with a dash are preserved.
 */
export function withDoubleDashes(args: readonly string[]): string[] {
  return args.map((arg) => {
    const name = /^-([a-z][a-z0-9-]+)(?:=|$)/.exec(arg)?.[1];
    return name !== undefined && (flagSet.find(name) !== undefined || name === 'config-file')
      ? `-${arg}`
      : arg;
  });
}

/**
 * Reads the flags from the command line and the environment, or from `--config-file`, and resolves aliases.
 * Calls `warn` for each flag that is set but has no effect.
 *
 * @throws UserError if a flag is invalid or unsupported
 */
export function readEtcdFlags(command: Command, warn: (warning: string) => void = () => {}): EtcdFlags {
  const file = (command.getOptionValue('configFile') as string | undefined) || undefined;
  const given = new Map([...flagSet.explicitFlags(command)].filter(([name, value]) => isSet(name, value)));
  const explicit = file === undefined ? given : readConfigFile(file);
  if (file !== undefined && given.size > 0) {
    const lost = securityFlags.find(
      ({ name }) =>
        given.has(name) &&
        String(given.get(name)) !== String(explicit.get(name) ?? flagSet.find(name)?.default),
    );
    if (lost !== undefined)
      throw usageError(`--${lost.name} would be ignored, because --config-file is set: move it into ${file}`);
    warn(`--config-file ${file} is set, ignoring other flags and environment variables`);
  }
  for (const name of unknownVariables()) warn(`unrecognized environment variable: ${name}`);
  const gates = explicit.get('feature-gates');
  if (gates !== undefined)
    for (const [name, value] of parseFeatureGates(String(gates), warn)) explicit.set(name, value);
  return flagSet.values(explicit, warn);
}

/** The flags for which an empty argument is a mistake that the default would hide. */
const nonEmptyFlags: ReadonlySet<FlagName> = new Set([
  'initial-cluster',
  'initial-advertise-peer-urls',
  'advertise-client-urls',
  'listen-client-urls',
  'listen-peer-urls',
]);

/** Templates of unit files and containers set every flag or variable, and leave the unused ones empty. */
function isSet(name: FlagName, value: string | boolean): boolean {
  return value !== '' || (nonEmptyFlags.has(name) && process.env[variableOf(name)] !== '');
}

/** Returns the ETCD_* variables that match no flag, so that a typo is not silently ignored. */
function unknownVariables(): readonly string[] {
  const known = new Set([...flagSet.names, 'config-file'].map(variableOf));
  return Object.keys(process.env).filter((name) => name.startsWith('ETCD_') && !known.has(name));
}

function variableOf(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;
}

/** Sections of etcd's configuration file. Each function maps a key in the section to its flag name. */
const sections: Readonly<Record<string, (name: string) => string>> = {
  'client-transport-security': (name) =>
    ({ 'crl-file': 'client-crl-file', 'allowed-hostname': 'client-cert-allowed-hostname' })[name] ?? name,
  'peer-transport-security': (name) => `peer-${name.startsWith('allowed-') ? `cert-${name}` : name}`,
  'socket-options': (name) => `socket-${name}`,
  'discovery-config': (name) => (name === 'client' ? 'discovery-endpoints' : `discovery-${name}`),
};

/** Reads etcd's configuration file, which has flags as top-level keys and in `sections`. */
function readConfigFile(path: string): ExplicitFlags<FlagName> {
  const text = readTextFile('config-file', path);
  // This reader does not load the `yaml` package, which would slow every start.
  const read = readYaml(text, 'core');
  if (!read.ok) throw usageError(`${path}: ${read.error}`);
  const [duplicate] = read.value.duplicates;
  if (duplicate !== undefined) throw usageError(`${path}: ${duplicate}`);
  const content = read.value.value ?? {};
  if (typeof content !== 'object' || content === null || Array.isArray(content))
    throw usageError(`invalid --config-file ${path}: expected a mapping of flag names to values`);
  const explicit: ExplicitFlags<FlagName> = new Map();
  for (const [name, value] of Object.entries(content)) {
    const rename = sections[name];
    if (rename === undefined) setFromFile(explicit, path, name, value);
    else
      for (const [inner, each] of Object.entries((value ?? {}) as object))
        setFromFile(explicit, path, rename(inner), each);
  }
  return explicit;
}

function setFromFile(explicit: ExplicitFlags<FlagName>, path: string, name: string, value: unknown): void {
  if (value === null || value === '') return;
  // Every file copied from etcd's sample contains the v2 proxy settings, so they cause no warning.
  if (name.startsWith('proxy-')) return;
  // Both TLS sections have this key, but it applies only to peers.
  if (name === 'skip-client-san-verification') return;
  const flag = flagSet.find(name.replace('snapshot-catch-up', 'snapshot-catchup'));
  if (flag === undefined)
    throw usageError(`invalid --config-file ${path}: "${name}" is not a flag of etcd 3.6`);
  const joined = Array.isArray(value) ? value.join(',') : value;
  // A Go duration without a unit is in nanoseconds.
  const text = flag.kind === 'duration' && typeof joined === 'number' ? `${joined / 1e6}ms` : String(joined);
  if (flag.choices?.includes(text) === false) {
    throw usageError(
      `invalid --config-file ${path}: ${name} is "${text}", expected ${flag.choices.join(' or ')}`,
    );
  }
  explicit.set(flag.name, text);
}

/** Converts feature gates such as `InitialCorruptCheck=true` to the equivalent flags. */
function parseFeatureGates(
  text: string,
  warn: (warning: string) => void,
): readonly (readonly [FlagName, string])[] {
  return listValue(text).flatMap((part) => {
    const [name = '', value = ''] = part.split('=').map((each) => each.trim());
    const gate = Object.hasOwn(featureGates, name) ? featureGates[name] : undefined;
    if (gate === undefined) throw usageError(`--feature-gates: unrecognized feature gate: ${name}`);
    const enabled = switchValue(`feature-gates ${name}`, value);
    if (gate.flag !== undefined) return [[gate.flag, String(enabled)] as const];
    const reason =
      gate.always === undefined ? 'set each gate by name' : `it is always ${gate.always} in drydock`;
    if (enabled !== gate.always) warn(`--feature-gates ${part} has no effect: ${reason}`);
    return [];
  });
}

export interface EtcdUrl {
  /** The URL as given, without a trailing slash. */
  readonly text: string;
  readonly secure: boolean;
  readonly address: Address;
}

/** Parses a comma-separated list of http, https, unix or unixs URLs. */
export function readUrls(flag: string, text: string): readonly EtcdUrl[] {
  return text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map((part) => readUrl(flag, part));
}

function readUrl(flag: string, text: string): EtcdUrl {
  const address = addressOf(text);
  if (address === undefined) {
    throw usageError(
      `invalid --${flag} "${text}": expected http://HOST:PORT, https://HOST:PORT, unix://PATH or unixs://PATH`,
    );
  }
  return { text: text.replace(/\/$/, ''), secure: /^(https|unixs):/.test(text), address };
}

/**
 * Parses `a=http://...,a=http://...,b=http://...` into the initial members and their URLs, preserving order.
 */
export function readInitialCluster(text: string): ReadonlyMap<string, readonly EtcdUrl[]> {
  const members = new Map<string, EtcdUrl[]>();
  for (const part of text.split(',')) {
    const at = part.indexOf('=');
    if (at <= 0)
      throw usageError(`invalid --initial-cluster "${text}": "${part}" is not of the form NAME=URL`);
    const name = part.slice(0, at).trim();
    const url = readUrl('initial-cluster', part.slice(at + 1).trim());
    members.getOrInsert(name, []).push(url);
  }
  return members;
}

/** Parses the auto compaction flags. Returns undefined if auto compaction is disabled. */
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
  // A number without a unit means hours.
  const retentionMillis = /^\d+$/.test(retention)
    ? Number(retention) * 3_600_000
    : durationMillis('auto-compaction-retention', retention);
  return retentionMillis === 0 ? undefined : { mode: 'periodic', retentionMillis };
}
