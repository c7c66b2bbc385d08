import { group, optional } from '../setting.ts';
import { path } from '../value-types.ts';

export const store = group('Store', {
  'etcd-socket': optional(
    path('path'),
    'also serve the store to etcdctl and other etcd clients on this Unix socket, which only its owner can access',
  ),
});
