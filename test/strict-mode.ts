import type { Requirement } from './requirements.ts';

/**
 * Returns the only requirements that may be unmet in strict mode, each with the reason that .ci/run cannot
 * provide it. Never add something that .ci/run installs.
 */
export function strictModeExemptions(
  isRoot: boolean,
  isThorough: boolean,
): Partial<Record<Requirement, string>> {
  const privileges = 'CI does not choose its user';
  const kernel = 'CI does not choose its kernel or distribution';
  const packages = 'only root can install system packages';
  const data = 'the data is neither in the repository nor in a package registry';
  return {
    // Thorough mode needs all of the public data.
    ...(!isThorough && {
      'reference-data': data,
      'easy-kth-data': data,
      'fgd-data': data,
      'muri-data': data,
      'pollux-data': data,
      'rlscheduler-data': data,
      'service-affinity-data': data,
    }),
    'request-recordings': 'the data has no public source',
    'release-history': 'the checkout may be a shallow clone or an exported tree',
    root: privileges,
    'non-root': privileges,
    namespaces: kernel,
    'user-namespaces': kernel,
    'id-mapped-mounts': kernel,
    'test-hosts': kernel,
    systemd: kernel,
    'systemd-hosts': kernel,
    ...(!isRoot && {
      'network-tools': packages,
      oci: packages,
      busybox: packages,
      dnsmasq: packages,
      setcap: packages,
      compressors: packages,
      h2load: packages,
      chromium: packages,
    }),
  };
}
