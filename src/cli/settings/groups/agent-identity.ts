import { defaultDataDirectory } from '../../../host/data-directory.ts';
import { loadIdentity, serverUrl, tokenFile } from '../identity.ts';
import { group, optional } from '../setting.ts';
import { ipAddress, path, port, secret, text } from '../value-types.ts';

const isFirstStartOnly = true;

const settings = {
  server: optional(
    serverUrl,
    'URL of any server of the cluster, https://HOST:6443; needed to join, and when all servers have new addresses',
    { isFirstStartOnly },
  ),
  join: optional(serverUrl, 'used if --server is not set, so that an agent can share the file of a server', {
    isFirstStartOnly,
  }),
  token: optional(
    secret('token'),
    "token from `drydock token create`, or the first server's --token; needed to join, and when the certificate has expired",
    { isFirstStartOnly },
  ),
  'token-file': tokenFile,
  'data-dir': optional(
    path('dir'),
    'data directory (default: /var/lib/drydock/agent for root, otherwise ~/.local/share/drydock/agent)',
    { isFirstStartOnly },
  ),
  name: optional(text('name'), 'node name (default: the host name)', {
    isFirstStartOnly,
    aliases: ['node-name'],
  }),
  'advertise-address': optional(
    ipAddress,
    'IP address at which API servers reach this node (default: the address from which it reaches the servers; if the host loses it, the agent follows to the new one)',
    { isFirstStartOnly, aliases: ['node-ip'] },
  ),
  port: optional(port, 'same as --kubelet-port'),
};

export const agentIdentity = group('Cluster', settings, async (values, context) => {
  const { join, server = join, name, advertiseAddress, port: given } = values;
  const isServersPort = context.sourceOf('port') === 'file' && given === (await localServerPort());
  return {
    ...loadIdentity('agent', values, context),
    ...(server !== undefined && { server }),
    ...(name !== undefined && { name }),
    ...(advertiseAddress !== undefined && { advertiseAddress }),
    ...(given !== undefined && !isServersPort && { port: given }),
  };
});

/** In a file that a server uses too, `port` is the server's. */
async function localServerPort(): Promise<number | undefined> {
  const { readServerConfig } = await import('../../../host/server/server-config.ts');
  return readServerConfig(defaultDataDirectory('server'))?.apiListen.port;
}
