/**
 * Parses and validates an EncryptionConfiguration, with the rules of kube-apiserver. A typing error can put a
 * key anywhere in the file, so messages quote only text that cannot be a key.
 */

import { readDocuments } from '../../api/yaml/document.ts';
import { lineOf, type YamlPath } from '../../api/yaml/node.ts';
import { isMap } from '../../api/formats/json.ts';
import { decodeBase64, unwrapBase64 } from '../../base/base64.ts';
import { nearest } from '../../base/nearest.ts';
import { err, ok, type Result } from '../../base/result.ts';
import type { CipherName } from '../../platform/credentials.ts';
import type { EncryptionConfiguration } from './configured-rules.ts';
import type { EncryptionKey, Provider } from './transformer.ts';

export interface ConfigurationError {
  readonly line: number;
  readonly message: string;
}

const apiVersion = 'apiserver.config.k8s.io/v1';
const keyLengths: Readonly<Record<CipherName, readonly number[]>> = {
  aescbc: [16, 24, 32],
  aesgcm: [16, 24, 32],
  secretbox: [32],
};
const providerNames = [...Object.keys(keyLengths), 'identity'];
/** Keys that kube-apiserver stores for itself. It rejects a configuration that names them. */
const internalResources = new Set(['apiserveripinfo', 'serviceipallocations', 'servicenodeportallocations']);
/** The shortest key has 22 base64 characters before its padding. */
const looksLikeKey = /[A-Za-z0-9+/]{22}/;

class InvalidField extends Error {
  readonly path: YamlPath;
  /** The map key to point at, instead of the map. */
  readonly key: string | undefined;

  constructor(path: YamlPath, message: string, key?: string) {
    const field = path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('');
    super(field === '' ? message : `${field.slice(1)}: ${message}`);
    this.path = path;
    this.key = key;
  }
}

/** Parses YAML or JSON. Returns the first error. */
export function parseEncryptionConfiguration(
  text: string,
): Result<EncryptionConfiguration, ConfigurationError> {
  const documents = readDocuments(text, 'core');
  if (!documents.ok) {
    // The parser's own message may quote the line.
    const { line, code } = documents.error;
    const isReference = code === 'BAD_ALIAS' || code === 'BAD_MERGE';
    const problem = isReference ? 'unresolved alias or merge key' : code.toLowerCase().replaceAll('_', ' ');
    return err({ line, message: `invalid YAML (${problem})` });
  }
  const [document, another] = documents.value;
  if (document === undefined)
    return err({ line: 1, message: 'the file is empty: expected an EncryptionConfiguration' });
  if (another !== undefined)
    return err({ line: another.line, message: 'expected one YAML document, found more' });
  try {
    return ok(readConfiguration(document.value));
  } catch (error) {
    if (!(error instanceof InvalidField)) throw error;
    return err({ line: lineOf(document.root, error.path, error.key), message: error.message });
  }
}

function readConfiguration(value: unknown): EncryptionConfiguration {
  const root = readMap(value, [], ['apiVersion', 'kind', 'resources']);
  // kube-apiserver still accepts the names that its early documentation used.
  if (root['apiVersion'] !== 'v1' || root['kind'] !== 'EncryptionConfig') {
    if (root['kind'] !== 'EncryptionConfiguration')
      throw new InvalidField(['kind'], 'expected EncryptionConfiguration');
    if (root['apiVersion'] !== apiVersion) throw new InvalidField(['apiVersion'], `expected ${apiVersion}`);
  }
  const configuration = new Map<string, readonly [Provider, ...Provider[]]>();
  for (const [item, path] of readList(root['resources'], ['resources'])) {
    const entry = readMap(item, path, ['resources', 'providers']);
    const patterns = readPatterns(entry['resources'], [...path, 'resources']);
    const providers = readList(entry['providers'], [...path, 'providers']).flatMap((one) =>
      readProvider(...one),
    );
    for (const [pattern, where] of patterns) {
      const mask = wildcardsOver(pattern).find((wildcard) => configuration.has(wildcard));
      if (mask !== undefined) {
        const message = `${quote(pattern)} is masked by the earlier ${quote(mask)}: move its entry before that one`;
        throw new InvalidField(where, message);
      }
      // A resource that is listed again gets the later providers too, for reading.
      const all = [...(configuration.get(pattern) ?? []), ...providers];
      configuration.set(pattern, all as [Provider, ...Provider[]]);
    }
  }
  return configuration;
}

function readPatterns(value: unknown, path: YamlPath): ReadonlyMap<string, YamlPath> {
  const patterns = new Map<string, YamlPath>();
  for (const [item, where] of readList(value, path)) {
    const pattern = readPattern(item, where);
    const other = [...patterns.keys()].find(
      (one) =>
        one === pattern || wildcardsOver(pattern).includes(one) || wildcardsOver(one).includes(pattern),
    );
    if (other !== undefined)
      throw new InvalidField(
        where,
        `${quote(pattern)} overlaps ${quote(other)} in the same list: remove one`,
      );
    patterns.set(pattern, where);
  }
  return patterns;
}

/** Returns a resource name as `RESOURCE.GROUP`. */
function readPattern(value: unknown, path: YamlPath): string {
  const expected =
    "expected a lowercase plural such as secrets or deployments.apps, or a wildcard: '*.' for the core group, '*.GROUP' or '*.*'";
  const match = /^(\*(?=\.)|[a-z0-9-]+)(?:\.(\*|[a-z0-9.-]*))?$/.exec(typeof value === 'string' ? value : '');
  const [, resource, group = ''] = match ?? [];
  if (resource === undefined || (group === '*' && resource !== '*')) throw new InvalidField(path, expected);
  if (group === 'extensions') throw new InvalidField(path, 'the group extensions no longer exists');
  if (internalResources.has(resource))
    throw new InvalidField(path, `${resource} is not an API resource and cannot be encrypted`);
  return `${resource}.${group}`;
}

/** Returns the wildcards that match everything that `pattern` matches. */
function wildcardsOver(pattern: string): readonly string[] {
  return [`*${pattern.slice(pattern.indexOf('.'))}`, '*.*'];
}

function readProvider(value: unknown, path: YamlPath): readonly Provider[] {
  const allowed = providerNames.join(', ');
  if (isMap(value) && 'kms' in value)
    throw new InvalidField(path, `the kms provider is not supported: use one of ${allowed}`, 'kms');
  const [provider, another] = Object.entries(readMap(value, path, providerNames));
  if (provider === undefined) throw new InvalidField(path, `expected one of ${allowed}`);
  if (another !== undefined)
    throw new InvalidField(path, 'more than one provider: give each its own list item', another[0]);
  const [name, settings] = provider;
  if (name === 'identity') {
    if (isMap(settings) && Object.keys(settings).length === 0) return ['identity'];
    throw new InvalidField(path, 'expected `identity: {}`');
  }
  const { keys } = readMap(settings, [...path, name], ['keys']);
  return readList(keys, [...path, name, 'keys']).map((key) => readKey(name as CipherName, ...key));
}

function readKey(provider: CipherName, value: unknown, path: YamlPath): EncryptionKey {
  const { name, secret: text } = readMap(value, path, ['name', 'secret']);
  if (typeof name !== 'string' || name === '')
    throw new InvalidField([...path, 'name'], 'expected a name such as key1; put a number in quotes');
  const lengths = keyLengths[provider];
  const expected = `expected ${lengths.join(', ').replace(/, (?=\d+$)/, ' or ')} bytes in base64`;
  const invalid = (found: string): InvalidField =>
    new InvalidField(
      [...path, 'secret'],
      `${expected}, found ${found}; generate a key with \`head -c 32 /dev/urandom | base64\``,
    );
  if (typeof text !== 'string' || text === '') throw invalid('no text');
  // Go's decoder ignores line breaks, and requires padding and the standard alphabet.
  const joined = unwrapBase64(text);
  const secret = joined.length % 4 === 0 && !/[-_]/.test(joined) ? decodeBase64(joined) : undefined;
  if (secret === undefined) throw invalid('invalid base64');
  if (!lengths.includes(secret.length)) throw invalid(`${secret.length} bytes`);
  return { provider, name, secret };
}

function readMap(
  value: unknown,
  path: YamlPath,
  fields: readonly string[],
): Readonly<Record<string, unknown>> {
  const allowed = fields.join(', ');
  if (!isMap(value)) throw new InvalidField(path, `expected a map with the fields: ${allowed}`);
  const unknown = Object.keys(value).find((field) => !fields.includes(field));
  if (unknown === undefined) return value;
  const similar = nearest(unknown, fields);
  const message = `unknown field ${quote(unknown)}${similar === undefined ? '' : ` (did you mean ${similar}?)`}; allowed: ${allowed}`;
  throw new InvalidField(path, message, unknown);
}

function readList(value: unknown, path: YamlPath): readonly (readonly [unknown, YamlPath])[] {
  if (!Array.isArray(value) || value.length === 0)
    throw new InvalidField(path, 'expected a list with at least one item');
  return value.map((item: unknown, index) => [item, [...path, index]]);
}

function quote(text: string): string {
  return looksLikeKey.test(text) ? '(not shown)' : JSON.stringify(text.replace(/(?<!\*)\.$/, ''));
}
