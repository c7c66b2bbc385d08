import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import { isMap, listOf, type JsonMap } from '../../api/formats/json.ts';
import { parseUrl } from '../../api/formats/url.ts';
import type { LeaderElectionTiming } from '../../client/leader-elector.ts';
import { fields, integer, list, oneOf, text, truth, type Decoded, type Decoder } from './decoders.ts';
import { ConfigurationError, type Plugin, type Profile, type Sampling, tieBreaks } from '../framework.ts';
import { gpuShare } from '../plugins/gpu-share.ts';
import { plugins } from '../plugins/registry.ts';
import { policies } from '../policies/registry.ts';
import { extensionPoints, pluginsOfProfile, type PluginSet } from './plugin-sets.ts';
import type { BackoffTiming } from '../queue.ts';

/** What a KubeSchedulerConfiguration asks for, in our terms. */
export interface SchedulerConfiguration {
  /** By schedulerName. */
  readonly profiles: ReadonlyMap<string, Profile>;
  readonly backoff: BackoffTiming;
  readonly extenders: readonly ExtenderConfiguration[];
  readonly leaderElection: LeaderElection;
  /** Of the API server's; '' if the file names none. */
  readonly kubeconfig: string;
  /** What was understood and changes nothing. */
  readonly warnings: readonly string[];
}

export interface LeaderElection {
  /** Otherwise it schedules at once, and must be the only one. */
  readonly isWanted: boolean;
  readonly timing: LeaderElectionTiming;
  /** Of the Lease. */
  readonly namespace: string;
  readonly name: string;
}

const anything: Decoder<unknown> = (value) => value;
const map: Decoder<JsonMap> = (value, field) => {
  if (!isMap(value)) throw new ConfigurationError(field, 'must be a map');
  return value;
};

const unitMillis = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1000, m: 60_000, h: 3_600_000 } as const;

/** Go's notation, `1m30s`, in milliseconds. */
const duration: Decoder<number> = (value, field) => {
  const parts = typeof value === 'string' ? [...value.matchAll(/(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h)/g)] : [];
  if (value === '0') return 0;
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== value) {
    throw new ConfigurationError(field, 'must be a duration like 15s or 1m30s');
  }
  let millis = 0;
  // The pattern has no other units.
  for (const [, amount, unit] of parts)
    millis += Number(amount) * unitMillis[unit as keyof typeof unitMillis];
  return millis;
};

/** Its text: in a file it is in base64. */
const pem: Decoder<string> = (value, field) => {
  const bytes = decodeBase64(text(value, field));
  if (bytes === undefined) throw new ConfigurationError(field, 'must be a PEM text in base64');
  return decodeUtf8(bytes);
};

const percent = integer(0, 100);
const positive = integer(1, Number.MAX_SAFE_INTEGER);

/** Our own: what kube-scheduler leaves to chance, or says with a number only. */
const choices = {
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
  /** Our own: one of policies/registry.ts instead of plugins. */
  policy: text,
  ...choices,
});

const extenderFields = fields({
  urlPrefix: text,
  filterVerb: text,
  prioritizeVerb: text,
  preemptVerb: text,
  bindVerb: text,
  weight: integer(0, 2 ** 31 - 1),
  enableHTTPS: truth,
  tlsConfig: fields({
    insecure: truth,
    serverName: text,
    certFile: text,
    keyFile: text,
    caFile: text,
    certData: pem,
    keyData: pem,
    caData: pem,
  }),
  httpTimeout: duration,
  nodeCacheCapable: truth,
  managedResources: list(fields({ name: text, ignoredByScheduler: truth })),
  ignorable: truth,
});

export type ExtenderConfiguration = Decoded<typeof extenderFields>;

/** Why some fields change nothing. They are taken, for every configuration of kube-scheduler must be. */
const moot: Readonly<Record<string, string>> = {
  parallelism: 'nodes are looked at one after the other, which is faster here',
  enableContentionProfiling: 'there are no locks',
  delayCacheUntilActive: 'caches are always filled by the leader alone',
};

const configurationFields = fields({
  apiVersion: oneOf('kubescheduler.config.k8s.io/v1'),
  kind: oneOf('KubeSchedulerConfiguration'),
  metadata: anything,
  parallelism: positive,
  leaderElection: fields({
    leaderElect: truth,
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
    qps: anything,
    burst: anything,
  }),
  enableProfiling: truth,
  enableContentionProfiling: truth,
  delayCacheUntilActive: truth,
  podInitialBackoffSeconds: positive,
  podMaxBackoffSeconds: positive,
  profiles: list(profileFields),
  extenders: list(extenderFields),
  ...choices,
});

/** Reads a KubeSchedulerConfiguration. @throws ConfigurationError naming the first field that cannot be used */
export function schedulerConfiguration(value: unknown): SchedulerConfiguration {
  const given = configurationFields(value, '');
  if (given.apiVersion === undefined) throw new ConfigurationError('apiVersion', 'is missing');
  if (given.kind === undefined) throw new ConfigurationError('kind', 'is missing');
  const warnings = new Set<string>();
  for (const [field, why] of Object.entries(moot)) {
    if (Object.hasOwn(given, field)) warnings.add(`${field} has no effect: ${why}`);
  }
  const { podInitialBackoffSeconds = 1, podMaxBackoffSeconds = 10, extenders = [] } = given;
  if (podMaxBackoffSeconds < podInitialBackoffSeconds) {
    throw new ConfigurationError('podMaxBackoffSeconds', 'must not be less than podInitialBackoffSeconds');
  }
  const { profiles = [{}] } = given;
  if (profiles.length === 0) throw new ConfigurationError('profiles', 'at least one is required');
  const byName = new Map<string, Profile>();
  for (const [i, profile] of profiles.entries()) {
    const field = `profiles[${i}]`;
    // A single profile may go without a name.
    const name = profile.schedulerName ?? (profiles.length === 1 ? 'default-scheduler' : '');
    if (name === '') throw new ConfigurationError(`${field}.schedulerName`, 'is missing');
    if (byName.has(name)) throw new ConfigurationError(`${field}.schedulerName`, `${name} is there already`);
    byName.set(name, profileOf(name, leavingOut(profile, extenders), given, field, warnings));
  }
  checkOneOrder([...byName.values()]);
  checkExtenders(extenders);
  return {
    profiles: byName,
    backoff: { initialMillis: podInitialBackoffSeconds * 1000, maxMillis: podMaxBackoffSeconds * 1000 },
    extenders,
    leaderElection: leaderElectionOf(given.leaderElection ?? {}),
    kubeconfig: given.clientConnection?.kubeconfig ?? '',
    warnings: [...warnings],
  };
}

/** Resources that extenders count need not fit (scheduler.go: buildExtenders). */
function leavingOut(
  profile: Decoded<typeof profileFields>,
  extenders: readonly ExtenderConfiguration[],
): Decoded<typeof profileFields> {
  const ignored = extenders
    .flatMap(({ managedResources = [] }) => managedResources)
    .flatMap(({ name = '', ignoredByScheduler = false }) => (ignoredByScheduler ? [name] : []));
  if (ignored.length === 0 || profile.policy !== undefined) return profile;
  const { pluginConfig = [] } = profile;
  const isFit = ({ name }: { readonly name?: string }): boolean => name === 'NodeResourcesFit';
  const own = pluginConfig.some(isFit) ? pluginConfig : [...pluginConfig, { name: 'NodeResourcesFit' }];
  return {
    ...profile,
    pluginConfig: own.map(({ name = '', args = {} }) => ({
      name,
      args: isFit({ name })
        ? { ...args, ignoredResources: [...listOf(args['ignoredResources']), ...ignored] }
        : args,
    })),
  };
}

function profileOf(
  name: string,
  profile: Decoded<typeof profileFields>,
  common: Decoded<typeof configurationFields>,
  field: string,
  warnings: Set<string>,
): Profile {
  const chances = {
    // As kube-scheduler does, unless somebody says otherwise.
    tieBreak: profile.tieBreak ?? common.tieBreak ?? 'kube',
    seed: profile.seed ?? common.seed ?? 0,
    sampling: samplingOf(profile, field) ?? samplingOf(common, '') ?? 'adaptive',
  } as const;
  if (profile.policy !== undefined) return { ...policyNamed(profile, field), name, ...chances };
  const configured = new Map<string, Plugin>();
  for (const [i, { name: plugin = '', args = {} }] of (profile.pluginConfig ?? []).entries()) {
    const path = `${field}.pluginConfig[${i}]`;
    if (configured.has(plugin)) throw new ConfigurationError(`${path}.name`, `${plugin} is there already`);
    const made = configuredPlugin(plugin, args, path, warnings);
    if (made !== undefined) configured.set(plugin, made);
  }
  const entries = pluginsOfProfile(profile.plugins ?? {}, configured, `${field}.plugins`, warnings);
  return { name, plugins: [...entries, { plugin: gpuShare, weight: 0 }], ...chances };
}

function policyNamed(
  { policy: name, plugins: sets, pluginConfig }: Decoded<typeof profileFields>,
  field: string,
): Profile {
  if (sets !== undefined || pluginConfig !== undefined) {
    throw new ConfigurationError(`${field}.policy`, 'brings its own plugins: give it alone');
  }
  const policy = policies.find((each) => each.name === name);
  if (policy !== undefined) return policy;
  const names = policies.map((each) => each.name).join(', ');
  throw new ConfigurationError(`${field}.policy`, `no policy is called ${name}: there are ${names}`);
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
    throw new ConfigurationError(path, 'says the same as percentageOfNodesToScore: give one of them');
  }
  if (percentageOfNodesToScore === undefined) return sampling;
  if (percentageOfNodesToScore === 100) return 'all';
  return percentageOfNodesToScore === 0 ? 'adaptive' : percentageOfNodesToScore;
}

/** undefined for a plugin that there is not here. */
function configuredPlugin(
  name: string,
  { apiVersion, kind, ...args }: JsonMap,
  field: string,
  warnings: Set<string>,
): Plugin | undefined {
  if (!Object.hasOwn(plugins, name)) {
    warnings.add(`${name} has no effect: there is no such plugin here`);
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

/** There is one queue: pods cannot stand in it in two orders. */
function checkOneOrder(profiles: readonly Profile[]): void {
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
      throw new ConfigurationError(`${field}.bindVerb`, `extenders[${binder}] binds already; only one can`);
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
  // A retry may come a fifth later than it should.
  if (leaderElect && renewDeadline <= retryPeriod * 1.2) {
    throw new ConfigurationError('leaderElection.renewDeadline', 'must be longer than 1.2 times retryPeriod');
  }
  return {
    isWanted: leaderElect,
    timing: {
      leaseDurationMillis: leaseDuration,
      renewDeadlineMillis: renewDeadline,
      retryPeriodMillis: retryPeriod,
    },
    namespace: resourceNamespace,
    name: resourceName,
  };
}
