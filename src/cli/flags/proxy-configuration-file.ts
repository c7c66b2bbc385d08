import { YamlError } from '../../api/yaml/node.ts';
import { parseYaml } from '../../api/yaml/document.ts';
import { isMap, type JsonMap } from '../../api/formats/json.ts';
import type { ExplicitFlags } from './flag-set.ts';
import type { FlagName } from './proxy-flag-table.ts';
import { usageError } from '../../host/options.ts';
import { readTextFile } from '../../host/files/input-file.ts';

const apiVersion = 'kubeproxy.config.k8s.io/v1alpha1';
const kind = 'KubeProxyConfiguration';

/** Maps the fields of a KubeProxyConfiguration to their equivalent flags. */
const flagOfField: Readonly<Record<string, FlagName>> = {
  'clientConnection.kubeconfig': 'kubeconfig',
  hostnameOverride: 'hostname-override',
  mode: 'proxy-mode',
  clusterCIDR: 'cluster-cidr',
  bindAddress: 'bind-address',
  healthzBindAddress: 'healthz-bind-address',
  metricsBindAddress: 'metrics-bind-address',
  detectLocalMode: 'detect-local-mode',
};

/**
 * Reads a KubeProxyConfiguration. Returns its settings as flags, and the fields that have no effect.
 *
 * @throws UserError with exit code 2
 */
export function readProxyConfiguration(path: string): {
  readonly flags: ExplicitFlags<FlagName>;
  readonly ignored: readonly string[];
} {
  let value: unknown;
  try {
    value = parseYaml(readTextFile('config', path));
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    throw usageError(`invalid --config: ${path} is not valid YAML: ${error.message}`);
  }
  if (!isMap(value) || value['kind'] !== kind || value['apiVersion'] !== apiVersion)
    throw usageError(`invalid --config: ${path} is not a ${kind} of ${apiVersion}`);
  const { kind: _kind, apiVersion: _version, ...fields } = value;
  const flags: ExplicitFlags<FlagName> = new Map();
  const ignored: string[] = [];
  for (const [field, fieldValue] of flattenFields(fields)) {
    const flag = flagOfField[field];
    if (flag === undefined) ignored.push(field);
    else if (typeof fieldValue === 'string') flags.set(flag, fieldValue);
    else throw usageError(`${path}: ${field} must be a string`);
  }
  return { flags, ignored };
}

/** Flattens the fields to dotted paths. Zero values are omitted, because kubeadm writes out every field. */
function flattenFields(fields: JsonMap, prefix = ''): readonly (readonly [string, unknown])[] {
  return Object.entries(fields).flatMap(([name, value]) => {
    if (isMap(value)) return flattenFields(value, `${prefix}${name}.`);
    const isDefault = [undefined, null, '', 0, false, '0s'].some((each) => each === value);
    return isDefault ? [] : [[`${prefix}${name}`, value] as const];
  });
}
