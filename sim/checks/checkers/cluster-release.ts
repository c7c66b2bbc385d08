import { isOlder } from '../../../src/etcd/membership/cluster-version.ts';
import type { Release } from '../../engine/fault-target.ts';
import { releases } from '../../cluster/releases.ts';
import type { StoreHosts } from '../../cluster/store-hosts.ts';
import { FinalState } from './final-state.ts';

/** Checks that, at the end, every member reports the cluster version of the given release. */
export class ClusterRelease extends FinalState {
  override readonly name = 'release';
  readonly #store: () => StoreHosts;
  readonly #release: Release;

  constructor(store: () => StoreHosts, release: Release) {
    super();
    this.#store = store;
    this.#release = release;
  }

  protected override difference(): string | undefined {
    const store = this.#store();
    const expected = releases[this.#release].etcd;
    for (const host of store.hosts) {
      const member = store.member(host);
      if (member === undefined) return `${host.name} is not running`;
      const { clusterVersion: version } = member;
      if (version === undefined || isOlder(version, expected) || isOlder(expected, version))
        return `${host.name} reports that the cluster has ${version === undefined ? 'no version' : `version ${version}`}, expected that of release ${expected}`;
    }
    return undefined;
  }
}
