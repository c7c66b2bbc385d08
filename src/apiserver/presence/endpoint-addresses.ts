import { compareStrings } from '../../base/order.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { prefixEnd } from '../../etcd/client/client.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';

const leasesPrefix = '/registry/masterleases/';
/** A server that is silent for so long is no longer an endpoint. */
const ttlSeconds = 15;

/** Who is an endpoint of the service `kubernetes`, this server among them. `known`: the endpoints as they are. Rejects with ApiError or EtcdError. */
export type EndpointAddresses = (
  own: string,
  known: () => Promise<readonly string[]>,
) => Promise<readonly string[]>;

/** Each server has a key in the store whose lease it must keep alive, which writes nothing. */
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

/** Nobody is asked whether he is still there. When there are more than `serversMax`, those behind the one that comes make room. */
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
