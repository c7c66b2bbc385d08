import { etcdVersion } from '../../src/etcd/membership/cluster-version.ts';

/**
 * The releases that a simulated host can run. Both use the same code. The release determines the versions
 * that a host reports, and so the features of a mixed cluster's store, which may use only what the older
 * release supports.
 */
export const releases = {
  older: { etcd: '3.5.21', kubernetes: 'v1.35.0+drydock' },
  newer: { etcd: etcdVersion, kubernetes: 'v1.36.0+drydock' },
} as const;
