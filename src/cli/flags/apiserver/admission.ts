import type { AdmissionOptions } from '../../../apiserver/admission/admission.ts';
import { admissionPlugins } from '../../../apiserver/admission/plugins.ts';
import { listValue } from '../flag-set.ts';
import { usageError, integerOption } from '../../../host/options.ts';
import type { ApiServerFlags } from './flag-table.ts';
import { readAdmissionFile } from '../../../host/files/admission-file.ts';

const secondsMax = 2 ** 31 - 1;

/** Reads which admission plugins are enabled, and their configuration. @throws UserError */
export function readAdmission(flags: ApiServerFlags, warn: (warning: string) => void): AdmissionOptions {
  const file = flags['admission-control-config-file']?.toString();
  return {
    ...readPlugins(flags),
    toleratedSeconds: {
      notReady: toleratedSeconds(flags, 'default-not-ready-toleration-seconds'),
      unreachable: toleratedSeconds(flags, 'default-unreachable-toleration-seconds'),
    },
    ...(file !== undefined && readAdmissionFile(file, warn)),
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
