import type { FieldErrors } from '../validation/field-errors.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { eachAt } from './each.ts';
import { checkRelativePath, hasBackStep } from './paths.ts';

/** Validates the volume mounts and block devices of containers. */

/** Validates `volumeMounts` and `volumeDevices` of the container at `path`. */
export function checkMounts(
  container: JsonMap,
  path: string,
  volumes: ReadonlyMap<string, JsonMap>,
  errors: FieldErrors,
): void {
  const mounts = listOf(container['volumeMounts']);
  const devices = listOf(container['volumeDevices']);
  if (mounts.length === 0 && devices.length === 0) return;
  const deviceNames = valuesOf(devices, 'name');
  const devicePaths = valuesOf(devices, 'devicePath');
  const targetPaths = new Set<string>();
  eachAt(mounts, `${path}.volumeMounts`, (mount, field) => {
    const name = textOf(mount['name']);
    const targetPath = textOf(mount['mountPath']);
    if (name === '') errors.required(`${field}.name`);
    if (!volumes.has(name)) errors.notFound(`${field}.name`, name);
    if (targetPath === '') errors.required(`${field}.mountPath`);
    if (targetPaths.has(targetPath)) errors.invalid(`${field}.mountPath`, 'must be unique', targetPath);
    targetPaths.add(targetPath);
    if (deviceNames.has(name))
      errors.invalid(`${field}.name`, 'must not already exist in volumeDevices', name);
    if (devicePaths.has(targetPath))
      errors.invalid(`${field}.mountPath`, 'must not already exist as a path in volumeDevices', targetPath);
    checkMount(mount, field, `${path}.volumeMounts`, isPrivileged(container), errors);
  });
  if (devices.length > 0)
    checkDevices(devices, `${path}.volumeDevices`, valuesOf(mounts, 'name'), targetPaths, volumes, errors);
}

function valuesOf(list: readonly unknown[], name: string): ReadonlySet<string> {
  return list.length === 0 ? nothing : new Set(list.map((item) => textOf(mapOf(item)[name])));
}

const nothing: ReadonlySet<string> = new Set();

function isPrivileged(container: JsonMap): boolean {
  return mapOf(container['securityContext'])['privileged'] === true;
}

/** kube-apiserver reports most of these errors at the path of the list, not of the item. */
function checkMount(
  mount: JsonMap,
  field: string,
  list: string,
  privileged: boolean,
  errors: FieldErrors,
): void {
  const { subPath, subPathExpr, mountPropagation, recursiveReadOnly } = mount;
  if (subPath !== undefined) checkRelativePath(textOf(subPath), `${list}.subPath`, errors);
  if (subPathExpr !== undefined) {
    if (subPath !== undefined)
      errors.invalid(`${field}.subPathExpr`, 'subPathExpr and subPath are mutually exclusive', subPathExpr);
    checkRelativePath(textOf(subPathExpr), `${list}.subPathExpr`, errors);
  }
  if (mountPropagation !== undefined) {
    const at = `${list}.mountPropagation`;
    errors.optionalOneOf(at, mountPropagation, ['Bidirectional', 'HostToContainer', 'None']);
    if (mountPropagation === 'Bidirectional' && !privileged)
      errors.forbidden(at, 'Bidirectional mount propagation is available only to privileged containers');
  }
  if (recursiveReadOnly === undefined || recursiveReadOnly === 'Disabled') return;
  const at = `${list}.recursiveReadOnly`;
  if (recursiveReadOnly !== 'Enabled' && recursiveReadOnly !== 'IfPossible')
    return errors.notSupported(at, recursiveReadOnly, ['Disabled', 'Enabled', 'IfPossible']);
  if (mount['readOnly'] !== true) errors.forbidden(at, 'may only be specified when readOnly is true');
  if (mountPropagation !== undefined && mountPropagation !== 'None')
    errors.forbidden(at, 'may only be specified when mountPropagation is None or not specified');
}

function checkDevices(
  devices: readonly unknown[],
  path: string,
  mountNames: ReadonlySet<string>,
  mountPaths: ReadonlySet<string>,
  volumes: ReadonlyMap<string, JsonMap>,
  errors: FieldErrors,
): void {
  const names = new Set<string>();
  const targetPaths = new Set<string>();
  eachAt(devices, path, (device, field) => {
    const name = textOf(device['name']);
    const targetPath = textOf(device['devicePath']);
    const volume = volumes.get(name);
    if (name === '') errors.required(`${field}.name`);
    if (names.has(name)) errors.invalid(`${field}.name`, 'must be unique', name);
    if (volume === undefined) {
      errors.notFound(`${field}.name`, name);
    } else if (volume['persistentVolumeClaim'] === undefined && volume['ephemeral'] === undefined) {
      const detail = 'can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode';
      errors.invalid(`${field}.name`, detail, name);
    }
    if (targetPath === '') errors.required(`${field}.devicePath`);
    if (targetPaths.has(targetPath)) errors.invalid(`${field}.devicePath`, 'must be unique', targetPath);
    if (hasBackStep(targetPath))
      errors.invalid(`${field}.devicePath`, "can not contain backsteps ('..')", targetPath);
    else targetPaths.add(targetPath);
    if (mountNames.has(name)) errors.invalid(`${field}.name`, 'must not already exist in volumeMounts', name);
    if (mountPaths.has(targetPath))
      errors.invalid(`${field}.devicePath`, 'must not already exist as a path in volumeMounts', targetPath);
    if (name !== '') names.add(name);
  });
}
