import { parseQuantity, quantityValue } from '../../../api/formats/quantity.ts';
import { usageError } from '../../../host/options.ts';
import { defaultImageCollection, type ImageCollection } from '../../../kubelet/node/image-collector.ts';
import { defaultShutdownGrace, type ShutdownGrace } from '../../../kubelet/kubelet-options.ts';
import { parseSysctlPattern } from '../../../kubelet/pod/sysctls.ts';
import { defaultLogBounds, type LogBounds } from '../../../kubelet/runtime/container-log.ts';
import { readKubeletConfiguration } from '../kubelet-configuration.ts';
import { group, list, optional, withDefault } from '../setting.ts';
import { duration, integer, path, text, type ValueType } from '../value-types.ts';
import { nodeResources } from './node-resources.ts';

function durationBetween(secondsMin: number, minutesMax: number): ValueType<number> {
  return {
    ...duration,
    expected: `a duration from ${secondsMin}s to ${minutesMax}m, such as 90s`,
    parse(value) {
      const millis = duration.parse(value) ?? -1;
      return millis >= secondsMin * 1000 && millis <= minutesMax * 60_000 ? millis : undefined;
    },
  };
}

/** systemd forces a shutdown that has not finished after 30 minutes. */
const gracePeriod = durationBetween(0, 25);
const interval = durationBetween(1, 60);
const percent = integer(0, 100, 'percent');

const fileSize: ValueType<number> = {
  placeholder: 'quantity',
  expected: 'a quantity of at least 1Ki, such as 50Mi',
  parse(value) {
    const quantity = parseQuantity(value);
    return quantity.ok && quantityValue(quantity.value) >= 1024 ? quantityValue(quantity.value) : undefined;
  },
};

const sysctlPattern: ValueType<string> = {
  placeholder: 'pattern',
  expected: 'a name or pattern within kernel.shm*, kernel.msg*, kernel.sem, fs.mqueue.* or net.*',
  parse: parseSysctlPattern,
};

/** The highest limit that the kernel accepts. */
const pidsMax = 2 ** 22;

const settings = {
  'pod-max-pids': optional(
    integer(-1, pidsMax),
    'limit on the processes and threads of each pod; -1 or 0 means no limit (default: half of the PIDs that all pods may use)',
  ),
  'allowed-unsafe-sysctls': list(
    sysctlPattern,
    'a sysctl that pods may set besides the safe ones, or a prefix followed by *',
  ),
  'shutdown-grace-period': withDefault(
    gracePeriod,
    `${defaultShutdownGrace.totalMillis / 1000}s`,
    'time that pods get to terminate at a shutdown, after those with CSI or NFS volumes; 0s leaves them to systemd',
  ),
  'shutdown-grace-period-critical-pods': optional(
    gracePeriod,
    'the last part of that time, which is reserved for critical pods (default: 10s, but at most a third)',
  ),
  'container-log-max-size': withDefault(
    fileSize,
    `${defaultLogBounds.fileBytesMax / 2 ** 20}Mi`,
    "size at which a container's log file is rotated",
  ),
  'container-log-max-files': withDefault(
    integer(2, 1000),
    String(defaultLogBounds.filesMax),
    'number of log files that are kept for a container',
  ),
  'image-gc-high-threshold': withDefault(
    percent,
    String(defaultImageCollection.highPercent),
    'disk usage above which unused images are removed; 100 turns this off',
  ),
  'image-gc-low-threshold': withDefault(
    percent,
    String(defaultImageCollection.lowPercent),
    'disk usage at which the removal of images stops',
  ),
  'minimum-image-ttl-duration': withDefault(
    duration,
    `${defaultImageCollection.ageMillisMin / 60_000}m`,
    'how long an image must be unused before it can be removed',
  ),
  'image-credential-provider-config': optional(
    path('path'),
    'a CredentialProviderConfig, or a directory of them, with the programs that supply registry credentials',
  ),
  'image-credential-provider-bin-dir': optional(path('dir'), 'the directory of those programs'),
  'provider-id': optional(
    text('id'),
    "the machine's ID at its cloud provider, for the Node's spec.providerID",
  ),
  'eviction-pressure-transition-period': optional(
    duration,
    'how long the node reports a pressure condition after it ends (default: 5m)',
  ),
  'node-status-update-frequency': optional(
    interval,
    "how often the node's status is checked for changes (default: 10s, or 2s with --failover fast)",
  ),
  'sync-frequency': optional(interval, 'how often a pod is synced in the absence of events (default: 1m)'),
  'file-check-frequency': optional(
    interval,
    'how often the manifests of static pods are read (default: 20s, or 2s with --failover fast)',
  ),
};

const sameNames = [
  ...Object.keys({ ...nodeResources.settings, ...settings }),
  'resolv-conf',
  'container-runtime-endpoint',
];

const forwards = {
  ...Object.fromEntries(sameNames.map((name) => [name, name])),
  'node-labels': 'node-label',
  'register-with-taints': 'node-taint',
  port: 'kubelet-port',
  config: 'kubelet-config',
};

export const kubelet = group(
  'Node',
  {
    ...settings,
    'kubelet-config': optional(
      path('file'),
      'a KubeletConfiguration with the settings above, which flags and the configuration file override',
      { includes: (file, own) => readKubeletConfiguration(file, sameNames, own) },
    ),
    'kubelet-arg': list(
      text('name=value'),
      'one of the kubelet flags above, resolv-conf or config, written as in k3s',
      { forwards },
    ),
  },
  async (values) => {
    const logBounds: LogBounds = {
      ...defaultLogBounds,
      fileBytesMax: values.containerLogMaxSize,
      filesMax: values.containerLogMaxFiles,
    };
    const imageCollection: ImageCollection = {
      highPercent: values.imageGcHighThreshold,
      lowPercent: values.imageGcLowThreshold,
      ageMillisMin: values.minimumImageTtlDuration,
    };
    if (imageCollection.lowPercent >= imageCollection.highPercent) {
      throw usageError(
        `--image-gc-low-threshold (${imageCollection.lowPercent}) must be less than --image-gc-high-threshold (${imageCollection.highPercent})`,
      );
    }
    const timing = Object.entries({
      evictionPressureMillis: values.evictionPressureTransitionPeriod,
      statusUpdateMillis: values.nodeStatusUpdateFrequency,
      syncMillis: values.syncFrequency,
      staticPodMillis: values.fileCheckFrequency,
    });
    return {
      logBounds,
      providerId: values.providerId,
      credentialProviders: await readProviders(
        values.imageCredentialProviderConfig,
        values.imageCredentialProviderBinDir,
      ),
      imageCollection,
      ...(values.podMaxPids !== undefined && { podPidsLimit: values.podMaxPids || -1 }),
      ...(values.allowedUnsafeSysctls.length > 0 && { allowedUnsafeSysctls: values.allowedUnsafeSysctls }),
      shutdownGrace: shutdownGraceOf(values.shutdownGracePeriod, values.shutdownGracePeriodCriticalPods),
      kubeletTiming: Object.fromEntries(timing.filter(([, millis]) => millis !== undefined)),
    };
  },
);

async function readProviders(config: string | undefined, directory: string | undefined) {
  if (config === undefined && directory === undefined) return undefined;
  if (config === undefined || directory === undefined)
    throw usageError(
      '--image-credential-provider-config and --image-credential-provider-bin-dir must be set together',
    );
  const { readCredentialProviders } = await import('../../../host/files/credential-providers-file.ts');
  return readCredentialProviders(config, directory);
}

function shutdownGraceOf(
  totalMillis: number,
  criticalMillis = Math.min(defaultShutdownGrace.criticalMillis, Math.floor(totalMillis / 3)),
): ShutdownGrace {
  if (criticalMillis <= totalMillis) return { totalMillis, criticalMillis };
  throw usageError(
    `--shutdown-grace-period-critical-pods must not exceed --shutdown-grace-period (${totalMillis / 1000}s), of which it is a part`,
  );
}
