import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector } from '../meta/label-selector.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { internalForm } from '../schema/internal-form.ts';
import { eachAt } from './each.ts';
import { checkPathInside } from './paths.ts';
import { checkDownwardFile, checkKeyToPath } from './volume-files.ts';

/** Validates projected volumes, which combine files from several sources in one directory. */

const tokenSecondsMin = 600;
const tokenSecondsMax = 2 ** 32;

/** Validates the sources of the projected volume at `path`. */
export function checkProjections(sources: unknown, path: string, errors: FieldErrors): void {
  const taken = new Set<string>();
  const take = (file: string, shown: string): void => {
    if (file === '') return;
    if (taken.has(file)) errors.invalid(path, 'conflicting duplicate paths', shown);
    taken.add(file);
  };
  eachAt(sources, `${path}.sources`, (source, field) => {
    for (const kind of ['secret', 'configMap']) {
      const projection = source[kind];
      if (!isMap(projection)) continue;
      const name = textOf(projection['name']);
      if (name === '') errors.required(`${field}.${kind}.name`);
      eachAt(projection['items'], `${field}.${kind}.items`, (item, at) => {
        checkKeyToPath(item, at, errors);
        take(textOf(item['path']), name);
      });
    }
    for (const item of listOf(mapOf(source['downwardAPI'])['items']).map(mapOf)) {
      checkDownwardFile(item, `${field}.downwardAPI`, errors);
      take(textOf(item['path']), textOf(item['path']));
    }
    if (isMap(source['serviceAccountToken'])) checkToken(source['serviceAccountToken'], field, path, errors);
    if (isMap(source['clusterTrustBundle'])) {
      checkTrustBundle(source['clusterTrustBundle'], `${field}.clusterTrustBundle`, errors);
      const file = textOf(source['clusterTrustBundle']['path']);
      take(file, file);
    }
    if (isMap(source['podCertificate']))
      checkCertificate(source['podCertificate'], `${field}.podCertificate`, take, errors);
    if (Object.keys(source).length > 1)
      errors.forbidden(field, 'may not specify more than 1 volume type per source');
  });
}

function checkToken(token: JsonMap, source: string, volume: string, errors: FieldErrors): void {
  const seconds = token['expirationSeconds'];
  const field = `${source}.serviceAccountToken.expirationSeconds`;
  if (Number(seconds) < tokenSecondsMin)
    errors.invalid(field, 'may not specify a duration less than 10 minutes', seconds);
  if (Number(seconds) > tokenSecondsMax)
    errors.invalid(field, 'may not specify a duration larger than 2^32 seconds', seconds);
  const file = textOf(token['path']);
  if (file === '') errors.required(`${volume}.path`);
  else checkPathInside(file, `${volume}.path`, errors);
}

function checkTrustBundle(bundle: JsonMap, path: string, errors: FieldErrors): void {
  const { name, signerName, labelSelector } = bundle;
  if (name !== undefined && signerName !== undefined) {
    const shown = internalForm(bundle, 'v1.ClusterTrustBundleProjection');
    errors.invalid(path, 'only one of name and signerName may be used', shown);
  } else if (typeof name === 'string') {
    if (name === '') errors.required(`${path}.name`, 'must be a valid object name');
    for (const problem of dnsSubdomainProblems(name.replace(/^.*:/, '')))
      errors.invalid(`${path}.name`, `not a valid clustertrustbundlename: ${problem}`, name);
    if (labelSelector !== undefined) {
      const detail = 'labelSelector must be unset if name is specified';
      errors.invalid(`${path}.labelSelector`, detail, labelSelector);
    }
  } else if (typeof signerName === 'string') {
    if (signerName === '') errors.required(`${path}.signerName`, 'must be a valid signer name');
    checkLabelSelector(labelSelector, `${path}.labelSelector`, errors);
  } else {
    errors.required(path, 'either name or signerName must be specified');
  }
  const file = textOf(bundle['path']);
  if (file === '') errors.required(`${path}.path`);
  checkPathInside(file, `${path}.path`, errors);
}

const keyTypes = ['ECDSAP256', 'ECDSAP384', 'ECDSAP521', 'ED25519', 'RSA3072', 'RSA4096'];

function checkCertificate(
  certificate: JsonMap,
  path: string,
  take: (file: string, shown: string) => void,
  errors: FieldErrors,
): void {
  if (textOf(certificate['signerName']) === '') errors.required(`${path}.signerName`);
  errors.oneOf(`${path}.keyType`, certificate['keyType'], keyTypes);
  const files = ['credentialBundlePath', 'keyPath', 'certificateChainPath'] as const;
  for (const name of files) {
    const file = textOf(certificate[name]);
    if (file === '') continue;
    checkPathInside(file, `${path}.${name}`, errors);
    take(file, file);
  }
  if (files.every((name) => certificate[name] === undefined))
    errors.required(path, 'specify at least one of credentialBundlePath, keyPath, and certificateChainPath');
}
