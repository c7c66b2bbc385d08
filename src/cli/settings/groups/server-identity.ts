import { AddressRange } from '../../../apiserver/services/address-range.ts';
import { group, optional } from '../setting.ts';
import { choice, path, port, secret, text, type ValueType } from '../value-types.ts';

const isFirstStartOnly = true;

const cidr: ValueType<string> = {
  placeholder: 'cidr',
  expected: 'a CIDR such as 10.96.0.0/16',
  parse: (value) => (AddressRange.of(value) === undefined ? undefined : value),
};

export const serverIdentity = group('Cluster', {
  join: optional(text('url'), 'join the cluster of the server at this URL, https://HOST:6443', {
    isFirstStartOnly,
  }),
  token: optional(secret('token'), 'join token from `drydock token create --server`; needed only to join', {
    isFirstStartOnly,
  }),
  'data-dir': optional(
    path('dir'),
    'data directory (default: /var/lib/drydock/server for root, otherwise ~/.local/share/drydock/server)',
    { isFirstStartOnly },
  ),
  name: optional(text('name'), 'name of this server in the cluster (default: the host name)', {
    isFirstStartOnly,
  }),
  'advertise-address': optional(
    text('ip'),
    "IP address at which other hosts reach this server; a new value moves the server (default: the host's primary address)",
    { isFirstStartOnly },
  ),
  'bind-address': optional(text('ip'), 'IP address to listen on (default: all addresses)', {
    isFirstStartOnly,
  }),
  port: optional(port, 'port of the Kubernetes API (default: 6443)', { isFirstStartOnly }),
  'peer-port': optional(port, 'port for traffic between store members (default: 2380)', { isFirstStartOnly }),
  'service-cidr': optional(cidr, 'CIDR of Service addresses; first server only (default: 10.96.0.0/16)', {
    isFirstStartOnly,
  }),
  'cluster-cidr': optional(cidr, 'CIDR of pod addresses; first server only (default: 10.244.0.0/16)', {
    isFirstStartOnly,
  }),
  failover: optional(
    choice('profile', ['default', 'fast']),
    'failure detection timing: with default, pods leave a dead host after about six minutes, as in Kubernetes; with fast, within 20 s; first server only',
    { isFirstStartOnly },
  ),
});
