import { agentIdentity } from './groups/agent-identity.ts';
import { containerRuntime } from './groups/container-runtime.ts';
import { kubelet } from './groups/kubelet.ts';
import { logging } from './groups/logging.ts';
import { nodeNetwork } from './groups/node-network.ts';
import { nodeResources } from './groups/node-resources.ts';
import { node } from './groups/node.ts';
import { serviceProxy } from './groups/service-proxy.ts';
import { SettingTable } from './setting-table.ts';

/**
 * The groups that configure a node, under `drydock agent` or `drydock server --agent`. Their fields are passed to
 * `openAgent` and `runAgent`.
 */
export const nodeGroups = [
  // One group per line.
  node,
  nodeResources,
  kubelet,
  containerRuntime,
  serviceProxy,
  nodeNetwork,
] as const;

/** The groups that configure both a control plane and a node. */
export const commonGroups = [
  // One group per line.
  logging,
] as const;

export const agentTable = new SettingTable([agentIdentity, ...commonGroups, ...nodeGroups]);
/** The settings that `drydock server --agent` passes to its agent. */
export const nodeTable = new SettingTable([...commonGroups, ...nodeGroups]);
