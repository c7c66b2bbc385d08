import { services } from '../../api/kinds/services.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { prefixEnd } from '../../etcd/client/client.ts';
import type { EtcdClient, KeyValue, RequestOp } from '../../etcd/client/client.ts';
import { ValueCodec } from '../storage/stored-value.ts';
import { ownedKeys, portsPrefix } from './service-allocator.ts';

/** Where kube-apiserver keeps all node ports, as one bitmap. */
const bitmapKey = '/registry/ranges/servicenodeports';

/**
 * Makes the keys of node ports say what services have, in a store that a kube-apiserver has had: that one knows nothing of those keys.
 * It mends its own bitmap in the same way when it comes back. Other drydock servers may write meanwhile. Rejects with EtcdError.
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
