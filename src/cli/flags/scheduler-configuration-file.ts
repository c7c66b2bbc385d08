import { dirname, resolve } from 'node:path';

import { YamlError } from '../../api/yaml/node.ts';
import { parseYaml } from '../../api/yaml/document.ts';
import { isKeyPair } from '../../host/pki/key-pair.ts';
import { loadReloadable } from '../../platform/os/disk/reloaded-files.ts';
import {
  parseSchedulerConfiguration,
  type ExtenderConfiguration,
  type SchedulerConfiguration,
} from '../../scheduler/config/configuration.ts';
import { ConfigurationError, type PolicySource } from '../../scheduler/framework.ts';
import { policies } from '../../scheduler/policies/registry.ts';
import { UserError } from '../../base/user-error.ts';
import { durationMillis, type FlagValues, type ExplicitFlags } from './flag-set.ts';
import { electionTiming } from './kube-command.ts';
import type { FlagName } from './scheduler-flag-table.ts';
import { usageError } from '../../host/options.ts';
import { readTextFile } from '../../host/files/input-file.ts';

/** A configuration, and the source of its only profile if that is a policy with state. */
export interface SchedulerSetup extends SchedulerConfiguration {
  readonly policy?: PolicySource;
}

/** Builds the scheduler configuration from `--config` or `--policy` and the other flags. @throws UserError */
export async function readSchedulerConfiguration(
  flags: FlagValues<FlagName>,
  explicit: ExplicitFlags<FlagName>,
): Promise<SchedulerSetup> {
  const [config, policy] = [flags.config, flags.policy].map((value) => value?.toString());
  return withFlags(await readConfigurationOrPolicy(config, policy), flags, explicit);
}

/**
 * Builds the configuration from the file `config`, or else with one profile that uses `policy`. Without
 * either, returns the defaults of kube-scheduler.
 *
 * @throws UserError with a message of the form `FILE: FIELD: problem`
 */
export async function readConfigurationOrPolicy(
  config: string | undefined,
  policy: string | undefined,
): Promise<SchedulerSetup> {
  if (config === undefined) return readPolicy(policy);
  if (policy !== undefined)
    throw usageError(
      '--policy and --config are mutually exclusive: set `policy` in a profile of the file, or combine them as in --policy easy+FILE',
    );
  let value: unknown;
  try {
    value = parseYaml(readTextFile('config', config));
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    throw usageError(`invalid --config: ${config} is not valid YAML: ${error.message}`);
  }
  const configuration = parseConfiguration(config, value);
  const extenders = configuration.extenders.map((each) => withTlsFiles(each, dirname(resolve(config))));
  return { ...configuration, extenders };
}

async function readPolicy(text: string | undefined): Promise<SchedulerSetup> {
  const type = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration' };
  if (text === undefined) return parseSchedulerConfiguration(type);
  // A built-in placement policy samples nodes and breaks ties as kube-scheduler does. Recordings depend on that.
  if (policies.some(({ name }) => name === text)) {
    return parseSchedulerConfiguration({ ...type, profiles: [{ policy: text }] });
  }
  const { loadPolicy } = await import('../../host/policies/load-policy.ts');
  const warnings: string[] = [];
  const policy = await loadPolicy(text, { warn: (line) => warnings.push(line) });
  const profile = policy.create();
  profile.dispose?.();
  const defaults = parseSchedulerConfiguration(type);
  const profiles = new Map([['default-scheduler', profile]]);
  return { ...defaults, profiles, backoff: profile.backoff ?? defaults.backoff, warnings, policy };
}

function parseConfiguration(source: string, value: unknown): SchedulerConfiguration {
  try {
    return parseSchedulerConfiguration(value);
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    const where = error.field === '' ? source : `${source}: ${error.field}`;
    throw new UserError(`${where}: ${error.message}`, { exitCode: 2, cause: error });
  }
}

/** Inlines an extender's TLS files, because the scheduler accepts only PEM text and does not read files. */
function withTlsFiles(extender: ExtenderConfiguration, directory: string): ExtenderConfiguration {
  const { tlsConfig } = extender;
  if (tlsConfig === undefined) return extender;
  const pathOf = (part: 'ca' | 'cert' | 'key'): string => {
    const path = tlsConfig[`${part}File`] ?? '';
    return path === '' || tlsConfig[`${part}Data`] !== undefined ? '' : resolve(directory, path);
  };
  const paths = { caData: pathOf('ca'), certData: pathOf('cert'), keyData: pathOf('key') };
  const read = (previous?: typeof tlsConfig): typeof tlsConfig => {
    const texts = Object.entries(paths)
      .filter(([, path]) => path !== '')
      .map(([field, path]) => [field, readTextFile('config', path)] as const);
    const next = { ...tlsConfig, ...Object.fromEntries(texts) };
    const { certData: cert, keyData: key } = next;
    if (previous !== undefined && cert !== undefined && key !== undefined && !isKeyPair({ cert, key }))
      throw new UserError(`the key of the extender ${extender.urlPrefix} does not match its certificate`);
    return next;
  };
  return { ...extender, tlsConfig: loadReloadable(Object.values(paths), read) };
}

/** Overrides the file with the flags that were set explicitly (options.go: ApplyLeaderElectionTo). */
function withFlags(
  configuration: SchedulerSetup,
  flags: FlagValues<FlagName>,
  explicit: ExplicitFlags<FlagName>,
): SchedulerSetup {
  const { leaderElection: election } = configuration;
  const text = (flag: FlagName, fallback: string): string =>
    explicit.has(flag) ? String(flags[flag]) : fallback;
  const timing = electionTiming((flag, field) =>
    explicit.has(flag) ? durationMillis(flag, String(flags[flag])) : election.timing[field],
  );
  return {
    ...configuration,
    kubeconfig: text('kubeconfig', configuration.kubeconfig),
    leaderElection: {
      isEnabled: explicit.has('leader-elect') ? flags['leader-elect'] === true : election.isEnabled,
      timing,
      namespace: text('leader-elect-resource-namespace', election.namespace),
      name: text('leader-elect-resource-name', election.name),
    },
  };
}
