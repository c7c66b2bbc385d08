import type { Command } from 'commander';

/** What `--policy` accepts, for help texts. */
export const policySyntaxHelp =
  'a name from `drydock policy list`, a policy file, a KubeSchedulerConfiguration file, or a combination such as easy+best-fit';

/**
 * Adds `--policy` to a command that stores it for its servers. The policy is tried before the command runs, and its
 * paths are made absolute, because a server may restart in another directory.
 */
export function addStoredPolicyOption(command: Command): Command {
  return command
    .option(
      '--policy <policy>',
      `scheduling policy, retained for later starts: ${policySyntaxHelp} (default: kube-default)`,
    )
    .hook('preAction', async () => {
      const { policy } = command.opts<{ policy?: string }>();
      if (policy === undefined) return;
      const { loadPolicy } = await import('../../host/policies/load-policy.ts');
      const { absolutePolicy } = await import('../../host/policies/policy-text.ts');
      (await loadPolicy(policy)).create().dispose?.();
      command.setOptionValue('policy', absolutePolicy(policy, process.cwd()));
    });
}
