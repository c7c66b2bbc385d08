/** What the file of a local cluster sets, after validation. cluster.json stores it, so that a start needs no file. */

import type { Taint } from '../../api/types/node.ts';
import type { ClusterNetwork } from '../../cluster/cluster-network.ts';
import type { FailoverProfile } from '../../cluster/timing.ts';
import type { Mount } from '../namespaces/private-root.ts';

/** The values of the settings of `drydock server` or `drydock agent` by their names, with absolute paths. */
export type SettingValues = Readonly<Record<string, readonly string[]>>;

export interface NodeTemplate {
  /** They include the zone. */
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
  /** Quantities by resource. For the others, the node reports what the machine has. */
  readonly capacity: Readonly<Record<string, string>>;
}

export interface PlannedNode extends NodeTemplate {
  /** From 1. It decides the node's name, its addresses and its directories. */
  readonly number: number;
}

/** What cannot change once the cluster exists. An absent field has its default. */
export interface FixedDefinition {
  /** A /16 for the addresses of the hosts and of their gateway. */
  readonly hostCidr?: string | undefined;
  readonly serviceCidr?: string | undefined;
  readonly clusterCidr?: string | undefined;
  readonly network?: ClusterNetwork | undefined;
}

export interface ClusterDefinition extends FixedDefinition {
  /** The absolute path of the file. */
  readonly path: string;
  readonly failover?: FailoverProfile | undefined;
  readonly server: SettingValues;
  readonly agent: SettingValues;
  /** The key `mirrors` of a file for `--private-registry`. */
  readonly mirrors?: object | undefined;
  /** In the syntax of `--publish`. */
  readonly publish: readonly string[];
  readonly mounts: readonly Mount[];
  /** The TCP ports of the machine's loopback that hosts and pods can reach. */
  readonly machinePorts: readonly number[];
  /** The files and directories that the settings name, which the hosts need. */
  readonly paths: readonly string[];
  /** The digest of those that are input files, so that an edit of one counts as a change. */
  readonly inputsDigest: string;
}

/** A file that has been read. The numbers of hosts are absent if it does not state them. */
export interface ClusterFile {
  readonly definition: ClusterDefinition;
  readonly servers?: number | undefined;
  readonly nodes?: readonly NodeTemplate[] | undefined;
  readonly notices: readonly string[];
}
