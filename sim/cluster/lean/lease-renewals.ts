import { equalJson } from '../../../src/api/formats/json.ts';
import type { Lease } from '../../../src/api/types/coordination.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { leases } from '../../../src/client/resources.ts';
import { mapReads, overrideResource } from '../containers/override-resource.ts';
import type { LeanMember } from '../lean-member.ts';

/**
 * Keeps the Lease renewals of kubelets and leaders out of the API server while they cannot fail, because they are
 * most of a quiet cluster's work. The components renew at their usual times, and the node controller observes
 * each renewal, so a failure is detected neither sooner nor later.
 */
export class LeaseRenewals {
  /** By key, the last renewal that was not stored. It applies to the stored Lease with its resourceVersion. */
  readonly #unstored = new Map<string, Lease>();

  /** Wraps the client of a Lease's holder. `reachableStore` returns undefined if a request might fail. */
  holderClient(client: ApiClient, reachableStore: () => LeanMember | undefined): ApiClient {
    let last: { readonly lease: Lease; readonly member: LeanMember | undefined } | undefined;
    let checkedRevision = 0;
    const isCurrent = (member: LeanMember, lease: Lease): boolean => {
      const { revision } = member.store;
      if (
        revision !== checkedRevision &&
        member.modRevisionOf(keyOf(lease)) !== Number(lease.metadata.resourceVersion)
      )
        return false;
      checkedRevision = revision;
      return true;
    };
    return overrideResource(client, leases, (resource) => ({
      update: async (lease) => {
        const member = reachableStore();
        if (member && last?.member === member && isRenewal(last.lease, lease) && isCurrent(member, lease)) {
          this.#unstored.set(keyOf(lease), lease);
          return lease;
        }
        last = undefined;
        last = { lease: await resource.update(lease), member };
        return last.lease;
      },
    }));
  }

  /** Wraps the node controller's client, so that the Leases in its cache have the time of the last renewal. */
  monitorClient(client: ApiClient): ApiClient {
    const unstored = this.#unstored;
    return mapReads(client, leases, (lease) => {
      const { metadata, spec } = lease;
      if (metadata.namespace !== 'kube-node-lease') return lease;
      const key = keyOf(lease);
      const get = (): string | undefined => {
        const renewed = unstored.get(key);
        return (renewed?.metadata.resourceVersion === metadata.resourceVersion ? renewed : lease).spec
          ?.renewTime;
      };
      return { ...lease, spec: Object.defineProperty({ ...spec }, 'renewTime', { get, enumerable: true }) };
    });
  }
}

function keyOf({ metadata }: Lease): string {
  return `/registry/leases/${metadata.namespace}/${metadata.name}`;
}

function isRenewal(stored: Lease, { metadata, spec }: Lease): boolean {
  return (
    equalJson(metadata, stored.metadata) &&
    equalJson({ ...spec, renewTime: stored.spec.renewTime }, stored.spec)
  );
}
