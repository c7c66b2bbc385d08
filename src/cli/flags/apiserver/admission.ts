import type { AdmissionOptions } from '../../../apiserver/admission/admission.ts';
import { admissionPlugins } from '../../../apiserver/admission/plugins.ts';
import { suggestion } from '../../../base/nearest.ts';
import { listValue } from '../flag-set.ts';
import { timeOption, usageError } from '../../../host/options.ts';
import type { ApiServerFlags, FlagName } from './flag-table.ts';
import { readAdmissionFile } from '../../../host/files/admission-file.ts';

const secondsMax = 2 ** 31 - 1;

/** The plugins of kube-apiserver that drydock lacks. They can be disabled, but not enabled. */
const absentPlugins = [
  'AlwaysAdmit',
  'AlwaysDeny',
  'AlwaysPullImages',
  'ClusterTrustBundleAttest',
  'DenyServiceExternalIPs',
  'EventRateLimit',
  'ExtendedResourceToleration',
  'ImagePolicyWebhook',
  'JobValidation',
  'LimitPodHardAntiAffinityTopology',
  'NamespaceAutoProvision',
  'NamespaceExists',
  'NodeDeclaredFeatureValidator',
  'OwnerReferencesPermissionEnforcement',
  'PodGroupProtection',
  'PodGroupWorkloadExists',
  'PodNodeSelector',
  'PodTolerationRestriction',
];

/** Reads which admission plugins are enabled, and their configuration. @throws UserError */
export function readAdmission(flags: ApiServerFlags): AdmissionOptions {
  const file = flags['admission-control-config-file']?.toString();
  return {
    ...readPlugins(flags),
    toleratedSeconds: {
      notReady: toleratedSeconds(flags, 'default-not-ready-toleration-seconds'),
      unreachable: toleratedSeconds(flags, 'default-unreachable-toleration-seconds'),
    },
    ...(file !== undefined && readAdmissionFile(file)),
  };
}

function readPlugins(flags: ApiServerFlags): AdmissionOptions {
  const known = admissionPlugins.map(({ name }) => name);
  const all = readPluginNames(flags, 'admission-control', known);
  const enable = readPluginNames(flags, 'enable-admission-plugins', known);
  const disable = readPluginNames(flags, 'disable-admission-plugins', [...known, ...absentPlugins]);
  const both = enable.find((name) => disable.includes(name));
  if (both !== undefined) {
    throw usageError(
      `${both} is in --enable-admission-plugins and in --disable-admission-plugins: remove it from one of them`,
    );
  }
  if (all.length === 0) return { enable, disable };
  if (enable.length + disable.length > 0) {
    throw usageError(
      '--admission-control cannot be combined with --enable-admission-plugins or --disable-admission-plugins',
    );
  }
  return { enable: all, disable: known.filter((name) => !all.includes(name)) };
}

function readPluginNames(flags: ApiServerFlags, flag: FlagName, known: readonly string[]): readonly string[] {
  const names = listValue(flags[flag]);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return names;
  throw usageError(`invalid --${flag}: unknown admission plugin "${unknown}"${suggestion(unknown, known)}`);
}

function toleratedSeconds(
  flags: ApiServerFlags,
  flag: 'default-not-ready-toleration-seconds' | 'default-unreachable-toleration-seconds',
): number {
  return timeOption(`--${flag}`, String(flags[flag]), 'seconds', 0, secondsMax);
}
