import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import { dictionary } from '../../base/dictionary.ts';
import { FieldErrors } from '../validation/field-errors.ts';
import { isMap, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { dataLength } from '../meta/object-meta.ts';
import { pemBlocks } from '../formats/pem.ts';
import type { Resource } from '../meta/resource.ts';
import { readJson } from '../schema/json-reader.ts';
import { ageOf, nameOf } from './cells.ts';
import { dataTooLongError, validateDataKey, validateImmutable } from './configmaps.ts';
import { define, withParts } from './define.ts';
import { measureJson } from '../schema/value-count.ts';

const dataMaxBytes = 1024 * 1024;

/** The keys that each Secret type requires. */
const requiredKeys = dictionary<readonly string[]>({
  'kubernetes.io/dockercfg': ['.dockercfg'],
  'kubernetes.io/dockerconfigjson': ['.dockerconfigjson'],
  'kubernetes.io/ssh-auth': ['ssh-privatekey'],
  'kubernetes.io/tls': ['tls.crt', 'tls.key'],
});

export const secrets: Resource = define('v1', 'secrets', {
  cells: (object, nowMillis) => [
    nameOf(object),
    textOf(object['type']),
    Object.keys(mapOf(object['data'])).length,
    ageOf(object, nowMillis),
  ],
  nameProblems: dnsSubdomainProblems,
  defaults(object) {
    const { stringData, ...rest } = object;
    const texts = Object.entries(mapOf(stringData)).map(([key, text]) => [
      key,
      encodeUtf8(textOf(text)).toBase64(),
    ]);
    return withParts(rest, {
      type: textOf(object['type']) || 'Opaque',
      data: { ...mapOf(object['data']), ...Object.fromEntries(texts) },
    });
  },
  validate: (object) => secretProblems(object).list,
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    errors.immutable('type', object['type'], old['type']);
    errors.addAll(validateImmutable(object, old, ['data']));
    return errors.list;
  },
  warnings(object) {
    if (object['type'] !== 'kubernetes.io/tls') return [];
    const problem = pairProblem(textAtKey(object, 'tls.crt'), textAtKey(object, 'tls.key'));
    return problem === undefined ? [] : [`tls: ${problem}`];
  },
});

function textAtKey(object: JsonMap, key: string): string {
  return decodeUtf8(decodeBase64(textOf(mapOf(object['data'])[key])) ?? emptyBytes);
}

function secretProblems(object: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  const data = mapOf(object['data']);
  for (const key of Object.keys(data)) errors.addAll(validateDataKey(key, 'data'));
  if (dataLength({}, data) > dataMaxBytes) errors.addAll([dataTooLongError('data')]);
  const type = textOf(object['type']);
  for (const key of requiredKeys[type] ?? []) {
    const field = `data[${key}]`;
    const isEmpty = type === 'kubernetes.io/ssh-auth' && data[key] === '';
    if (!Object.hasOwn(data, key) || isEmpty) errors.required(field);
    else if (key.startsWith('.docker')) {
      const problem = mapProblem(textAtKey(object, key));
      if (problem !== undefined) errors.invalid(field, problem, '<secret contents redacted>');
    }
  }
  const hasUser = Object.hasOwn(data, 'username') || Object.hasOwn(data, 'password');
  if (type === 'kubernetes.io/basic-auth' && !hasUser) {
    errors.required('data[username]');
    errors.required('data[password]');
  }
  const account = 'kubernetes.io/service-account.name';
  const isNamed = textOf(mapOf(mapOf(object['metadata'])['annotations'])[account]) !== '';
  if (type === 'kubernetes.io/service-account-token' && !isNamed) {
    errors.required(`metadata.annotations[${account}]`);
  }
  return errors;
}

/** Limits the work of parsing a Docker configuration. A registry takes about five values. */
const configValuesMax = 25_000;

/** Returns Go's error message if `text` is not a JSON object. */
function mapProblem(text: string): string | undefined {
  if (measureJson(encodeUtf8(text)).count > configValuesMax)
    return `must have at most ${configValuesMax} JSON values`;
  const read = readJson(text);
  if (!read.ok) return read.error;
  const { value } = read.value;
  if (isMap(value) || value === null) return undefined;
  const kind = { boolean: 'bool', object: 'array' }[typeof value as string] ?? typeof value;
  return `json: cannot unmarshal ${kind} into Go value of type map[string]interface {}`;
}

/** Checks a PEM certificate and key, based only on the types of their blocks. */
function pairProblem(certificate: string, key: string): string | undefined {
  const typesOf = (text: string): readonly string[] => pemBlocks(text).map(({ type }) => type);
  const inCertificate = typesOf(certificate);
  const inKey = typesOf(key);
  const skipped = 'after skipping PEM blocks of the following types:';
  if (!inCertificate.includes('CERTIFICATE')) {
    if (inCertificate.length === 0) return 'failed to find any PEM data in certificate input';
    if (inCertificate.length === 1 && inCertificate[0]!.endsWith('PRIVATE KEY')) {
      return 'failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs may have been switched';
    }
    const types = inCertificate.join(' ');
    return `failed to find "CERTIFICATE" PEM block in certificate input ${skipped} [${types}]`;
  }
  if (inKey.some((type) => type === 'PRIVATE KEY' || type.endsWith(' PRIVATE KEY'))) return undefined;
  if (inKey.length === 0) return 'failed to find any PEM data in key input';
  if (inKey.length === 1 && inKey[0] === 'CERTIFICATE') {
    return 'found a certificate rather than a key in the PEM for the private key';
  }
  const types = inKey.join(' ');
  return `failed to find PEM block with type ending in "PRIVATE KEY" in key input ${skipped} [${types}]`;
}
