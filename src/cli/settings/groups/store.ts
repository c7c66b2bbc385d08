import { group, optional } from '../setting.ts';
import { integer, path } from '../value-types.ts';

/** A smaller store could not hold the bootstrap objects and a few versions of the largest object. */
const quotaBytesMin = 16 * 1024 ** 2;

export const store = group('Store', {
  'etcd-quota-backend-bytes': optional(
    integer(quotaBytesMin, Number.MAX_SAFE_INTEGER, 'bytes'),
    "size of the stored objects at which the cluster rejects new ones; use the same value on all servers (default: what fits into a third of the smallest server's memory, up to 2 GiB)",
  ),
  'etcd-socket': optional(
    path('path'),
    'also serve the store to etcdctl and other etcd clients on this Unix socket, which only its owner can access',
  ),
});
