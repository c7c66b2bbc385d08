import { checkClaimTemplate } from '../storage/claim-spec.ts';
import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsLabelProblems, dnsSubdomainProblems } from '../validation/names.ts';
import { checkNoBackSteps, checkRelativePath } from './paths.ts';
import { checkProjections } from './projections.ts';
import { checkDownwardFile, checkFiles, checkMode } from './volume-files.ts';

/** The validation of one volume source type. */

interface VolumeSource {
  readonly name: string;
  /** The path segment for its errors, where kube-apiserver uses something other than `name`. */
  readonly path?: string;
  /** The path segment for the error that a volume has more than one source, if it differs from `name`. */
  readonly duplicatePath?: string;
  check(source: JsonMap, path: string, errors: FieldErrors): void;
}

/** Returns a check that the given fields are not empty. */
function requireFields(...fields: readonly string[]): VolumeSource['check'] {
  return (source, path, errors) => {
    for (const field of fields) if (isEmpty(source[field])) errors.required(`${path}.${field}`);
  };
}

function isEmpty(value: unknown): boolean {
  return (
    value === undefined || value === null || value === '' || (Array.isArray(value) && value.length === 0)
  );
}

/**
 * The sources in the order in which kube-apiserver checks them. If a volume has several, the first is
 * validated and the others are rejected.
 */
export const volumeSources: readonly VolumeSource[] = [
  {
    name: 'emptyDir',
    check({ sizeLimit }, path, errors) {
      if (textOf(sizeLimit).startsWith('-'))
        errors.forbidden(`${path}.sizeLimit`, 'SizeLimit field must be a valid resource quantity');
    },
  },
  { name: 'hostPath', check: checkHostPath },
  {
    name: 'gitRepo',
    check(source, path, errors) {
      requireFields('repository')(source, path, errors);
      checkRelativePath(textOf(source['directory']), `${path}.directory`, errors);
    },
  },
  { name: 'gcePersistentDisk', path: 'persistentDisk', check: checkDisk('pdName') },
  { name: 'awsElasticBlockStore', check: checkDisk('volumeID') },
  {
    name: 'secret',
    check(source, path, errors) {
      requireFields('secretName')(source, path, errors);
      checkFiles(source, path, errors);
    },
  },
  {
    name: 'nfs',
    check(source, path, errors) {
      requireFields('server', 'path')(source, path, errors);
      const sourcePath = textOf(source['path']);
      if (!sourcePath.startsWith('/')) errors.invalid(`${path}.path`, 'must be an absolute path', sourcePath);
    },
  },
  { name: 'iscsi', check: checkIscsi },
  { name: 'glusterfs', check: requireFields('endpoints', 'path') },
  { name: 'flocker', check: checkFlocker },
  { name: 'persistentVolumeClaim', check: requireFields('claimName') },
  { name: 'rbd', check: requireFields('monitors', 'image') },
  {
    name: 'cinder',
    check(source, path, errors) {
      requireFields('volumeID')(source, path, errors);
      checkSecretRef(source, path, errors);
    },
  },
  { name: 'cephfs', duplicatePath: 'cephFS', check: requireFields('monitors') },
  { name: 'quobyte', check: checkQuobyte },
  {
    name: 'downwardAPI',
    duplicatePath: 'downwarAPI',
    check(source, path, errors) {
      checkMode(source['defaultMode'], `${path}.defaultMode`, errors);
      for (const file of listOf(source['items'])) checkDownwardFile(mapOf(file), path, errors);
    },
  },
  { name: 'fc', check: checkFibreChannel },
  { name: 'flexVolume', check: checkFlex },
  {
    name: 'configMap',
    check(source, path, errors) {
      requireFields('name')(source, path, errors);
      checkFiles(source, path, errors);
    },
  },
  { name: 'azureFile', check: requireFields('secretName', 'shareName') },
  { name: 'vsphereVolume', check: requireFields('volumePath') },
  { name: 'photonPersistentDisk', check: requireFields('pdID') },
  { name: 'portworxVolume', check: requireFields('volumeID') },
  { name: 'azureDisk', check: checkAzureDisk },
  { name: 'storageos', check: checkStorageOs },
  {
    name: 'projected',
    check(source, path, errors) {
      checkMode(source['defaultMode'], `${path}.defaultMode`, errors);
      checkProjections(source['sources'], path, errors);
    },
  },
  { name: 'scaleIO', check: requireFields('gateway', 'system', 'volumeName') },
  { name: 'csi', check: checkCsi },
  {
    name: 'ephemeral',
    check({ volumeClaimTemplate }, path, errors) {
      if (isMap(volumeClaimTemplate))
        checkClaimTemplate(volumeClaimTemplate, `${path}.volumeClaimTemplate`, errors);
      else errors.required(`${path}.volumeClaimTemplate`);
    },
  },
  {
    name: 'image',
    check(source, path, errors) {
      requireFields('reference')(source, path, errors);
      errors.oneOf(`${path}.pullPolicy`, source['pullPolicy'], ['Always', 'IfNotPresent', 'Never']);
    },
  },
];

/** The sources of PersistentVolumes, in the order in which kube-apiserver checks them. */
export const persistentSources: readonly VolumeSource[] = [
  ...(
    'hostPath gcePersistentDisk awsElasticBlockStore glusterfs flocker nfs rbd quobyte cephfs iscsi cinder fc ' +
    'flexVolume azureFile vsphereVolume photonPersistentDisk portworxVolume azureDisk scaleIO'
  )
    .split(' ')
    .map((name) => volumeSources.find((source) => source.name === name)!),
  {
    name: 'local',
    check(source, path, errors) {
      requireFields('path')(source, path, errors);
      checkNoBackSteps(textOf(source['path']), `${path}.path`, errors);
    },
  },
  volumeSources.find(({ name }) => name === 'storageos')!,
  {
    name: 'csi',
    check(source, path, errors) {
      checkDriverName(textOf(source['driver']), `${path}.driver`, errors);
      requireFields('volumeHandle')(source, path, errors);
      for (const secret of [
        'controllerPublishSecretRef',
        'controllerExpandSecretRef',
        'nodePublishSecretRef',
        'nodeExpandSecretRef',
      ]) {
        const reference = source[secret];
        if (!isMap(reference)) continue;
        requireFields('name', 'namespace')(reference, `${path}.${secret}`, errors);
        const { name, namespace } = reference;
        if (typeof name === 'string')
          errors.problems(`${path}.${secret}.name`, name, dnsSubdomainProblems(name));
        if (typeof namespace === 'string')
          errors.problems(`${path}.${secret}.namespace`, namespace, dnsLabelProblems(namespace));
      }
    },
  },
];

const hostPathTypes = [
  '',
  'BlockDevice',
  'CharDevice',
  'Directory',
  'DirectoryOrCreate',
  'File',
  'FileOrCreate',
  'Socket',
];

function checkHostPath(source: JsonMap, path: string, errors: FieldErrors): void {
  const sourcePath = textOf(source['path']);
  if (sourcePath === '') return errors.required(`${path}.path`);
  checkNoBackSteps(sourcePath, `${path}.path`, errors);
  const { type } = source;
  if (type !== undefined && !hostPathTypes.includes(textOf(type)))
    errors.notSupported(`${path}.type`, type, hostPathTypes);
}

function checkDisk(id: string): VolumeSource['check'] {
  return (source, path, errors) => {
    requireFields(id)(source, path, errors);
    const partition = Number(source['partition'] ?? 0);
    if (partition < 0 || partition > 255)
      errors.invalid(`${path}.partition`, 'must be between 1 and 255, inclusive', partition);
  };
}

/** The `iqn` pattern takes quadratic time. RFC 3720 allows only 223 bytes. */
const iscsiNameLengthMax = 255;

const iscsiNames: Readonly<Record<string, RegExp>> = {
  iqn: /iqn\.\d{4}-\d{2}\.([a-zA-Z0-9\-.]+)(:[^,;*&$|\s]+)$/,
  eui: /^eui.[a-zA-Z0-9]{16}$/,
  naa: /^naa.[a-zA-Z0-9]{32}$/,
};

function checkIscsi(source: JsonMap, path: string, errors: FieldErrors): void {
  const { lun, initiatorName } = source;
  const checkName = (name: string, field: string): void => {
    const shape = iscsiNames[name.slice(0, 3)];
    if (shape === undefined)
      errors.invalid(field, 'must be valid format starting with iqn, eui, or naa', name);
    else if (name.length > iscsiNameLengthMax) errors.tooLong(field, iscsiNameLengthMax);
    else if (!shape.test(name)) errors.invalid(field, 'must be valid format', name);
  };
  requireFields('targetPortal', 'iqn')(source, path, errors);
  const name = textOf(source['iqn']);
  if (name !== '') checkName(name, `${path}.iqn`);
  if (Number(lun) < 0 || Number(lun) > 255)
    errors.invalid(`${path}.lun`, 'must be between 0 and 255, inclusive', lun);
  const isAuthenticated = source['chapAuthDiscovery'] === true || source['chapAuthSession'] === true;
  if (isAuthenticated && !isMap(source['secretRef'])) errors.required(`${path}.secretRef`);
  if (typeof initiatorName === 'string') checkName(initiatorName, `${path}.initiatorname`);
}

function checkFlocker(source: JsonMap, path: string, errors: FieldErrors): void {
  const name = textOf(source['datasetName']);
  const id = textOf(source['datasetUUID']);
  if (name === '' && id === '') errors.required(path, 'one of datasetName and datasetUUID is required');
  if (name !== '' && id !== '')
    errors.invalid(path, 'datasetName and datasetUUID can not be specified simultaneously', 'resource');
  if (name.includes('/')) errors.invalid(`${path}.datasetName`, "must not contain '/'", name);
}

function checkSecretRef(source: JsonMap, path: string, errors: FieldErrors): void {
  if (isMap(source['secretRef']) && textOf(source['secretRef']['name']) === '')
    errors.required(`${path}.secretRef.name`);
}

const tenantMaxLength = 64;

function checkQuobyte(source: JsonMap, path: string, errors: FieldErrors): void {
  const registry = textOf(source['registry']);
  const detail = 'must be a host:port pair or multiple pairs separated by commas';
  if (registry === '') {
    errors.required(`${path}.registry`, detail);
  } else if (textOf(source['tenant']).length > tenantMaxLength) {
    errors.required(`${path}.tenant`, 'must be a UUID and may not exceed a length of 64 characters');
  } else {
    for (const pair of registry.split(','))
      if (!/^(?:\[[^\]]*\]|[^:[\]]*):[^:]*$/.test(pair)) errors.invalid(`${path}.registry`, detail, registry);
  }
  requireFields('volume')(source, path, errors);
}

function checkFibreChannel(source: JsonMap, path: string, errors: FieldErrors): void {
  const { lun, targetWWNs, wwids } = source;
  const hasNames = listOf(targetWWNs).length > 0;
  const hasIds = listOf(wwids).length > 0;
  if (!hasNames && !hasIds)
    errors.required(`${path}.targetWWNs`, 'must specify either targetWWNs or wwids, but not both');
  if (hasNames && hasIds)
    errors.invalid(
      `${path}.targetWWNs`,
      'targetWWNs and wwids can not be specified simultaneously',
      targetWWNs,
    );
  if (!hasNames) return;
  if (lun === undefined) errors.required(`${path}.lun`, 'lun is required if targetWWNs is specified');
  else if (Number(lun) < 0 || Number(lun) > 255)
    errors.invalid(`${path}.lun`, 'must be between 0 and 255, inclusive', lun);
}

function checkFlex(source: JsonMap, path: string, errors: FieldErrors): void {
  requireFields('driver')(source, path, errors);
  for (const key of Object.keys(mapOf(source['options']))) {
    const domain = `.${key.split('/', 1)[0]!.toLowerCase()}`;
    if (domain.endsWith('.kubernetes.io') || domain.endsWith('.k8s.io'))
      errors.invalid(`${path}.options[${key}]`, 'kubernetes.io and k8s.io namespaces are reserved', key);
  }
}

function checkAzureDisk(source: JsonMap, path: string, errors: FieldErrors): void {
  requireFields('diskName', 'diskURI')(source, path, errors);
  const { cachingMode, kind } = source;
  const address = textOf(source['diskURI']);
  errors.optionalOneOf(`${path}.cachingMode`, cachingMode, ['None', 'ReadOnly', 'ReadWrite']);
  errors.optionalOneOf(`${path}.kind`, kind, ['Dedicated', 'Managed', 'Shared']);
  const isManaged = kind === 'Managed';
  if (address.startsWith(isManaged ? '/subscriptions/' : 'https://')) return;
  errors.notSupported(`${path}.diskURI`, address, [
    isManaged
      ? '/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}'
      : 'https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd',
  ]);
}

function checkStorageOs(source: JsonMap, path: string, errors: FieldErrors): void {
  requireFields('volumeName')(source, path, errors);
  for (const field of ['volumeName', 'volumeNamespace']) {
    const name = textOf(source[field]);
    if (name !== '') errors.problems(`${path}.${field}`, name, dnsLabelProblems(name));
  }
  checkSecretRef(source, path, errors);
}

const driverMaxLength = 63;

function checkCsi(source: JsonMap, path: string, errors: FieldErrors): void {
  checkDriverName(textOf(source['driver']), `${path}.driver`, errors);
  const secret = source['nodePublishSecretRef'];
  if (!isMap(secret)) return;
  const name = textOf(secret['name']);
  if (name === '') errors.required(`${path}.nodePublishSecretRef.name`);
  else errors.problems(`${path}.name`, name, dnsSubdomainProblems(name));
}

/** Validates a driver name such as `ebs.csi.aws.com`. Kinds other than pods use it too. */
export function checkDriverName(driver: string, field: string, errors: FieldErrors): void {
  if (driver === '') errors.required(field);
  if (driver.length > driverMaxLength) errors.tooLong(field, driverMaxLength);
  errors.problems(field, driver, dnsSubdomainProblems(driver.toLowerCase()));
}
