import { proxyChoices } from '../../../cluster/agent/proxy-mode.ts';
import { group, withDefault } from '../setting.ts';
import { choice } from '../value-types.ts';

export const serviceProxy = group('Node network', {
  proxy: withDefault(
    choice('mode', proxyChoices),
    'auto',
    'how Services are routed; auto requires nftables, unless the node last ran without it; userspace-bridge and userspace do not run pods that a NetworkPolicy restricts, and userspace puts pods on the network of the host',
  ),
});
