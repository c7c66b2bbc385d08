/**
 * Marks the fields whose contents only a program, a driver or a chart defines, so that they can have a credential. The
 * generated schemas have no such mark, because Kubernetes has none.
 */

/**
 * - `command`: a program with its arguments, or a shell script.
 * - `arguments`: the same without the program.
 * - `settings`: names with values that a program reads, as a list of `name` and `value` or as a map.
 * - `values`: values that a driver, a controller or a chart reads.
 * - `annotations`: the same in a map whose keys are the user's own.
 */
export type FreeText = 'command' | 'arguments' | 'settings' | 'values' | 'annotations';

/** Other types have fields with these names too. Each entry names the best-known one. */
export const freeTextFields: Readonly<Record<string, Readonly<Record<string, FreeText>>>> = {
  'v1.Container': { command: 'command', args: 'arguments', env: 'settings' },
  'v1.Probe': { httpGet: 'values' },
  'v1.HTTPGetAction': { httpHeaders: 'settings' },
  'v1.ConfigMap': { data: 'settings' },
  'v1.CSIVolumeSource': { volumeAttributes: 'values' },
  'v1.FlexVolumeSource': { options: 'values' },
  'storage.k8s.io/v1.StorageClass': { parameters: 'values', mountOptions: 'values' },
  'meta/v1.ObjectMeta': { annotations: 'annotations' },
};
