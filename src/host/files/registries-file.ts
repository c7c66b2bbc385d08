/** Reads registries.yaml, which has the format of k3s. */
import { parseBasicAuth } from '../../kubelet/container/pull-secrets.ts';
import { apiRootOf, registryKey } from '../../kubelet/runtime/images/registries.ts';
import type {
  Mirror,
  Registries,
  RegistryConfig,
  RegistryTls,
} from '../../kubelet/runtime/images/registries.ts';
import type { RegistryCredentials } from '../../kubelet/runtime/runtime.ts';
import { loadReloadable } from '../../platform/os/disk/reloaded-files.ts';
import { isKeyPair } from '../pki/key-pair.ts';
import { requireCertificates } from './certificate-field.ts';
import { readRewrites } from './registry-rewrites.ts';
import { YamlField } from './yaml-field.ts';

/** Validates the file and reads the certificates that it names. @throws UserError with the file and line */
export async function readRegistriesFile(
  path: string,
  { allowsRewrites = true } = {},
): Promise<Pick<Registries, 'mirrors' | 'configs'>> {
  const root = YamlField.read(path);
  root.fields(['mirrors', 'configs']);
  const mirrors = await readMirrors(root.field('mirrors'), allowsRewrites);
  const configs = [...byRegistry(root.field('configs'))].map(
    ([key, field]) => [key, readConfig(field)] as const,
  );
  return { mirrors, configs: new Map(configs) };
}

/** Reads the value of the key `mirrors`. @throws UserError */
export async function readMirrors(map: YamlField, allowsRewrites: boolean): Promise<Registries['mirrors']> {
  const mirrors = new Map<string, Mirror>();
  for (const [key, field] of byRegistry(map)) mirrors.set(key, await readMirror(field, allowsRewrites));
  return mirrors;
}

function byRegistry(map: YamlField): ReadonlyMap<string, YamlField> {
  const entries = new Map<string, YamlField>();
  for (const field of map.fields()) {
    // k3s's users also write the endpoint's URL here.
    const host = field.name.replace(/^https?:\/\//, '').replace(/\/$/, '');
    if (
      host !== '*' &&
      !(/^([\w.-]+|\[[\da-f:]+\])(:\d+)?$/i.test(host) && URL.canParse(`https://${host}`))
    ) {
      const expected = 'expected HOST, HOST:PORT or "*"';
      throw field.error(`invalid registry "${withoutLogin(field.name)}" in ${map.name}: ${expected}`);
    }
    const other = entries.get(registryKey(host));
    if (other !== undefined)
      throw field.error(`"${field.name}" is the same registry as "${other.name}": merge them`);
    entries.set(registryKey(host), field);
  }
  return entries;
}

async function readMirror(mirror: YamlField, allowsRewrites: boolean): Promise<Mirror> {
  mirror.fields(['endpoint', 'rewrite']);
  const endpoint = mirror.field('endpoint');
  const endpoints = (endpoint.isList || !endpoint.isSet ? endpoint.items() : [endpoint]).map(readEndpoint);
  const rules = mirror.field('rewrite');
  if (rules.fields().length === 0) return { endpoints };
  if (!allowsRewrites) {
    throw rules.error(
      'containerd does not support rewrite: put the prefix in the endpoint, as in https://HOST/v2/PREFIX, or use --runtime embedded',
    );
  }
  if (endpoints.length === 0) throw rules.error('rewrite applies only to endpoints: add an endpoint');
  return { endpoints, rewrite: await readRewrites(rules) };
}

function readEndpoint(field: YamlField): string {
  const text = field.text().trim();
  const isValid = /^(https?:\/\/)?([\w.-]+|\[[\da-f:]+\])(:\d+)?(\/[^\s?#,]*)?$/i.test(text);
  try {
    if (isValid && apiRootOf(text).host !== '') return text;
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
  }
  const remedy = text.includes('@') ? '; put credentials under configs' : '';
  throw field.error(
    `invalid endpoint "${withoutLogin(text)}": expected https://HOST[:PORT][/PATH] or http://HOST[:PORT][/PATH]${remedy}`,
  );
}

function withoutLogin(url: string): string {
  return url.replace(/^(\w+:\/\/)?.*@/s, '$1***@');
}

function readConfig(config: YamlField): RegistryConfig {
  config.fields(['auth', 'tls']);
  const [credentials, tls] = [readAuth(config.field('auth')), readTls(config.field('tls'))];
  return { ...(credentials && { credentials }), ...(tls && { tls }) };
}

function readAuth(auth: YamlField): RegistryCredentials | undefined {
  auth.fields(['username', 'password', 'auth', 'identity_token']);
  const text = (name: string): string => auth.field(name).text();
  if (text('identity_token') !== '') return { identityToken: text('identity_token') };
  if ((text('username') === '') !== (text('password') === ''))
    throw auth.error(
      'username and password must be set together; put a value in quotes if it starts with # or !',
    );
  if (text('username') !== '') return { username: text('username'), password: text('password') };
  if (text('auth') === '') return undefined;
  const credentials = parseBasicAuth(text('auth'));
  if (credentials === undefined)
    throw auth.field('auth').error('invalid auth: expected USERNAME:PASSWORD in base64');
  return credentials;
}

function readTls(tls: YamlField): RegistryConfig['tls'] {
  if (tls.fields(['ca_file', 'cert_file', 'key_file', 'insecure_skip_verify']).length === 0) return undefined;
  return loadReloadable(tls.filePaths('ca_file', 'cert_file', 'key_file'), () => readTlsFiles(tls));
}

function readTlsFiles(tls: YamlField): RegistryTls {
  const [ca, cert, key] = [tls.field('ca_file'), tls.field('cert_file'), tls.field('key_file')];
  if ((cert.text() === '') !== (key.text() === ''))
    throw tls.error('cert_file and key_file must be set together');
  const client = { cert: requireCertificates(cert, cert.fileText()), key: key.fileText() };
  if (client.cert !== '' && !isKeyPair(client))
    throw key.error('invalid key_file: expected the key of cert_file, as unencrypted PEM');
  return {
    ca: requireCertificates(ca, ca.fileText()),
    isUnchecked: tls.field('insecure_skip_verify').flag(),
    ...(client.cert !== '' && { client }),
  };
}
