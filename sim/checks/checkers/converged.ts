import type { StoreHosts } from '../../cluster/store-hosts.ts';
import { FinalState } from './final-state.ts';

/**
 * Checks that, at the end, all members with usable disks are up and have the same applied index and store
 * hash.
 */
export class Converged extends FinalState {
  override readonly name = 'converged';
  readonly #store: () => StoreHosts;

  constructor(store: () => StoreHosts) {
    super();
    this.#store = store;
  }

  protected override difference(): string | undefined {
    const store = this.#store();
    let first: { readonly name: string; readonly state: string; readonly applied: number } | undefined;
    for (const host of store.hosts) {
      if (store.mayBeUnusable(host)) continue;
      const member = store.member(host);
      if (member === undefined) return `${host.name} is not running`;
      const { name } = host;
      const { applied } = member;
      if (first !== undefined && applied !== first.applied)
        return `${name} has applied ${applied} entries, but ${first.name} has applied ${first.applied}`;
      const hash = member.store.hash();
      const state = hash.ok ? hash.value : 'compacted';
      first ??= { name, state, applied };
      if (state !== first.state)
        return `${name} and ${first.name} have different state after ${applied} entries`;
    }
    return undefined;
  }
}
