import { etcdVersion } from '../../src/etcd/membership/cluster-version.ts';

/**
 * What may be installed on a host. There is one code; which release it acts as decides what it tells of itself, and what it does
 * where that depends on everybody else: what a cluster of mixed releases may do is only what the older one understands.
 */
export const releases = {
  older: { etcd: '3.5.21', kubernetes: 'v1.35.0+drydock' },
  newer: { etcd: etcdVersion, kubernetes: 'v1.36.0+drydock' },
} as const;

export type Release = keyof typeof releases;
