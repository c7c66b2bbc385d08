import { services } from '../../api/kinds/services.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { prefixEnd } from '../../etcd/client/client.ts';
import type { EtcdClient, KeyValue, RequestOp } from '../../etcd/client/client.ts';
import { ValueCodec } from '../storage/stored-value.ts';
import { ownedKeys, portsPrefix } from './service-allocator.ts';

/** The key under which kube-apiserver stores all allocated node ports as one bitmap. */
const bitmapKey = '/registry/ranges/servicenodeports';

/**
 * Rebuilds the node port keys from the services, if a kube-apiserver has used the store. kube-apiserver does
 * not maintain these keys, and repairs its own bitmap in the same way when it returns. Other drydock servers
 * may write concurrently. Rejects with EtcdError.
 */
export async function repairNodePorts(etcd: EtcdClient): Promise<void> {
  const { kvs: bitmap, header } = await etcd.range({ key: bitmapKey, keysOnly: true });
  if (bitmap.length === 0) return;
  const below = async (key: string): Promise<readonly KeyValue[]> =>
    (await etcd.range({ key, rangeEnd: prefixEnd(key), revision: header.revision })).kvs;
  const ifUnchanged = ({ key, modRevision }: KeyValue, change: RequestOp): Promise<unknown> =>
    etcd.txn({
      compare: [{ key, target: 'mod', result: 'equal', modRevision }],
      success: [change],
      failure: [],
    });

  const codec = new ValueCodec(services, 'application/json');
  const unused = new Map((await below(portsPrefix)).map((claim) => [claim.key, claim]));
  for (const service of await below(`${services.storagePrefix}/`)) {
    for (const key of ownedKeys(codec.decode(service.value, service.modRevision))) {
      if (key.startsWith(portsPrefix) && !unused.delete(key))
        await ifUnchanged(service, { type: 'put', request: { key, value: encodeUtf8('{}') } });
    }
  }
  for (const [key, claim] of unused) await ifUnchanged(claim, { type: 'delete-range', request: { key } });
}
