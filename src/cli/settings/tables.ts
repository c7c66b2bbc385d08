import { addons } from './groups/addons.ts';
import { agentIdentity } from './groups/agent-identity.ts';
import { apiAccess } from './groups/api-access.ts';
import { apiServer } from './groups/api-server.ts';
import { containerRuntime } from './groups/container-runtime.ts';
import { logging } from './groups/logging.ts';
import { nodeNetwork } from './groups/node-network.ts';
import { nodeResources } from './groups/node-resources.ts';
import { node } from './groups/node.ts';
import { scheduling } from './groups/scheduling.ts';
import { serverIdentity } from './groups/server-identity.ts';
import { serviceProxy } from './groups/service-proxy.ts';
import { snapshots } from './groups/snapshots.ts';
import { store } from './groups/store.ts';
import { SettingTable } from './setting-table.ts';

/** The groups that configure a control plane. Their fields are passed to `openServer` and `runServer`. */
const controlPlaneGroups = [
  // One group per line.
  apiAccess,
  store,
  snapshots,
  scheduling,
  apiServer,
  addons,
] as const;

/**
 * The groups that configure a node, under `drydock agent` or `drydock server --agent`. Their fields are passed to
 * `openAgent` and `runAgent`.
 */
const nodeGroups = [
  // One group per line.
  node,
  nodeResources,
  containerRuntime,
  serviceProxy,
  nodeNetwork,
] as const;

/** The groups that configure both a control plane and a node. */
const commonGroups = [
  // One group per line.
  logging,
] as const;

export const serverTable = new SettingTable([
  serverIdentity,
  ...controlPlaneGroups,
  ...commonGroups,
  ...nodeGroups,
]);
export const agentTable = new SettingTable([agentIdentity, ...commonGroups, ...nodeGroups]);
/** The settings that `drydock server --agent` passes to its agent. */
export const nodeTable = new SettingTable([...commonGroups, ...nodeGroups]);
/** The names of the settings that have no effect on a server without an agent. */
export const nodeOnlySettings = nodeGroups.flatMap(({ settings }) => Object.keys(settings));
