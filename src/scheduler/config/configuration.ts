import { decodeBase64, unwrapBase64 } from '../../base/base64.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import { parseDurationMillis } from '../../base/duration.ts';
import { isMap, listOf, type JsonMap } from '../../api/formats/json.ts';
import { parseUrl } from '../../api/formats/url.ts';
import type { LeaderElectionTiming } from '../../client/leader-elector.ts';
import { fields, integer, list, oneOf, text, bool, type Decoded, type Decoder } from './decoders.ts';
import { ConfigurationError, type Plugin, type Profile, type Sampling, tieBreaks } from '../framework.ts';
import { gpuShare } from '../plugins/gpu-share.ts';
import { plugins } from '../plugins/registry.ts';
import { policies } from '../policies/registry.ts';
import { coscheduling, extensionPoints, resolvePlugins, type PluginSet } from './plugin-sets.ts';
import type { BackoffTiming } from '../queue.ts';

/** A parsed and validated KubeSchedulerConfiguration. */
export interface SchedulerConfiguration {
  /** Profiles by schedulerName. */
  readonly profiles: ReadonlyMap<string, Profile>;
  readonly backoff: BackoffTiming;
  readonly extenders: readonly ExtenderConfiguration[];
  readonly leaderElection: LeaderElection;
  /** Path of the kubeconfig for the API server, or '' if the file sets none. */
  readonly kubeconfig: string;
  /** Warnings about settings that are accepted but have no effect. */
  readonly warnings: readonly string[];
}

export interface LeaderElection {
  /**
   * Whether leader election is enabled. Without it, the scheduler starts immediately and must be the only
   * instance.
   */
  readonly isEnabled: boolean;
  readonly timing: LeaderElectionTiming;
  /** Namespace and name of the Lease. */
  readonly namespace: string;
  readonly name: string;
}

const anyValue: Decoder<unknown> = (value) => value;
const map: Decoder<JsonMap> = (value, field) => {
  if (!isMap(value)) throw new ConfigurationError(field, 'must be a map');
  return value;
};

/** Decodes a non-negative Go duration, such as `1m30s`, to milliseconds. */
const duration: Decoder<number> = (value, field) => {
  const millis = typeof value === 'string' ? parseDurationMillis(value) : undefined;
  if (millis === undefined || millis < 0) {
    throw new ConfigurationError(field, 'must be a duration like 15s or 1m30s');
  }
  return millis;
};

/** Decodes base64-encoded PEM to text. */
const pem: Decoder<string> = (value, field) => {
  const bytes = decodeBase64(unwrapBase64(text(value, field)));
  if (bytes === undefined) throw new ConfigurationError(field, 'must be base64-encoded PEM');
  return decodeUtf8(bytes);
};

const percent = integer(0, 100);
const positive = integer(1, Number.MAX_SAFE_INTEGER);

/** Fields for sampling and tie-breaking. All but `percentageOfNodesToScore` are drydock extensions. */
const selectionFields = {
  percentageOfNodesToScore: percent,
  sampling: ((value, field) =>
    typeof value === 'number'
      ? integer(1, 100)(value, field)
      : oneOf('all', 'adaptive')(value, field)) as Decoder<Sampling>,
  tieBreak: oneOf(...tieBreaks),
  seed: integer(0, 2 ** 32 - 1),
};

const pluginSet: Decoder<PluginSet> = fields({
  enabled: list(fields({ name: text, weight: integer(0, 2 ** 31 - 1) })),
  disabled: list(fields({ name: text, weight: integer(0, 2 ** 31 - 1) })),
});

const profileFields = fields({
  schedulerName: text,
  plugins: fields(Object.fromEntries(extensionPoints.map((point) => [point, pluginSet]))),
  pluginConfig: list(fields({ name: text, args: map })),
  /** A drydock extension: selects a policy from policies/registry.ts instead of listing plugins. */
  policy: text,
  ...selectionFields,
});

const extenderFields = fields({
  urlPrefix: text,
  filterVerb: text,
  prioritizeVerb: text,
  preemptVerb: text,
  bindVerb: text,
  weight: integer(0, 2 ** 31 - 1),
  enableHTTPS: bool,
  tlsConfig: fields({
    insecure: bool,
    serverName: text,
    certFile: text,
    keyFile: text,
    caFile: text,
    certData: pem,
    keyData: pem,
    caData: pem,
  }),
  httpTimeout: duration,
  nodeCacheCapable: bool,
  managedResources: list(fields({ name: text, ignoredByScheduler: bool })),
  ignorable: bool,
});

export type ExtenderConfiguration = Decoded<typeof extenderFields>;

/**
 * Fields that have no effect, with the reason. They are accepted so that any kube-scheduler configuration
 * loads.
 */
const ignoredFields: Readonly<Record<string, string>> = {
  parallelism: 'nodes are evaluated sequentially, which is faster in drydock',
  enableContentionProfiling: 'there are no locks',
  delayCacheUntilActive: 'only the leader ever fills its caches',
};

const configurationFields = fields({
  apiVersion: oneOf('kubescheduler.config.k8s.io/v1'),
  kind: oneOf('KubeSchedulerConfiguration'),
  metadata: anyValue,
  parallelism: positive,
  leaderElection: fields({
    leaderElect: bool,
    leaseDuration: duration,
    renewDeadline: duration,
    retryPeriod: duration,
    resourceLock: oneOf('leases'),
    resourceName: text,
    resourceNamespace: text,
  }),
  clientConnection: fields({
    kubeconfig: text,
    acceptContentTypes: text,
    contentType: text,
    qps: anyValue,
    burst: anyValue,
  }),
  enableProfiling: bool,
  enableContentionProfiling: bool,
  delayCacheUntilActive: bool,
  podInitialBackoffSeconds: positive,
  podMaxBackoffSeconds: positive,
  profiles: list(profileFields),
  extenders: list(extenderFields),
  ...selectionFields,
});

/** Parses a KubeSchedulerConfiguration. @throws ConfigurationError naming the first invalid field */
export function parseSchedulerConfiguration(value: unknown): SchedulerConfiguration {
  const decoded = configurationFields(value, '');
  if (decoded.apiVersion === undefined) throw new ConfigurationError('apiVersion', 'is missing');
  if (decoded.kind === undefined) throw new ConfigurationError('kind', 'is missing');
  const warnings = new Set<string>();
  for (const [field, reason] of Object.entries(ignoredFields)) {
    if (Object.hasOwn(decoded, field)) warnings.add(`${field} has no effect: ${reason}`);
  }
  const { podInitialBackoffSeconds = 1, podMaxBackoffSeconds = 10, extenders = [] } = decoded;
  if (podMaxBackoffSeconds < podInitialBackoffSeconds) {
    throw new ConfigurationError('podMaxBackoffSeconds', 'must not be less than podInitialBackoffSeconds');
  }
  const { profiles = [{}] } = decoded;
  if (profiles.length === 0) throw new ConfigurationError('profiles', 'at least one is required');
  const byName = new Map<string, Profile>();
  for (const [i, profile] of profiles.entries()) {
    const field = `profiles[${i}]`;
    // The name is optional if there is only one profile.
    const name = profile.schedulerName ?? (profiles.length === 1 ? 'default-scheduler' : '');
    if (name === '') throw new ConfigurationError(`${field}.schedulerName`, 'is missing');
    if (byName.has(name)) throw new ConfigurationError(`${field}.schedulerName`, `duplicate profile ${name}`);
    byName.set(
      name,
      buildProfile(name, withExtenderResourcesIgnored(profile, extenders), decoded, field, warnings),
    );
  }
  checkSameQueueSort([...byName.values()]);
  checkExtenders(extenders);
  return {
    profiles: byName,
    backoff: { initialMillis: podInitialBackoffSeconds * 1000, maxMillis: podMaxBackoffSeconds * 1000 },
    extenders,
    leaderElection: leaderElectionOf(decoded.leaderElection ?? {}),
    kubeconfig: decoded.clientConnection?.kubeconfig ?? '',
    warnings: [...warnings],
  };
}

/** Makes NodeResourcesFit ignore the resources that extenders manage (scheduler.go: buildExtenders). */
function withExtenderResourcesIgnored(
  profile: Decoded<typeof profileFields>,
  extenders: readonly ExtenderConfiguration[],
): Decoded<typeof profileFields> {
  const ignored = extenders
    .flatMap(({ managedResources = [] }) => managedResources)
    .flatMap(({ name = '', ignoredByScheduler = false }) => (ignoredByScheduler ? [name] : []));
  if (ignored.length === 0 || profile.policy !== undefined) return profile;
  const { pluginConfig = [] } = profile;
  const isFit = ({ name }: { readonly name?: string }): boolean => name === 'NodeResourcesFit';
  const configs = pluginConfig.some(isFit) ? pluginConfig : [...pluginConfig, { name: 'NodeResourcesFit' }];
  return {
    ...profile,
    pluginConfig: configs.map(({ name = '', args = {} }) => ({
      name,
      args: isFit({ name })
        ? { ...args, ignoredResources: [...listOf(args['ignoredResources']), ...ignored] }
        : args,
    })),
  };
}

function buildProfile(
  name: string,
  profile: Decoded<typeof profileFields>,
  common: Decoded<typeof configurationFields>,
  field: string,
  warnings: Set<string>,
): Profile {
  const selection = {
    // The defaults match kube-scheduler.
    tieBreak: profile.tieBreak ?? common.tieBreak ?? 'kube',
    seed: profile.seed ?? common.seed ?? 0,
    sampling: samplingOf(profile, field) ?? samplingOf(common, '') ?? 'adaptive',
  } as const;
  if (profile.policy !== undefined) return { ...lookUpPolicy(profile, field), name, ...selection };
  const configured = new Map<string, Plugin>();
  for (const [i, { name: plugin = '', args = {} }] of (profile.pluginConfig ?? []).entries()) {
    const path = `${field}.pluginConfig[${i}]`;
    if (configured.has(plugin))
      throw new ConfigurationError(`${path}.name`, `duplicate configuration for plugin ${plugin}`);
    const created = configurePlugin(plugin, args, path, warnings);
    if (created !== undefined) configured.set(plugin, created);
  }
  const entries = resolvePlugins(profile.plugins ?? {}, configured, `${field}.plugins`, warnings);
  return { name, plugins: [...entries, { plugin: gpuShare, weight: 0 }], ...selection };
}

function lookUpPolicy(
  { policy: name, plugins: sets, pluginConfig }: Decoded<typeof profileFields>,
  field: string,
): Profile {
  if (sets !== undefined || pluginConfig !== undefined) {
    throw new ConfigurationError(`${field}.policy`, 'cannot be combined with plugins or pluginConfig');
  }
  const policy = policies.find((each) => each.name === name);
  if (policy !== undefined) return policy;
  const names = policies.map((each) => each.name).join(', ');
  throw new ConfigurationError(
    `${field}.policy`,
    `unknown policy ${name}: expected one of ${names}; for a queue policy or a file, use --policy, as in --policy easy+FILE`,
  );
}

function samplingOf(
  {
    sampling,
    percentageOfNodesToScore,
  }: { readonly sampling?: Sampling; readonly percentageOfNodesToScore?: number },
  field: string,
): Sampling | undefined {
  if (sampling !== undefined && percentageOfNodesToScore !== undefined) {
    const path = field === '' ? 'sampling' : `${field}.sampling`;
    throw new ConfigurationError(path, 'cannot be combined with percentageOfNodesToScore');
  }
  if (percentageOfNodesToScore === undefined) return sampling;
  if (percentageOfNodesToScore === 100) return 'all';
  return percentageOfNodesToScore === 0 ? 'adaptive' : percentageOfNodesToScore;
}

/** Creates a plugin with the given arguments. Returns undefined, with a warning, if it is not implemented. */
function configurePlugin(
  name: string,
  { apiVersion, kind, ...args }: JsonMap,
  field: string,
  warnings: Set<string>,
): Plugin | undefined {
  if (!Object.hasOwn(plugins, name)) {
    warnings.add(
      name === coscheduling
        ? `the arguments of ${name} have no effect`
        : `${name} has no effect: the plugin is not implemented`,
    );
    return undefined;
  }
  if (apiVersion !== undefined && apiVersion !== 'kubescheduler.config.k8s.io/v1') {
    throw new ConfigurationError(`${field}.args.apiVersion`, 'must be kubescheduler.config.k8s.io/v1');
  }
  if (kind !== undefined && kind !== `${name}Args`) {
    throw new ConfigurationError(`${field}.args.kind`, `must be ${name}Args`);
  }
  try {
    return plugins[name as keyof typeof plugins].configure(args);
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    throw new ConfigurationError([`${field}.args`, error.field].filter(Boolean).join('.'), error.message);
  }
}

/** Checks that all profiles use the same QueueSort plugin, because they share one queue. */
function checkSameQueueSort(profiles: readonly Profile[]): void {
  const sorters = profiles.map(({ plugins: all }) => all.find(({ plugin }) => plugin.less)?.plugin.name);
  const other = sorters.findIndex((name) => name !== sorters[0]);
  if (other < 0) return;
  throw new ConfigurationError(
    `profiles[${other}].plugins.queueSort`,
    `must be the same in all profiles: ${sorters[0]}`,
  );
}

function checkExtenders(extenders: readonly ExtenderConfiguration[]): void {
  let binder = -1;
  for (const [i, { urlPrefix = '', prioritizeVerb = '', weight = 0, bindVerb = '' }] of extenders.entries()) {
    const field = `extenders[${i}]`;
    if (!/^https?:\/\/[^/]/.test(urlPrefix) || !parseUrl(urlPrefix).ok) {
      throw new ConfigurationError(`${field}.urlPrefix`, 'must be a URL like http://HOST:PORT/PATH');
    }
    if (prioritizeVerb !== '' && weight === 0) {
      throw new ConfigurationError(`${field}.weight`, 'must be positive where prioritizeVerb is set');
    }
    if (bindVerb === '') continue;
    if (binder >= 0) {
      throw new ConfigurationError(
        `${field}.bindVerb`,
        `only one extender can bind, and extenders[${binder}] already does`,
      );
    }
    binder = i;
  }
}

function leaderElectionOf({
  leaderElect = true,
  leaseDuration = 15_000,
  renewDeadline = 10_000,
  retryPeriod = 2000,
  resourceNamespace = 'kube-system',
  resourceName = 'kube-scheduler',
}: NonNullable<Decoded<typeof configurationFields>['leaderElection']>): LeaderElection {
  if (leaderElect && leaseDuration <= renewDeadline) {
    throw new ConfigurationError('leaderElection.leaseDuration', 'must be longer than renewDeadline');
  }
  // Jitter can delay a retry by up to 20%.
  if (leaderElect && renewDeadline <= retryPeriod * 1.2) {
    throw new ConfigurationError('leaderElection.renewDeadline', 'must be longer than 1.2 times retryPeriod');
  }
  return {
    isEnabled: leaderElect,
    timing: {
      leaseDurationMillis: leaseDuration,
      renewDeadlineMillis: renewDeadline,
      retryPeriodMillis: retryPeriod,
    },
    namespace: resourceNamespace,
    name: resourceName,
  };
}
