import { cleanerNamespace } from '../../../api/storage/cleaner-pod.ts';
import type { AdmissionConfiguration } from '../../../apiserver/admission/configuration.ts';
import { group, optional } from '../setting.ts';
import { path } from '../value-types.ts';

export const admission = group(
  'Admission',
  {
    'admission-control-config-file': optional(
      path('file'),
      'AdmissionConfiguration file for the plugins PodSecurity and ResourceQuota; the server stores its content, and passes it to servers that join',
    ),
  },
  async (
    { admissionControlConfigFile: file },
    { warn },
  ): Promise<{ readonly admission?: AdmissionConfiguration }> => {
    if (file === undefined) return {};
    const { readAdmissionFile } = await import('../../../host/files/admission-file.ts');
    const configuration = readAdmissionFile(file);
    const { podSecurity } = configuration;
    if (
      podSecurity !== undefined &&
      podSecurity.defaults.enforce.level !== 'privileged' &&
      !podSecurity.exemptions.namespaces.includes(cleanerNamespace)
    ) {
      warn(
        `${file} restricts ${cleanerNamespace}, whose pods need hostPath volumes to delete local-path volumes: exempt that namespace, or label it as privileged`,
      );
    }
    return { admission: configuration };
  },
);
