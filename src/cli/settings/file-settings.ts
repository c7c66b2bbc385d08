/** Converts the entries of the configuration file to the values of settings. */

import { dirname } from 'node:path';

import { suggestion } from '../../base/nearest.ts';
import type { ConfigurationFile, LocatedValue } from '../../host/files/configuration-file.ts';
import { usageError } from '../../host/options.ts';
import type { GivenSettings, GivenValue, Setting } from './setting.ts';

/** Keys of k3s's configuration file that drydock does not have, with what to do instead. */
const k3sKeys = new Map([
  ['disable-agent', 'a server runs pods only with `agent: true`'],
  ['write-kubeconfig', 'copy the file `kubeconfig` from the data directory'],
  ['write-kubeconfig-mode', 'copy the file `kubeconfig` from the data directory'],
  ['flannel-backend', 'use pod-network-backend'],
  ['flannel-iface', 'use advertise-address'],
  ['secrets-encryption', 'see `drydock secrets-encrypt --help`'],
  ['agent-token', 'create a token for agents with `drydock token create`'],
  ['agent-token-file', 'create a token for agents with `drydock token create`'],
  ['datastore-endpoint', 'servers always use their own store'],
  ['log', 'logs go to standard error'],
  ['v', 'use log-level'],
]);

/** Flags that select what a command does, so that they have no key. */
const commandLineOnly = new Set(['config', 'check-config', 'systemd', 'now']);

/** Rejects a key that is not in `known`. @throws UserError with the file, the line and a suggestion */
export function rejectUnknownKeys({ entries }: ConfigurationFile, known: readonly string[]): void {
  for (const { key, value } of entries) {
    if (known.includes(key)) continue;
    // Print only what looks like a key, because a misplaced line may hold a secret.
    const name = /^[\w -]*/.exec(key)![0].slice(0, 48);
    const prefix = `${value.location}: unknown key "${name}${name === key ? '' : '…'}"`;
    if (commandLineOnly.has(key)) throw usageError(`${prefix}: pass --${key} on the command line`);
    const remedy = k3sKeys.get(key);
    if (remedy !== undefined) throw usageError(`${prefix}: this k3s setting is not supported; ${remedy}`);
    const hint =
      suggestion(key.replace(/^--/, ''), known) || `: expected one of ${known.toSorted().join(', ')}`;
    throw usageError(prefix + hint);
  }
}

/** Returns the values that the file has for `settings`, and ignores its other keys. @throws UserError */
export function settingsInFile(
  file: ConfigurationFile,
  settings: ReadonlyMap<string, Setting>,
): GivenSettings {
  const given = new Map<string, readonly GivenValue[]>();
  const locations = new Map<string, string>();
  const directory = dirname(file.path);
  for (const { key, value } of file.entries) {
    const found = [...settings].find(([name, { aliases }]) => name === key || aliases?.includes(key));
    if (found === undefined) continue;
    const [name, setting] = found;
    const earlier = locations.get(name);
    if (earlier !== undefined)
      throw usageError(`${value.location}: ${key} is already set at ${earlier}: remove one of them`);
    locations.set(name, value.location);
    given.set(
      name,
      textsOf(key, setting, value).map((each) => ({ ...each, directory, key })),
    );
  }
  return given;
}

function textsOf(key: string, setting: Setting, value: LocatedValue): { text: string; location: string }[] {
  const { kind, type, pairSeparator } = setting;
  const { location } = value;
  if (value.shape === 'scalar') return [{ text: value.text, location }];
  if (kind !== 'list') {
    const found = value.shape === 'empty' ? 'no value' : `a ${value.shape}`;
    throw usageError(`${location}: invalid ${key}: expected ${type.expected}, but found ${found}`);
  }
  if (value.shape === 'empty') return [];
  if (value.shape === 'list') return value.items.flatMap((item) => textsOf(key, setting, item));
  return value.entries.map(({ key: left, value: right }) => {
    if (pairSeparator === undefined || (right.shape !== 'scalar' && right.shape !== 'empty'))
      throw usageError(`${right.location}: invalid ${key}: expected ${type.expected}, but found a mapping`);
    return {
      text: left + pairSeparator + (right.shape === 'scalar' ? right.text : ''),
      location: right.location,
    };
  });
}
