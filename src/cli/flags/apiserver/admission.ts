import { dirname, resolve } from 'node:path';

import { parseYaml } from '../../../api/yaml/document.ts';
import { isMap, listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { defaultPolicyOf } from '../../../api/pod-security/policy.ts';
import type { AdmissionOptions } from '../../../apiserver/admission/admission.ts';
import { admissionPlugins } from '../../../apiserver/admission/plugins.ts';
import { listValue } from '../flag-set.ts';
import { usageError, integerOption } from '../../../host/options.ts';
import type { ApiServerFlags } from './flag-table.ts';
import type { PodSecurityOptions } from '../../../apiserver/admission/pod-security-options.ts';
import { readTextFile } from '../../../host/files/input-file.ts';

const fileFlag = 'admission-control-config-file';
const secondsMax = 2 ** 31 - 1;

/** Reads which admission plugins are enabled, and their configuration. @throws UserError */
export function readAdmission(flags: ApiServerFlags): AdmissionOptions {
  return {
    ...readPlugins(flags),
    toleratedSeconds: {
      notReady: toleratedSeconds(flags, 'default-not-ready-toleration-seconds'),
      unreachable: toleratedSeconds(flags, 'default-unreachable-toleration-seconds'),
    },
    podSecurity: readPodSecurity(flags[fileFlag]?.toString()),
  };
}

function readPlugins(flags: ApiServerFlags): AdmissionOptions {
  const all = readPluginNames(flags, 'admission-control');
  if (all.length > 0) {
    const others = admissionPlugins.map(({ name }) => name).filter((name) => !all.includes(name));
    return { enable: all, disable: others };
  }
  return {
    enable: readPluginNames(flags, 'enable-admission-plugins'),
    disable: listValue(flags['disable-admission-plugins']),
  };
}

function readPluginNames(
  flags: ApiServerFlags,
  flag: 'admission-control' | 'enable-admission-plugins',
): readonly string[] {
  const names = listValue(flags[flag]);
  const unknown = names.find((name) => !admissionPlugins.some((plugin) => plugin.name === name));
  if (unknown !== undefined) throw usageError(`invalid --${flag}: unknown admission plugin "${unknown}"`);
  return names;
}

function toleratedSeconds(
  flags: ApiServerFlags,
  flag: 'default-not-ready-toleration-seconds' | 'default-unreachable-toleration-seconds',
): number {
  return integerOption(`--${flag}`, String(flags[flag]), 0, secondsMax);
}

/**
 * Reads the PodSecurity settings from an AdmissionConfiguration file. No other plugin is configurable, so an
 * entry for one is rejected instead of being ignored.
 */
function readPodSecurity(path: string | undefined): PodSecurityOptions | undefined {
  if (path === undefined) return undefined;
  const file = readYaml(path);
  if (file['kind'] !== 'AdmissionConfiguration')
    throw usageError(
      `invalid --${fileFlag}: ${path} is not an AdmissionConfiguration of apiserver.config.k8s.io/v1`,
    );
  let options: PodSecurityOptions | undefined;
  for (const plugin of listOf(file['plugins']).map(mapOf)) {
    const name = textOf(plugin['name']);
    if (name !== 'PodSecurity')
      throw usageError(`invalid --${fileFlag}: plugin ${name} is not configurable; only PodSecurity is`);
    const configPath = textOf(plugin['path']);
    // A relative path is resolved against the directory of the AdmissionConfiguration file.
    options = parsePodSecurity(
      configPath === '' ? mapOf(plugin['configuration']) : readYaml(resolve(dirname(path), configPath)),
    );
  }
  return options;
}

function parsePodSecurity(configuration: JsonMap): PodSecurityOptions {
  if (configuration['kind'] !== 'PodSecurityConfiguration')
    throw usageError(`invalid --${fileFlag}: the PodSecurity plugin requires a PodSecurityConfiguration`);
  const defaults = defaultPolicyOf(mapOf(configuration['defaults']));
  if (!defaults.ok) throw usageError(`invalid --${fileFlag}: PodSecurity defaults: ${defaults.error}`);
  const exemptions = mapOf(configuration['exemptions']);
  const names = (of: string): readonly string[] => listOf(exemptions[of]).map(textOf);
  return {
    defaults: defaults.value,
    exemptions: {
      usernames: names('usernames'),
      runtimeClasses: names('runtimeClasses'),
      namespaces: names('namespaces'),
    },
  };
}

function readYaml(path: string): JsonMap {
  const text = readTextFile(fileFlag, path);
  try {
    const value = parseYaml(text);
    if (isMap(value)) return value;
  } catch (error) {
    throw usageError(`invalid --${fileFlag}: ${path} is not valid YAML: ${(error as Error).message}`);
  }
  throw usageError(`invalid --${fileFlag}: ${path} does not contain a YAML mapping`);
}
