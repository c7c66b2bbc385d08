import { existsSync, writeFileSync } from 'node:fs';

import type { Command } from 'commander';

import { policies } from '../../scheduler/policies/registry.ts';
import { UserError } from '../../base/user-error.ts';
import { checkPolicy } from '../../../bench/scheduling/policy-check.ts';
import { readPolicy } from '../../../bench/scheduling/load-policy.ts';
import { textTable } from '../output/tables.ts';

/** Adds `drydock policy`, which creates, checks and lists scheduling policies. */
export function addPolicyCommand(program: Command): void {
  const policy = program.command('policy').description('create, check and list scheduling policies');
  policy
    .command('new')
    .description('create a policy file from a template, with examples that it must pass')
    .argument('<name>', 'name of the policy and its file: lowercase letters, digits and dashes')
    .action((name: string) => {
      if (!/^[a-z][a-z0-9-]*$/.test(name)) {
        throw new UserError(
          `invalid policy name "${name}": use lowercase letters, digits and dashes, starting with a letter`,
          {
            exitCode: 2,
          },
        );
      }
      const path = `${name}.ts`;
      if (existsSync(path))
        throw new UserError(`${path} already exists: choose another name or remove the file`);
      writeFileSync(path, templateOf(name), { flag: 'wx' });
      process.stdout.write(
        `Created ${path}. Next steps:\n  drydock policy check ./${path}\n  drydock bench compare --policies kube-default,./${path} --seeds 1..10\n`,
      );
    });
  policy
    .command('check')
    .description('check that a policy meets the policy contract and passes its examples')
    .argument('<path>', 'policy file, such as ./mine.ts')
    .action(async (path: string) => {
      const loaded = await readPolicy(path);
      const problems = checkPolicy(loaded.policy, loaded.examples);
      for (const problem of problems) process.stdout.write(`✘ ${problem}\n`);
      if (problems.length > 0) throw new UserError(`${path} failed the policy checks`);
      process.stdout.write(`✔ ${path} passed the policy checks\n`);
    });
  policy
    .command('list')
    .description('list the built-in policies')
    .action(() => {
      const rows = policies.map(({ name, plugins, tieBreak, sampling }) => {
        const scorers = plugins
          .filter(({ weight }) => weight > 0)
          .map(({ plugin, weight }) => `${plugin.name} × ${weight}`);
        return [name, tieBreak, sampling, scorers.join(', ')];
      });
      process.stdout.write(`${textTable(['POLICY', 'TIES', 'NODES', 'SCORES'], rows)}\n`);
    });
}

function templateOf(name: string): string {
  return `/**
 * ${name}: a scheduling policy. The filters of kube-scheduler decide which nodes are feasible for a pod,
 * and \`score\` alone ranks them.
 *
 * \`score\` is called for one node at a time. It must be a pure function of its arguments, without clocks,
 * randomness or files, so that it makes the same decisions in a replay, in simulation and on a real cluster.
 */
export const policy = {
  name: '${name}',

  /** Returns how well \`node\` suits \`pod\`, as an integer from 0 to 100. */
  score(pod: { requests: Amounts }, node: { allocatable: Amounts; requested: Amounts }): number {
    const { allocatable, requested } = node;
    const used = requested.milliCpu + pod.requests.milliCpu;
    // Prefer fuller nodes, so that whole nodes stay free for large pods.
    return Math.round((100 * Math.min(used, allocatable.milliCpu)) / Math.max(1, allocatable.milliCpu));
  },
};

interface Amounts {
  readonly milliCpu: number;
  readonly memoryBytes: number;
  /** Other resources by name, such as \`nvidia.com/gpu\`. */
  readonly others: Readonly<Record<string, number>>;
}

/**
 * Test cases for \`drydock policy check\`, in CPU cores. \`pod\` is the pod's request, each node is
 * [allocatable, requested], and \`best\` is the node that the policy must choose.
 */
export const examples = [
  { pod: 1, nodes: { empty: [16, 0], half: [16, 8] }, best: 'half' },
  { pod: 10, nodes: { empty: [16, 0], half: [16, 8] }, best: 'empty' },
];
`;
}
