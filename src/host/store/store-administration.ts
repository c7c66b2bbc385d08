import type { MetricFamily } from '../../base/metrics-text.ts';
import type { Metrics } from '../../base/metrics.ts';
import { matcherOf, type RevocationList } from '../../cluster/revocation/revocation-list.ts';
import type { Member } from '../../etcd/member/member.ts';
import { membershipOf, type StoreMembership } from '../../cluster/server/store.ts';
import type { CredentialGate } from '../../platform/credential-gate.ts';
import type { LastingError } from '../../platform/lasting-errors.ts';
import type { Seal } from '../backup/sealed-keys.ts';
import { writeSnapshot } from '../backup/snapshot-writer.ts';
import { quorumOf, type Quorum } from './quorum.ts';
import { reloadCertificates } from '../pki/certificates.ts';

/** The calls that a server makes to its store thread, apart from etcd requests. All reject with an EtcdError. */
export interface StoreAdministration extends StoreMembership {
  collectMetrics(): Promise<readonly MetricFamily[]>;
  listErrors(): Promise<readonly LastingError[]>;
  /** Writes a snapshot, with the cluster's keys if there is a `seal`. */
  saveSnapshot(path: string, seal: Seal | undefined): Promise<void>;
  /** Estimates the size of a snapshot. */
  snapshotBytes(): Promise<number>;
  quorum(): Promise<Quorum>;
  /** Transfers leadership, if the member has it. */
  resign(): Promise<void>;
  /** Removes compacted data from the member's files. */
  purge(): Promise<void>;
  /** Closes and rejects the links of the peers that `list` revokes. */
  enforceRevocations(list: RevocationList): Promise<void>;
  /** Makes the member use the certificates and CAs that are on disk. */
  reloadCertificates(): Promise<void>;
}

export const administrationMethods = [
  'members',
  'add',
  'remove',
  'promote',
  'isVoter',
  'contacts',
  'collectMetrics',
  'listErrors',
  'saveSnapshot',
  'snapshotBytes',
  'quorum',
  'resign',
  'purge',
  'enforceRevocations',
  'reloadCertificates',
] as const satisfies readonly (keyof StoreAdministration)[];

/** Implements StoreAdministration for a member that runs in this thread. */
export function administrationOf(
  member: Member,
  metrics: Metrics,
  gate: CredentialGate,
): StoreAdministration {
  return {
    ...membershipOf(member),
    collectMetrics: () => Promise.resolve(metrics.collect()),
    listErrors: () => Promise.resolve(member.platform.lastingErrors?.list() ?? []),
    resign: () => member.resign(),
    purge: () => member.purge(),
    enforceRevocations: (list) => Promise.resolve(gate.enforce(matcherOf(list))),
    reloadCertificates,
    snapshotBytes: () => Promise.resolve(member.dbSizeInUseBytes),
    quorum: () => Promise.resolve(quorumOf(member)),
    async saveSnapshot(path, seal) {
      const view = member.view();
      try {
        await writeSnapshot(path, view, member.clusterId, seal);
      } finally {
        view.close();
      }
    },
  };
}
