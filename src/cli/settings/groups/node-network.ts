import { podNetworkBackends } from '../../../kubelet/network/backend.ts';
import { group, optional, withDefault } from '../setting.ts';
import { choice, ipAddress } from '../value-types.ts';

export const nodeNetwork = group('Node network', {
  'pod-network-backend': withDefault(
    choice('backend', podNetworkBackends),
    'auto',
    'how pods reach other nodes: host-gw uses direct routes, vxlan uses tunnels on UDP port 8472, and auto uses tunnels only between subnets',
  ),
  'node-external-ip': optional(
    ipAddress,
    "address at which clients outside the cluster reach this node; Services of type LoadBalancer use it instead of the node's own",
  ),
});
