import { group, optional } from '../setting.ts';
import { path, port, secret, text } from '../value-types.ts';

const isFirstStartOnly = true;

export const agentIdentity = group('Cluster', {
  server: optional(
    text('url'),
    'URL of any server of the cluster, https://HOST:6443; needed to join, and when all servers have new addresses',
    {
      isFirstStartOnly,
    },
  ),
  token: optional(
    secret('token'),
    'join token from `drydock token create`; needed to join, and when the certificate has expired',
    {
      isFirstStartOnly,
    },
  ),
  'data-dir': optional(
    path('dir'),
    'data directory (default: /var/lib/drydock/agent for root, otherwise ~/.local/share/drydock/agent)',
    { isFirstStartOnly },
  ),
  name: optional(text('name'), 'node name (default: the host name)', { isFirstStartOnly }),
  'advertise-address': optional(
    text('ip'),
    "IP address at which API servers reach this node (default: the host's primary address; if the host loses it, the agent follows to the new one)",
    { isFirstStartOnly },
  ),
  port: optional(port, 'port of the kubelet API (default: 10250)', { isFirstStartOnly }),
});
