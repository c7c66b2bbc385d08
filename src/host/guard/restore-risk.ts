/** Decides whether a restore would harm a live cluster. */

import type { Risk } from '../../cluster/guard/guard.ts';
import { findRestoreLossRisk, findRunningRisk, surveyServers } from '../../cluster/guard/replacement-risk.ts';
import { serverUser } from '../../cluster/settings.ts';
import type { TlsMaterial } from '../../platform/os/net/tls.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import type { RestoreTarget } from '../backup/restore-target.ts';
import type { ClusterKeys } from '../backup/sealed-keys.ts';
import { loadCertificate } from '../pki/certificates.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { findMembershipRisk, findServedAddressRisk } from './second-cluster.ts';

const trialRemedy =
  'To try the snapshot instead, restore it without --replace on a host that was never a server';
const runningRemedy = `${trialRemedy}. To return the cluster to the snapshot, stop all servers first`;

/** `config` is that of the restored server. `isConfirmed` is set if the operator has passed `--replace`. */
export async function findRestoreRisk(
  config: ServerConfig,
  keys: ClusterKeys | undefined,
  { servers, hasOtherServers, formerServers, addresses, isEmptyHost }: RestoreTarget,
  isConfirmed: boolean,
): Promise<Risk | undefined> {
  const isCopy = config.copyOf !== undefined;
  const platform = createOsPlatform({ hostname: config.name, tls: await credentialsOf(config, keys) });
  const [current, former, ofAddress] = await Promise.all([
    surveyServers(platform, servers),
    surveyServers(platform, formerServers),
    findServedAddressRisk(addresses, runningRemedy),
  ]);
  const known = findRunningRisk([...current, ...former], runningRemedy) ?? ofAddress;
  if (known !== undefined) return known;
  // No record names a server that joined after the snapshot, but a running one dials its peers.
  const unrecorded = isEmptyHost
    ? await findMembershipRisk(config, isCopy ? 'Restore on a host that was never a server' : runningRemedy)
    : undefined;
  return unrecorded ?? (isConfirmed ? undefined : findRestoreLossRisk(current, { hasOtherServers, isCopy }));
}

/** An empty host has no certificate yet. */
async function credentialsOf(
  { name, pkiDirectory }: ServerConfig,
  keys: ClusterKeys | undefined,
): Promise<TlsMaterial> {
  if (keys === undefined) return loadCertificate(name, pkiDirectory);
  const { authorityOf, issueCertificate } = await import('../../platform/os/crypto/pki.ts');
  return await issueCertificate(await authorityOf(keys.ca, keys.authorityKey), {
    commonName: serverUser(name),
    organizations: ['system:masters'],
    hosts: [],
  });
}
