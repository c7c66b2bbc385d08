import type { Risk } from '../../cluster/guard/guard.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { findMembershipRisk, findServedAddressRisk } from './second-cluster.ts';

const remedy =
  'To join that cluster, start with --join and the address of one of its servers. If this host was one of them, first run `drydock server remove NAME` there';

/** Returns why the first server of a new cluster must not start. `names` are its virtual IP and further names. */
export async function findFirstStartRisk(
  config: ServerConfig,
  names: readonly string[],
): Promise<Risk | undefined> {
  const addresses = names.map((host) => ({ host, port: config.apiListen.port }));
  const [ofMember, ofAddress] = await Promise.all([
    findMembershipRisk(config, remedy),
    findServedAddressRisk(addresses, remedy),
  ]);
  return ofMember ?? ofAddress;
}
