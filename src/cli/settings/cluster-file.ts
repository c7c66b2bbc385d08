/** Reads the file that describes a local cluster. It changes nothing, and every error has the file and the line. */

import { createHash } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join, resolve } from 'node:path';

import { hostSchemasOf, readNodeGroups, readServerZones } from '../../../sim/scenario/read-hosts.ts';
import type { RawNodeGroup, RawServerGroup } from '../../../sim/scenario/read-hosts.ts';
import { compileSchema, schemaErrors } from '../../../sim/scenario/schema-errors.ts';
import { objectSchema, type Report } from '../../../sim/cluster/input/schema.ts';
import { formatPath } from '../../../sim/manifests/fields.ts';
import { customNetworkOf } from '../../cluster/cluster-network.ts';
import { readMirrors } from '../../host/files/registries-file.ts';
import { YamlField } from '../../host/files/yaml-field.ts';
import { checkDnsAddress } from '../../host/server/fixed-settings.ts';
import type { Mount } from '../../host/namespaces/private-root.ts';
import type { ClusterFile } from '../../host/supervisor/cluster-definition.ts';
import { agentsMax } from '../../host/supervisor/cluster-plan.ts';
import { parsePublications } from '../../host/supervisor/publications.ts';
import { parseIpPrefix, parsePort } from '../../linux/command-values.ts';
import { rejectUnknownKeys } from './file-settings.ts';
import { localServerTable, serverTable } from './server-table.ts';
import { withLocation, type SettingTable } from './setting-table.ts';
import type { GivenSettings, SettingGroup } from './setting.ts';
import { agentTable, nodeTable } from './tables.ts';

const keys = ['cluster', 'server', 'agent', 'mirrors', 'host-cidr', 'publish', 'machine-ports', 'mounts'];
const serverCounts = [1, 3, 5];
/** The supervisor has a listener for each. */
const machinePortsMax = 64;
/** The settings that name where a host writes. */
const outputSettings = /-(?:path|dir|socket)$/;

type Table = SettingTable<readonly SettingGroup[]>;

/** @throws UserError (exit code 2) */
export async function readClusterFile(given: string): Promise<ClusterFile> {
  const path = resolve(given);
  const root = YamlField.read(path);
  for (const field of root.fields(keys)) rejectEmptyValues(field);
  const notices: string[] = [];
  const warn = (warning: string): void => void notices.push(`${path}: ${warning}`);
  const hosts = readHosts(root.field('cluster'), warn);
  const server = readSettings(path, root.field('server'), localServerTable);
  const agent = readSettings(path, root.field('agent'), nodeTable);
  const ofServers = await localServerTable.load(server, warn);
  await nodeTable.load(agent, warn);
  await withLocation(server, async () => checkDnsAddress(ofServers));
  const inputs = (table: Table, settings: GivenSettings): readonly string[] =>
    table.pathsOf(new Map([...settings].filter(([name]) => !outputSettings.test(name))));
  return {
    ...hosts,
    notices,
    definition: {
      path,
      hostCidr: readHostCidr(root.field('host-cidr')),
      serviceCidr: readRange(root.field('server').field('service-cidr'), 24),
      clusterCidr: readRange(root.field('server').field('cluster-cidr'), 19),
      network: customNetworkOf(ofServers),
      failover: ofServers.failover,
      server: localServerTable.valuesOf(server),
      agent: nodeTable.valuesOf(agent),
      mirrors: await readOwnMirrors(root.field('mirrors'), agent),
      publish: readPublications(root.field('publish')),
      mounts: readMounts(root.field('mounts')),
      machinePorts: readMachinePorts(root.field('machine-ports')),
      paths: [...localServerTable.pathsOf(server), ...nodeTable.pathsOf(agent)],
      inputsDigest: digestOf([...inputs(localServerTable, server), ...inputs(nodeTable, agent)]),
    },
  };
}

/** An empty value would read as the default, such as a writable mount. Only a label or a taint may have "". */
function rejectEmptyValues(field: YamlField, allowsEmptyText = false): void {
  const { shape } = field.node;
  if (!field.isSet || (shape === 'scalar' && field.text() === '' && !allowsEmptyText))
    throw field.error(`invalid ${field.name}: it is empty; give it a value, or remove it`);
  const children = shape === 'mapping' ? field.entries() : field.isList ? field.items() : [];
  for (const child of children)
    rejectEmptyValues(child, field.name === 'labels' || (field.name === 'taints' && child.name === 'value'));
}

/** Reads the keys that a scenario's `cluster` has too, by the same rules. */
function readHosts(
  field: YamlField,
  warn: (warning: string) => void,
): Pick<ClusterFile, 'servers' | 'nodes'> {
  const schema = objectSchema({ cluster: objectSchema(hostSchemasOf(serverCounts, agentsMax)) });
  const validate = compileSchema<{
    readonly cluster: {
      readonly servers?: number | readonly RawServerGroup[];
      readonly agents?: number | readonly RawNodeGroup[];
    };
  }>(schema);
  const value = { cluster: field.plain() ?? {} };
  if (!validate(value)) {
    const { path, key, message } = schemaErrors(validate.errors ?? [])[0]!;
    throw field.error(message, [...path.slice(1), ...(key === undefined ? [] : [key])]);
  }
  const report: Report = (path, message) => {
    throw field.error(formatPath(path) + message, path.slice(1));
  };
  const { servers, agents } = value.cluster;
  const zones = servers === undefined ? undefined : readServerZones(servers, report);
  if (zones !== undefined && !serverCounts.includes(zones.length))
    report(['cluster', 'servers'], ` has ${zones.length} hosts; use 1, 3 or 5`);
  if (zones?.some((zone) => zone !== undefined) === true)
    warn('the zones of servers have no effect, because the servers of a local cluster are not nodes');
  const nodes = agents === undefined ? undefined : readNodeGroups(agents, report);
  if (nodes !== undefined && (nodes.length < 1 || nodes.length > agentsMax))
    report(['cluster', 'agents'], ` has ${nodes.length} hosts; use 1 to ${agentsMax}`);
  if (nodes?.some(({ joined }) => joined === false) === true)
    report(['cluster', 'agents'], ' has `joined: false`, which only a scenario supports; remove that group');
  return { servers: zones?.length, nodes };
}

/** Reads the keys of a host's configuration file, except those that the cluster sets for each host. */
function readSettings(path: string, section: YamlField, table: Table): GivenSettings {
  const file = { path, entries: section.fields() };
  const other =
    table === nodeTable ? (['server', localServerTable] as const) : (['agent', nodeTable] as const);
  for (const entry of file.entries.filter(({ name }) => !table.keys.includes(name))) {
    if (other[1].keys.includes(entry.name)) throw entry.error(`move ${entry.name} below \`${other[0]}\``);
    if ([...serverTable.keys, ...agentTable.keys].includes(entry.name)) throw ownSetting(entry);
  }
  rejectUnknownKeys(file, table.keys);
  const given = table.merge(new Map(), file);
  if (given.has('kubelet-port')) throw ownSetting(section.field('kubelet-port'));
  return given;
}

function ownSetting(field: YamlField): Error {
  return field.error(`a local cluster sets ${field.name} for each host itself: remove it`);
}

/** The hosts have IPv4 addresses, and each of the 16 nodes gets a /24 for its pods. */
function readRange(field: YamlField, prefixLengthMax: number): string | undefined {
  if (!field.isSet) return undefined;
  const [address, length] = parseIpPrefix(field.text())?.split('/') ?? [];
  if (address?.includes('.') === true && Number(length) <= prefixLengthMax) return `${address}/${length}`;
  throw field.error(`invalid ${field.name}: expected an IPv4 CIDR of /${prefixLengthMax} or larger`);
}

function readHostCidr(field: YamlField): string | undefined {
  const range = readRange(field, 16);
  if (range === undefined || range.endsWith('.0.0/16')) return range;
  throw field.error('invalid host-cidr: expected a /16, such as 10.77.0.0/16');
}

async function readOwnMirrors(field: YamlField, agent: GivenSettings): Promise<object | undefined> {
  if (!field.isSet) return undefined;
  if (agent.has('private-registry'))
    throw field.error('mirrors and private-registry are mutually exclusive: move the mirrors into that file');
  await readMirrors(field, true);
  return field.plain() as object;
}

function readPublications(field: YamlField): readonly string[] {
  const texts = field.items().map((item) => item.text());
  for (const [i, item] of field.items().entries()) item.check(() => parsePublications(texts.slice(0, i + 1)));
  return texts;
}

function readMachinePorts(field: YamlField): readonly number[] {
  const ports = field.items().map((item) => {
    const port = /^\d+$/.test(item.text()) ? parsePort(Number(item.text())) : undefined;
    if (port === undefined) throw item.error('invalid machine-ports: expected ports from 1 to 65535');
    return port;
  });
  if (ports.length > machinePortsMax)
    throw field.error(`invalid machine-ports: use at most ${machinePortsMax}`);
  return [...new Set(ports)];
}

function readMounts(field: YamlField): readonly Mount[] {
  const targets = new Set<string>();
  return field.items().map((item) => {
    item.fields(['source', 'target', 'read-only']);
    const [from, to] = [item.field('source'), item.field('target')];
    if (!from.isSet) throw item.error('a mount needs a `source`, which is a path of this machine');
    const source = /^~(?:\/|$)/.test(from.text()) ? join(homedir(), from.text().slice(1)) : from.path();
    if (!existsSync(source)) throw from.error(`invalid source: ${source} does not exist`);
    if (to.isSet && !isAbsolute(to.text())) throw to.error('invalid target: expected an absolute path');
    const target = resolve(to.isSet ? to.text() : source);
    if (targets.has(target)) throw item.error(`another mount has the target ${target}: remove one of them`);
    targets.add(target);
    return { source, target, isReadOnly: item.field('read-only').flag() };
  });
}

function digestOf(paths: readonly string[]): string {
  const hash = createHash('sha256');
  for (const path of paths)
    if (statSync(path, { throwIfNoEntry: false })?.isFile() === true) hash.update(readFileSync(path));
  return hash.digest('hex').slice(0, 16);
}
