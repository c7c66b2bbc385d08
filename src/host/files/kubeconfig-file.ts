/** Reads and merges kubeconfig files by the rules of client-go's `clientcmd`. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import { urlComponent } from '../../base/percent.ts';
import type { Reloadable } from '../../base/reloadable.ts';
import { UserError } from '../../base/user-error.ts';
import { NetworkError } from '../../platform/errors.ts';
import { loadReloadable } from '../../platform/os/disk/reloaded-files.ts';
import { parseProxyUrl } from '../../platform/os/http/proxy-selection.ts';
import { readExecPlugin, type ExecPlugin } from '../kubeconfig/exec-plugin.ts';
import { isServerKubeconfig, type KubeconfigSelection } from '../kubeconfig/selection.ts';
import { usageError } from '../options.ts';
import { isKeyPair, type KeyPair } from '../pki/key-pair.ts';
import { requireCertificates } from './certificate-field.ts';
import { YamlField } from './yaml-field.ts';
import { localExtension, serversExtension } from './kubeconfig.ts';
import { readTextIfExists } from './config-file.ts';

/** The cluster and user of a kubeconfig's context. */
export interface KubeconfigContext {
  /** The server's URL, which may have a path prefix. */
  readonly server: URL;
  /** The other servers of the same cluster, from the extension `drydock.dev/servers`. */
  readonly otherServers: readonly URL[];
  /** CA bundle that verifies the server, in PEM. If empty, the system's root CAs are used. */
  readonly ca: string;
  /** Whether verification of the server's certificate is skipped. */
  readonly isUnchecked: boolean;
  /** The name that the server's certificate must have, or '' for the URL's host. */
  readonly serverName: string;
  /** As `HttpRequestOptions.proxy`. */
  readonly proxy?: string;
  /** The context's namespace, or ''. */
  readonly namespace: string;
  /** Client certificate and key, in PEM. Both are empty if the user has none. */
  readonly client: KeyPair;
  /** The values of the Impersonate-* headers, by lower-case name. */
  readonly impersonation: Readonly<Record<string, readonly string[]>>;
  /** Loads `ca` for a client that keeps running. @throws UserError */
  readonly loadCa: () => Reloadable<{ readonly ca: string }>;
  /** Loads the user's credentials. @throws UserError */
  readonly loadCredentials: () => Reloadable<Credentials>;
  /** Supplies the credentials instead of `loadCredentials`. */
  readonly exec?: ExecPlugin;
}

export interface Credentials {
  /** The value of the Authorization header, or ''. */
  readonly authorization: string;
  readonly client: KeyPair;
}

interface LoadOptions {
  /** Replaces the server of the context's cluster. */
  readonly server?: URL | undefined;
  /** Selects the only cluster and the only user if no context names one. The only context is always selected. */
  readonly allowsSoleEntry?: boolean;
  /** Rejects unknown and repeated keys, which kubectl ignores. */
  readonly isStrict?: boolean;
}

const pem = (key: string): readonly string[] => [key, `${key}-data`];
/** The keys that client-go knows. */
const knownKeys = {
  root: ['apiVersion', 'kind', 'preferences', 'clusters', 'users', 'contexts', 'current-context'],
  context: ['cluster', 'user', 'namespace'],
  cluster: [
    ...pem('certificate-authority'),
    ...'server tls-server-name insecure-skip-tls-verify proxy-url disable-compression'.split(' '),
  ],
  user: [
    ...pem('client-certificate'),
    ...pem('client-key'),
    ...'token tokenFile as as-uid as-groups as-user-extra username password auth-provider exec'.split(' '),
  ],
};

function rejectUnknownKeys(root: YamlField): void {
  root.fields([...knownKeys.root, 'extensions']);
  for (const kind of ['context', 'cluster', 'user'] as const) {
    for (const item of root.field(`${kind}s`).items()) {
      item.fields(['name', kind]);
      item.field(kind).fields([...knownKeys[kind], 'extensions']);
    }
  }
}

/** Reads the current context of the file that `flag` names. @throws UserError */
export function readKubeconfig(flag: string, path: string, options: LoadOptions = {}): KubeconfigContext {
  if (!existsSync(path)) throw new UserError(`failed to read --${flag} ${path}: the file does not exist`);
  return loadKubeconfig({ files: [path] }, options);
}

/** Merges the selected files and returns the selected context. @throws UserError */
export function loadKubeconfig(selection: KubeconfigSelection, options: LoadOptions = {}): KubeconfigContext {
  const { context, cluster, user } = findEntries(selection, options);
  const serverField = cluster.field('server');
  const server = options.server ?? serverUrlOf(serverField);
  const ca = readPem(cluster, 'certificate-authority');
  const isUnchecked = cluster.field('insecure-skip-tls-verify').flag();
  if (isUnchecked && ca.text !== '')
    throw ca.field.error('a CA cannot be combined with insecure-skip-tls-verify: remove one of them');
  const proxy = proxyOf(cluster.field('proxy-url'), selection);
  const access = {
    server,
    // Only the CA proves that a listed server still belongs to this cluster.
    otherServers: options.server === undefined && ca.text !== '' ? otherServersOf(cluster, server) : [],
    ca: requireCertificates(ca.field, ca.text),
    loadCa: () =>
      loadReloadable<{ ca: string }>(cluster.filePaths('certificate-authority'), () => {
        const { field, text } = readPem(cluster, 'certificate-authority');
        return { ca: requireCertificates(field, text) };
      }),
    isUnchecked,
    serverName: cluster.field('tls-server-name').text(),
    ...(proxy !== undefined && { proxy }),
    namespace: context.field('namespace').text(),
    impersonation: impersonationOf(user),
  };
  // As in client-go, credentials are never sent without TLS.
  if (server.protocol === 'http:')
    return { ...access, client: anonymous.client, loadCredentials: () => anonymous };
  const provider = user.field('auth-provider');
  if (provider.isSet) {
    throw provider.error(
      `auth-provider "${provider.field('name').text()}" is not supported: use an exec plugin, a token or a client certificate`,
    );
  }
  const { authorization, client } = credentialsOf(user);
  // Credentials in the file take precedence over a plugin.
  const hasOwn = authorization !== '' || client.cert !== '';
  const exec = user.field('exec').isSet ? readExecPlugin(user.field('exec'), cluster, access) : undefined;
  const loadCredentials = () =>
    loadReloadable(user.filePaths('client-certificate', 'client-key', 'tokenFile'), () =>
      credentialsOf(user),
    );
  return { ...access, client, loadCredentials, ...(!hasOwn && exec && { exec }) };
}

export const anonymous: Credentials = { authorization: '', client: { cert: '', key: '' } };

/** Parses a server's URL. The scheme defaults to https. Returns undefined if it is invalid. */
export function parseClusterUrl(text: string): URL | undefined {
  const full = text.includes('://') ? text : `https://${text}`;
  const url = URL.canParse(full) ? new URL(full) : undefined;
  return url?.protocol === 'https:' || url?.protocol === 'http:' ? url : undefined;
}

function findEntries(
  { files, context: chosen }: KubeconfigSelection,
  { server, allowsSoleEntry = false, isStrict = false }: LoadOptions,
): Record<'context' | 'cluster' | 'user', YamlField> {
  const roots = files.map((file) => readRoot(file, isStrict));
  const where = files.join(', ');
  const entries = {
    context: merge(roots, 'context'),
    cluster: merge(roots, 'cluster'),
    user: merge(roots, 'user'),
  };
  const absent = roots[0]!.field('');
  const known = (kind: keyof typeof entries): string =>
    entries[kind].size === 0
      ? `there are no ${kind}s`
      : `expected one of ${[...entries[kind].keys()].join(', ')}`;
  const find = (kind: keyof typeof entries, reference: YamlField): YamlField => {
    const name = reference.text();
    const isSole = (allowsSoleEntry || kind === 'context') && name === '' && entries[kind].size === 1;
    const found = isSole ? [...entries[kind].values()][0] : entries[kind].get(name);
    if (found !== undefined || name === '') return found ?? absent;
    throw reference.error(`${kind} "${name}" does not exist: ${known(kind)}`);
  };
  if (chosen !== undefined && !entries.context.has(chosen))
    throw usageError(`context "${chosen}" does not exist in ${where}: ${known('context')}`);
  const current = roots.map((root) => root.field('current-context')).find((field) => field.text() !== '');
  const context = chosen === undefined ? find('context', current ?? absent) : entries.context.get(chosen)!;
  const cluster = find('cluster', context.field('cluster'));
  if (cluster === absent && server === undefined) {
    if (context !== absent) throw context.error(`the context has no cluster: ${known('cluster')}`);
    throw usageError(`${where} has no current-context: select a context (${known('context')})`);
  }
  return { context, cluster, user: find('user', context.field('user')) };
}

function readRoot(path: string, isStrict: boolean): YamlField {
  const root = YamlField.read(path, { allowsDuplicates: !isStrict });
  for (const [key, expected] of Object.entries({ kind: 'Config', apiVersion: 'v1' })) {
    const field = root.field(key);
    if (field.text() !== '' && field.text() !== expected)
      throw field.error(`not a kubeconfig: ${key} is "${field.text()}", expected ${expected}`);
  }
  if (isStrict) rejectUnknownKeys(root);
  return root;
}

/** Returns the entries of one kind by name. The first file that has a name supplies the whole entry. */
function merge(roots: readonly YamlField[], kind: string): ReadonlyMap<string, YamlField> {
  const merged = new Map<string, YamlField>();
  for (const root of roots) {
    const names = new Set<string>();
    for (const item of root.field(`${kind}s`).items()) {
      const name = item.field('name').text();
      if (names.has(name)) throw item.error(`duplicate ${kind} "${name}": rename or remove one`);
      names.add(name);
      if (!merged.has(name)) merged.set(name, item.field(kind));
    }
  }
  return merged;
}

function serverUrlOf(field: YamlField): URL {
  const url = parseClusterUrl(field.text());
  if (url !== undefined) return url;
  throw field.error(`invalid server "${field.text()}": expected a URL such as https://10.0.0.1:6443`);
}

/** Returns the data directory of the selected context's cluster, if that is a local cluster of this machine. @throws UserError */
export function readLocalClusterOf(selection: KubeconfigSelection): string | undefined {
  const { cluster } = findEntries(selection, {});
  const [directory] = extensionsOf(cluster, localExtension).map((one) => one.field('dataDir').text());
  // The kubeconfig may be from another machine, or from a deleted cluster of the same name.
  const ca = directory && readTextIfExists(join(directory, 'pki', 'ca.crt'));
  return ca && ca === readPem(cluster, 'certificate-authority').text ? directory : undefined;
}

function extensionsOf(cluster: YamlField, name: string): readonly YamlField[] {
  const items = cluster.field('extensions').items();
  return items.filter((item) => item.field('name').text() === name).map((item) => item.field('extension'));
}

function otherServersOf(cluster: YamlField, server: URL): readonly URL[] {
  const all = extensionsOf(cluster, serversExtension).flatMap((one) =>
    one.field('servers').items().map(serverUrlOf),
  );
  return all.filter(({ href, protocol }) => href !== server.href && protocol === server.protocol);
}

function proxyOf(field: YamlField, { files, localCluster }: KubeconfigSelection): string | undefined {
  // A host reaches its own cluster directly, whatever the environment's proxy is.
  if (field.text() === '')
    return localCluster !== undefined || files.every(isServerKubeconfig) ? undefined : 'environment';
  try {
    return parseProxyUrl(field.name, field.text()).href;
  } catch (error) {
    throw error instanceof NetworkError ? field.error(error.message) : error;
  }
}

/** Returns the inline `KEY-data` value, or else the contents of the file `KEY`, and the field that supplied it. */
function readPem(entry: YamlField, key: string): { readonly field: YamlField; readonly text: string } {
  const [inline, file] = [entry.field(`${key}-data`), entry.field(key)];
  if (inline.text() === '') return { field: file, text: file.fileText() };
  if (file.text() !== '') throw file.error(`${key} cannot be combined with ${key}-data: remove one of them`);
  const bytes = decodeBase64(inline.text().replaceAll(/\s/g, ''));
  if (bytes === undefined) throw inline.error(`invalid ${key}-data: expected base64`);
  return { field: inline, text: decodeUtf8(bytes) };
}

function credentialsOf(user: YamlField): Credentials {
  const cert = readPem(user, 'client-certificate');
  const key = cert.text === '' ? undefined : readPem(user, 'client-key');
  const client = { cert: requireCertificates(cert.field, cert.text), key: key?.text ?? '' };
  if (key !== undefined && !isKeyPair(client))
    throw key.field.error(
      `invalid ${key.field.name}: expected the client certificate's key, as unencrypted PEM`,
    );
  const tokenField = user.field(user.field('tokenFile').text() === '' ? 'token' : 'tokenFile');
  const token = (tokenField.name === 'token' ? tokenField.text() : tokenField.fileText()).trim();
  if (tokenField.text() !== '' && !/^[ -~]+$/.test(token))
    throw tokenField.error(`invalid ${tokenField.name}: expected a token of printable ASCII characters`);
  const login = `${user.field('username').text()}:${user.field('password').text()}`;
  if (token !== '' && login !== ':')
    throw tokenField.error('a token cannot be combined with a username and password: remove one of them');
  const basic = login === ':' ? '' : `Basic ${Buffer.from(login).toString('base64')}`;
  return { authorization: token === '' ? basic : `Bearer ${token}`, client };
}

function impersonationOf(user: YamlField): KubeconfigContext['impersonation'] {
  // A header's value is a string of bytes.
  const valueOf = (field: YamlField): string => Buffer.from(field.text()).toString('latin1');
  const headers = [
    ['impersonate-user', [user.field('as')]] as const,
    ['impersonate-uid', [user.field('as-uid')]] as const,
    ['impersonate-group', user.field('as-groups').items()] as const,
    ...user
      .field('as-user-extra')
      .fields()
      .map(
        (extra) => [`impersonate-extra-${urlComponent(extra.name).toLowerCase()}`, extra.items()] as const,
      ),
  ]
    .map(([name, fields]) => [name, fields.map(valueOf).filter((value) => value !== '')] as const)
    .filter(([, values]) => values.length > 0);
  if (headers.length > 0 && user.field('as').text() === '')
    throw user.error('as-uid, as-groups and as-user-extra require `as`, the user to impersonate');
  return Object.fromEntries(headers);
}
