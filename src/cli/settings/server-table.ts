/** The settings of `drydock server`. They are apart from the agent's, so that an agent does not load their code. */

import { addons } from './groups/addons.ts';
import { admission } from './groups/admission.ts';
import { apiAccess } from './groups/api-access.ts';
import { apiServer } from './groups/api-server.ts';
import { clusterNetwork } from './groups/cluster-network.ts';
import { fencing } from './groups/fencing.ts';
import { scheduling } from './groups/scheduling.ts';
import { serverIdentity, serverIdentitySettings } from './groups/server-identity.ts';
import { snapshots } from './groups/snapshots.ts';
import { store } from './groups/store.ts';
import { SettingTable } from './setting-table.ts';
import { commonGroups, nodeGroups } from './tables.ts';
import { group } from './setting.ts';

/** The groups that configure a control plane. Their fields are passed to `openServer` and `runServer`. */
const controlPlaneGroups = [
  // One group per line.
  clusterNetwork,
  store,
  snapshots,
  scheduling,
  admission,
  apiServer,
  addons,
] as const;

export const serverTable = new SettingTable([
  serverIdentity,
  apiAccess,
  ...controlPlaneGroups,
  fencing,
  ...commonGroups,
  ...nodeGroups,
]);

const { 'service-cidr': serviceCidr, 'cluster-cidr': clusterCidr, failover } = serverIdentitySettings;
const plannedSettings = group('Cluster', {
  'service-cidr': serviceCidr,
  'cluster-cidr': clusterCidr,
  failover,
});

/** The settings that the file of a local cluster gives its servers. */
export const localServerTable = new SettingTable([
  plannedSettings,
  ...controlPlaneGroups,
  fencing,
  ...commonGroups,
]);

/** The names of the settings that have no effect on a server without an agent. */
export const nodeOnlySettings = nodeGroups.flatMap(({ settings }) => Object.keys(settings));
