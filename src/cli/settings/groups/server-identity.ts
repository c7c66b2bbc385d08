import { AddressRange } from '../../../apiserver/services/address-range.ts';
import { parseServerUrl } from '../../../cluster/join/discovery.ts';
import { holds } from '../../../host/data-directory.ts';
import { isPrimaryAddress, isRoutable, machineAddress } from '../../../host/machine-address.ts';
import { usageError } from '../../../host/options.ts';
import { rejectMissingData } from '../../../host/setup-record.ts';
import { loadIdentity, serverUrl, tokenFile } from '../identity.ts';
import { group, optional, optionalToggle, toggle } from '../setting.ts';
import { choice, ipAddress, path, port, secret, text, type ValueType } from '../value-types.ts';

const isFirstStartOnly = true;

const cidr: ValueType<string> = {
  placeholder: 'cidr',
  expected: 'a CIDR such as 10.96.0.0/16',
  parse(value) {
    if (value.includes(',')) throw usageError('dual-stack clusters are not supported: specify one CIDR');
    return AddressRange.of(value) === undefined ? undefined : value;
  },
};

export const serverIdentitySettings = {
  agent: optionalToggle('also run pods on this host, now and at later starts, until --agent=false'),
  join: optional(serverUrl, 'join the cluster of the server at this URL, https://HOST:6443', {
    isFirstStartOnly,
  }),
  server: optional(serverUrl, 'used if --join is not set, as in k3s', { isFirstStartOnly }),
  'cluster-init': toggle(
    'start a new cluster; needed only if `server` or `join` in the configuration file names this host',
    {
      isFirstStartOnly,
    },
  ),
  token: optional(
    secret('token'),
    "to join, a token from `drydock token create --server`, or the first server's --token; on the first server, a secret of at least 16 characters with which other hosts can join",
    { isFirstStartOnly },
  ),
  'token-file': tokenFile,
  'data-dir': optional(
    path('dir'),
    'data directory (default: /var/lib/drydock/server for root, otherwise ~/.local/share/drydock/server)',
    { isFirstStartOnly },
  ),
  name: optional(text('name'), 'name of this server in the cluster (default: the host name)', {
    isFirstStartOnly,
    aliases: ['node-name'],
  }),
  'advertise-address': optional(
    ipAddress,
    'IP address at which other hosts reach this server; a new value moves the server (default: the address from which it reaches the cluster, or on the first server that of the default route)',
    { isFirstStartOnly, aliases: ['node-ip'] },
  ),
  'bind-address': optional(ipAddress, 'IP address to listen on (default: all addresses)'),
  port: optional(port, 'port of the Kubernetes API (default: 6443)', {
    isFirstStartOnly,
    aliases: ['https-listen-port'],
  }),
  'peer-port': optional(port, 'port for traffic between store members (default: 2380)', { isFirstStartOnly }),
  'service-cidr': optional(
    cidr,
    'CIDR of Service addresses; the first server sets it (default: 10.96.0.0/16, or with IPv6 fd00:10:96::/112)',
    {
      isFirstStartOnly,
    },
  ),
  'cluster-cidr': optional(
    cidr,
    'CIDR of pod addresses; the first server sets it (default: 10.244.0.0/16, or with IPv6 fd00:10:244::/56)',
    {
      isFirstStartOnly,
    },
  ),
  failover: optional(
    choice('profile', ['default', 'fast']),
    "failure detection timing: with default, a dead host's pods are evicted after about six minutes, as in Kubernetes; with fast, after about 7 s; stateless Deployments get extra pods within seconds with either; the first server sets it permanently",
    { isFirstStartOnly },
  ),
};

export const serverIdentity = group('Cluster', serverIdentitySettings, async (values, context) => {
  const { join, server, clusterInit, token: _token, tokenFile: _file, ...others } = values;
  const [flag, url] = join === undefined ? ['server', server] : ['join', join];
  // One file may serve all hosts, or this host's agent too. The server that it names does not join.
  const isNamed = url !== undefined && context.sourceOf(flag) === 'file' && (await isThisServer(url, values));
  const identity = loadIdentity('server', values, context);
  const joins = url !== undefined && !isNamed;
  if (!holds('server', identity.dataDir)) {
    if (!joins || identity.token === undefined) rejectMissingData('server', identity.dataDir);
    // The file is the same after a reinstallation, so it cannot show that the cluster is new.
    if (isNamed && !clusterInit) {
      throw usageError(
        `--${flag} names this host, which has no server yet: to start a new cluster, add --cluster-init; to join an existing one, add --join with the address of another server`,
      );
    }
    const named = isNamed ? parseServerUrl('--join', url).host : 'localhost';
    // The other hosts will use this address, which need not be that of the default route.
    if (named !== 'localhost' && isRoutable(named))
      return { ...others, ...identity, advertiseAddress: named };
    if (joins && clusterInit)
      throw usageError(`--cluster-init cannot be used with --${flag}: remove one of them`);
    if (joins && identity.token === undefined) {
      throw usageError(
        `--${flag} requires --token or --token-file: create a token with \`drydock token create --server\` on an existing server`,
      );
    }
  }
  return { ...others, ...identity, ...(joins && { join: url }) };
});

async function isThisServer(
  url: string,
  { advertiseAddress, port: ownPort = 6443 }: { readonly advertiseAddress?: string; readonly port?: number },
): Promise<boolean> {
  const { host, port: urlPort } = parseServerUrl('--join', url);
  if (urlPort !== ownPort) return false;
  if (advertiseAddress !== undefined) return host === advertiseAddress;
  if (await isPrimaryAddress(host)) return true;
  return ['localhost', '127.0.0.1', await machineAddress().catch(() => undefined)].includes(host);
}
