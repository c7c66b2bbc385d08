import { compareStrings } from '../../base/order.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { prefixEnd } from '../../etcd/client/client.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';

export const leasesPrefix = '/registry/masterleases/';
/** A server that does not renew its lease for this long stops being an endpoint. */
const ttlSeconds = 15;

/**
 * Returns the endpoint addresses of the `kubernetes` service, including `own`. `known` returns the current
 * ones. Rejects with ApiError or EtcdError.
 */
export type EndpointAddresses = (
  own: string,
  known: () => Promise<readonly string[]>,
) => Promise<readonly string[]>;

/**
 * The lease reconciler. Each server has a key in the store whose etcd lease it keeps alive, which needs no
 * write.
 */
export function leasedAddresses(etcd: EtcdClient): EndpointAddresses {
  return async (own) => {
    const key = leasesPrefix + own;
    const { kvs } = await etcd.range({
      key: leasesPrefix,
      rangeEnd: prefixEnd(leasesPrefix),
      keysOnly: true,
    });
    const lease = kvs.find((kv) => kv.key === key)?.lease;
    if (lease === undefined || (await etcd.leaseKeepAlive(lease)) === 0) {
      const { id } = await etcd.leaseGrant(ttlSeconds);
      await etcd.put({ key, value: encodeUtf8('{}'), lease: id });
    }
    return [...new Set([own, ...kvs.map((kv) => kv.key.slice(leasesPrefix.length))])].toSorted(
      compareStrings,
    );
  };
}

/** Ends the lease of the server at `host`, unless it is the last one. Returns the other servers' addresses. */
export async function releaseAddress(etcd: EtcdClient, host: string): Promise<readonly string[]> {
  const { kvs } = await etcd.range({ key: leasesPrefix, rangeEnd: prefixEnd(leasesPrefix), keysOnly: true });
  const others = kvs.map(({ key }) => key.slice(leasesPrefix.length)).filter((each) => each !== host);
  if (others.length > 0) await etcd.deleteRange({ key: leasesPrefix + host });
  return others;
}

/**
 * The master-count reconciler, which does not check liveness. Beyond `serversMax`, it drops the addresses
 * that follow this server's in sort order.
 */
export function countedAddresses(serversMax: number): EndpointAddresses {
  return async (own, known) => {
    const addresses = [...new Set([...(await known()), own])].toSorted(compareStrings);
    while (addresses.length > serversMax) {
      const next = (addresses.indexOf(own) + 1) % addresses.length;
      addresses.splice(next, 1);
    }
    return addresses;
  };
}
