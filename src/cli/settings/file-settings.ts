/** Converts the entries of the configuration file to the values of settings. */

import { dirname } from 'node:path';

import { suggestion } from '../../base/nearest.ts';
import type { ConfigurationFile } from '../../host/files/configuration-file.ts';
import type { YamlField } from '../../host/files/yaml-field.ts';
import { usageError } from '../../host/options.ts';
import type { GivenSettings, GivenValue, Setting } from './setting.ts';

/** Keys of k3s's configuration file that drydock does not have, with what to do instead. */
const k3sKeys = new Map([
  ['disable-agent', 'a server runs pods only with `agent: true`'],
  ['write-kubeconfig', 'copy the file `kubeconfig` from the data directory'],
  ['write-kubeconfig-mode', 'copy the file `kubeconfig` from the data directory'],
  ['flannel-iface', 'use advertise-address'],
  ['secrets-encryption', 'see `drydock secrets-encrypt --help`'],
  ['agent-token', 'create a token for agents with `drydock token create`'],
  ['agent-token-file', 'create a token for agents with `drydock token create`'],
  ['datastore-endpoint', 'servers always use their own store'],
  ['disable-cloud-controller', 'remove it, because drydock has no cloud controller'],
  ['disable-helm-controller', 'remove it, because drydock has no Helm controller'],
  ['kube-controller-manager-arg', 'remove it; `failover` sets how soon a node counts as failed'],
  ['kube-proxy-arg', 'remove it; `proxy` selects the mode'],
  ['etcd-arg', "remove it; `etcd-quota-backend-bytes` sets the store's size"],
  ['log', 'logs go to standard error'],
  ['v', 'use log-level'],
]);

/** Flags that select what a command does, so that they have no key. */
const commandLineOnly = new Set(['config', 'check-config', 'systemd', 'now']);

/** Rejects a key that is not in `known`. @throws UserError with the file, the line and a suggestion */
export function rejectUnknownKeys({ entries }: ConfigurationFile, known: readonly string[]): void {
  for (const { name: key, location } of entries) {
    if (known.includes(key)) continue;
    // Print only what looks like a key, because a misplaced line may hold a secret.
    const name = /^[\w -]*/.exec(key)![0].slice(0, 48);
    const prefix = `${location}: unknown key "${name}${name === key ? '' : '…'}"`;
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
  for (const value of file.entries) {
    const key = value.name;
    const found = [...settings].find(([name, { aliases }]) => name === key || aliases?.includes(key));
    if (found === undefined) continue;
    const [name, setting] = found;
    const earlier = locations.get(name);
    if (earlier !== undefined) throw value.error(`${key} is already set at ${earlier}: remove one of them`);
    locations.set(name, value.location);
    given.set(
      name,
      textsOf(setting, value).map((each) => ({ ...each, directory, key })),
    );
  }
  return given;
}

function textsOf(setting: Setting, value: YamlField): { text: string; location: string }[] {
  const { kind, type, pairSeparator } = setting;
  const { name, node, isSet, location } = value;
  if (isSet && node.shape === 'scalar') return [{ text: node.text.trim(), location }];
  const invalid = `invalid ${name}: expected ${type.expected}, but found`;
  if (kind !== 'list') throw value.error(`${invalid} ${isSet ? `a ${node.shape}` : 'no value'}`);
  if (value.isList) return value.items().flatMap((item) => textsOf(setting, item));
  return value.entries().map((pair, index, pairs) => {
    const first = pairs.findIndex((other) => other.name === pair.name);
    if (first < index)
      throw pair.error(`this key of ${name} is already set at ${pairs[first]!.location}: remove one of them`);
    if (pairSeparator === undefined || pair.node.shape !== 'scalar') throw pair.error(`${invalid} a mapping`);
    return { text: pair.name + pairSeparator + pair.text().trim(), location: pair.location };
  });
}
