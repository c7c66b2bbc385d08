import { group, optional, withDefault } from '../setting.ts';
import { integer, path } from '../value-types.ts';

/** A smaller store could not hold the bootstrap objects and a few versions of the largest object. */
const quotaBytesMin = 16 * 1024 ** 2;

export const store = group('Store', {
  'etcd-quota-backend-bytes': withDefault(
    integer(quotaBytesMin, Number.MAX_SAFE_INTEGER, 'bytes'),
    String(2 * 1024 ** 3),
    'size of the stored data at which the cluster accepts only reads and deletions; use the same value on all servers',
  ),
  'etcd-socket': optional(
    path('path'),
    'also serve the store to etcdctl and other etcd clients on this Unix socket, which only its owner can access',
  ),
});
