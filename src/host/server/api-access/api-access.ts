/**
 * api-access/ manages how clients reach the API: the extra names in a server's certificate, the virtual IP and the
 * URLs in the generated kubeconfig.
 *
 * A name that fronts the API must be valid on every server. Each server therefore publishes its own settings in a
 * ConfigMap and applies those of all servers. It keeps a copy on disk, because it needs its certificate before the
 * store is available. The entry of a removed server stays in effect, so that replacing the only server that has a
 * setting does not break the clients.
 */

import { join } from 'node:path';

import type { JSONSchemaType } from 'ajv';

import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import { dnsSubdomainProblems } from '../../../api/validation/names.ts';
import { formatIp, parseStrictIp } from '../../../base/ip.ts';
import { compareStrings } from '../../../base/order.ts';
import { UserError } from '../../../base/user-error.ts';
import type { ServerSettings } from '../../../cluster/settings.ts';
import { DiskError } from '../../../platform/errors.ts';
import { ConsoleLogger } from '../../../platform/os/console-logger.ts';
import { writeConfig } from '../../files/config-file.ts';
import { readConfig } from '../../files/read-config.ts';

export const accessConfigMap = { namespace: 'kube-system', name: 'drydock-api-access' };
const accessFile = 'api-access.json';
/** Keeps the certificate well below the size that TLS clients accept. */
export const namesMax = 100;

/** The settings of one server, as it publishes them. */
export interface AccessEntry {
  readonly port: number;
  readonly tlsSan: readonly string[];
  readonly virtualIp?: string;
}

export interface ApiAccess {
  /** Keyed by the name of the server. */
  readonly entries: Readonly<Record<string, AccessEntry>>;
  /** The current servers and their addresses. */
  readonly members: readonly { readonly name: string; readonly host: string }[];
  /** The virtual IP or the name that the kubeconfig's default context uses instead of this server's address. */
  readonly front?: string;
}

type Self = Pick<ServerSettings, 'name' | 'apiListen'>;

const text = { type: 'string', minLength: 1 } as const;
const accessSchema: JSONSchemaType<ApiAccess> = {
  type: 'object',
  properties: {
    entries: {
      type: 'object',
      additionalProperties: {
        type: 'object',
        properties: {
          port: { type: 'integer' },
          tlsSan: { type: 'array', items: text },
          virtualIp: { ...text, nullable: true },
        },
        required: ['port', 'tlsSan'],
      },
      required: [],
    },
    members: {
      type: 'array',
      items: { type: 'object', properties: { name: text, host: text }, required: ['name', 'host'] },
    },
    front: { ...text, nullable: true },
  },
  required: ['entries', 'members'],
};

/** The copy that could not be written, by data directory, so that a renewed certificate still has the current names. */
const unsaved = new Map<string, ApiAccess>();

/** Reads the copy in a server's data directory. If it is missing or damaged, only the servers in `config` are known. */
export function readApiAccess(directory: string, config: Pick<ServerSettings, 'members'>): ApiAccess {
  const members = config.members.map(({ name, peerAddress }) => ({ name, host: peerAddress.host }));
  return unsaved.get(directory) ?? readCopy(directory) ?? { entries: {}, members };
}

function readCopy(directory: string): ApiAccess | undefined {
  try {
    return readConfig(join(directory, accessFile), accessSchema, 'the server recreates it');
  } catch (error) {
    if (!(error instanceof UserError || error instanceof DiskError)) throw error;
    new ConsoleLogger().warn('ignoring the cached names of the API', { problem: error.message });
    return undefined;
  }
}

/** @throws DiskError, after which `readApiAccess` still returns `access` in this process */
export function writeApiAccess(directory: string, access: ApiAccess): void {
  unsaved.set(directory, access);
  writeConfig(join(directory, accessFile), access);
  unsaved.delete(directory);
}

/** Returns the canonical form of an IP address, a DNS name or a wildcard name, or undefined if it is none. */
export function parseCertificateName(name: string): string | undefined {
  const ip = parseStrictIp(name);
  if (ip !== undefined) return formatIp(ip);
  const lowercase = name.toLowerCase().replace(/\.$/, '');
  // A name that ends in a number is a mistyped IP address.
  const isValid =
    dnsSubdomainProblems(lowercase.replace(/^\*\./, '')).length === 0 && !/(^|\.)\d+$/.test(lowercase);
  return isValid ? lowercase : undefined;
}

export function parseVirtualIp(address: string): string | undefined {
  return parseStrictIp(address)?.length === 4 ? address : undefined;
}

/** Parses the data of the ConfigMap, without its invalid entries. */
export function parseAccessEntries(data: Readonly<Record<string, unknown>>): ApiAccess['entries'] {
  return Object.fromEntries(
    Object.entries(data).flatMap(([name, json]) => {
      const entry = parseAccessEntry(textOf(json));
      return entry === undefined ? [] : [[name, entry]];
    }),
  );
}

/** Parses an entry of the ConfigMap, which an administrator may have edited. Returns undefined if it is invalid. */
export function parseAccessEntry(json: string): AccessEntry | undefined {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    return undefined;
  }
  const { port, tlsSan, virtualIp } = mapOf(value);
  if (typeof port !== 'number' || !Number.isInteger(port) || port < 1 || port > 65_535) return undefined;
  const names = listOf(tlsSan).flatMap((name) =>
    typeof name === 'string' ? (parseCertificateName(name) ?? []) : [],
  );
  const address = typeof virtualIp === 'string' ? parseVirtualIp(virtualIp) : undefined;
  return { port, tlsSan: names.slice(0, namesMax), ...(address !== undefined && { virtualIp: address }) };
}

/**
 * Returns an entry with the settings under `name` that are in none of `own`, or no entry if there are none. Those come
 * from an earlier server of that name, and must outlive the entry that its replacement overwrites. No server has an
 * underscore in its name, so the key is free.
 */
export function inheritedEntries(
  entries: ApiAccess['entries'],
  name: string,
  own: readonly AccessEntry[],
): ApiAccess['entries'] {
  const key = `${name}_replaced`;
  const [found, earlier] = [entries[name], entries[key]];
  if (found === undefined) return {};
  const names = found.tlsSan.filter((each) => !own.some(({ tlsSan }) => tlsSan.includes(each)));
  const address = own.some((each) => each.virtualIp === found.virtualIp) ? undefined : found.virtualIp;
  if (names.length === 0 && address === undefined) return {};
  const tlsSan = [...new Set([...names, ...(earlier?.tlsSan ?? [])])].slice(0, namesMax);
  const virtualIp = address ?? earlier?.virtualIp;
  return { [key]: { port: found.port, tlsSan, ...(virtualIp !== undefined && { virtualIp }) } };
}

/** Returns the entries in the same order on every server: those of current servers first, and then by name. */
function orderedEntries({ entries, members }: ApiAccess): readonly AccessEntry[] {
  const rank = (name: string): number => (members.some((member) => member.name === name) ? 0 : 1);
  return Object.entries(entries)
    .toSorted(([a], [b]) => rank(a) - rank(b) || compareStrings(a, b))
    .map(([, entry]) => entry);
}

/** Returns the `--tls-san` names of all servers. */
export function sharedNamesOf(access: ApiAccess): readonly string[] {
  return [...new Set(orderedEntries(access).flatMap(({ tlsSan }) => tlsSan))].slice(0, namesMax);
}

/** Returns the cluster's virtual IP. The address of a server is never used as one. */
export function virtualIpOf(access: ApiAccess): string | undefined {
  return orderedEntries(access)
    .map(({ virtualIp }) => virtualIp)
    .find((address) => address !== undefined && !access.members.some(({ host }) => host === address));
}

/** Returns the API address of every server, starting with `self`. */
export function serversOf({ entries, members }: ApiAccess, self: Self): readonly Self[] {
  const others = members
    .filter(({ name }) => name !== self.name)
    .toSorted((a, b) => compareStrings(a.name, b.name))
    // A server that is still joining has published no entry.
    .map(({ name, host }) => ({
      name,
      apiListen: { host, port: entries[name]?.port ?? self.apiListen.port },
    }));
  return [{ name: self.name, apiListen: self.apiListen }, ...others];
}
