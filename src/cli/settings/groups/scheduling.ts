import { UserError } from '../../../base/user-error.ts';
import type { ConfiguredScheduler } from '../../../cluster/server/control-plane.ts';
import { usageError } from '../../../host/options.ts';
import { absolutePolicy } from '../../../host/policies/policy-text.ts';
import { policySyntaxHelp } from '../../flags/policy-option.ts';
import { group, list, optional, type LoadContext } from '../setting.ts';
import { path, text } from '../value-types.ts';

interface Scheduling {
  /** The value of the flag `--policy`, which server.json retains. The file's value is not retained. */
  readonly policy?: string;
  readonly scheduler?: ConfiguredScheduler;
}

export const scheduling = group(
  'Scheduling',
  {
    policy: optional(
      { ...text('policy'), resolvePaths: absolutePolicy },
      `scheduling policy; as a flag, it is retained for later starts: ${policySyntaxHelp} (default: kube-default)`,
      { excludes: ['scheduler-config'] },
    ),
    'scheduler-config': optional(
      path('file'),
      'KubeSchedulerConfiguration file, with any number of profiles and extenders',
    ),
    'kube-scheduler-arg': list(
      text('name=value'),
      'config=FILE is the same as --scheduler-config, as in k3s',
      {
        forwards: { config: 'scheduler-config' },
      },
    ),
  },
  async ({ policy, schedulerConfig }, { sourceOf, warn }): Promise<Scheduling> => {
    if (schedulerConfig !== undefined)
      return { scheduler: await naming('scheduler-config', readConfiguration(schedulerConfig, warn)) };
    if (policy === undefined) return {};
    const scheduler = await naming('policy', readPolicy(policy, warn));
    return { scheduler, ...(sourceOf('policy') === 'flag' && { policy }) };
  },
);

async function readPolicy(name: string, warn: LoadContext['warn']): Promise<ConfiguredScheduler> {
  const { loadPolicy } = await import('../../../host/policies/load-policy.ts');
  const policy = await loadPolicy(name, { warn });
  policy.create().dispose?.();
  return { policy };
}

async function readConfiguration(file: string, warn: LoadContext['warn']): Promise<ConfiguredScheduler> {
  const { readConfigurationOrPolicy } = await import('../../flags/scheduler-configuration-file.ts');
  const { profiles, backoff, extenders, warnings } = await readConfigurationOrPolicy(file, undefined);
  warnings.forEach(warn);
  if (!profiles.has('default-scheduler'))
    warn(`${file} has no profile default-scheduler, so pods without a schedulerName stay pending`);
  return { profiles, backoff, ...(extenders.length > 0 && { extenders }) };
}

/** Puts the flag in front of an error, because the loaders name only the file, or the flag of `drydock scheduler`. */
async function naming<T>(flag: string, loading: Promise<T>): Promise<T> {
  try {
    return await loading;
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    throw usageError(`invalid --${flag}: ${error.message.replace(/^invalid --[\w-]+:? |--config /, '')}`);
  }
}
