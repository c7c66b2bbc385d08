import type { Command } from 'commander';

import { measurePodStart } from '../../../../bench/scheduling/experiments/pods/pod-start.ts';
import { quantile } from '../../../../bench/scheduling/statistics/summary.ts';
import { ConsoleLogger } from '../../../platform/os/console-logger.ts';
import { connectCommand } from '../../../host/api-connection.ts';
import { addAdministratorOption } from '../../flags/administrator-option.ts';
import { loadPolicy } from '../../../host/policies/load-policy.ts';
import { Scheduler } from '../../../scheduler/scheduler.ts';
import { policySyntaxHelp } from '../../flags/policy-option.ts';
import { textTable } from '../../output/tables.ts';
import { selectKubeconfig, type ClusterFlags } from '../../../host/kubeconfig/select-cluster.ts';

interface PodsOptions extends ClusterFlags {
  readonly image: string;
  readonly rounds: string;
  readonly policy?: string;
}

const counts = [1, 10, 100];

/** Adds `drydock bench pods`. */
export function addPodsCommand(bench: Command): void {
  addAdministratorOption(bench.command('pods'), 'kubeconfig of the cluster')
    .description(
      'measure the time from pod creation to Running on a real cluster, for 1, 10 and 100 pods at once',
    )
    .option('--image <name>', 'image of the pods, which must contain `sleep`', 'host')
    .option('--rounds <n>', 'number of measurements of a single pod', '20')
    .option(
      '--policy <policy>',
      `schedule the pods from this process, in place of the cluster's scheduler: ${policySyntaxHelp}`,
    )
    .action(async ({ image, rounds, policy: text, ...flags }: PodsOptions) => {
      const policy = text === undefined ? undefined : await loadPolicy(text);
      policy?.create().dispose?.();
      const { platform, client } = connectCommand(
        selectKubeconfig(flags),
        'drydock-bench',
        new ConsoleLogger(),
      );
      const schedulerName = policy === undefined ? 'default-scheduler' : 'drydock-bench';
      const stop = new AbortController();
      const scheduling =
        policy &&
        new Scheduler(platform, { client, identity: 'bench', lease: 'none', policy, schedulerName }).run(
          stop.signal,
        );
      const table: (readonly unknown[])[] = [];
      try {
        for (const atOnce of counts) {
          const millis: number[] = [];
          for (let round = 0; round < (atOnce === 1 ? Number(rounds) : 1); round++) {
            const options = { atOnce, image, command: ['sleep', '1000'], schedulerName };
            millis.push(...(await measurePodStart(platform, client, options)));
          }
          const at = (share: number): string =>
            `${millis.length === 0 ? 0 : Math.round(quantile(millis, share))} ms`;
          table.push([atOnce, millis.length, at(0.5), at(0.99)]);
        }
      } finally {
        stop.abort();
        await scheduling;
      }
      process.stdout.write(`${textTable(['AT ONCE', 'STARTED', 'P50', 'P99'], table)}\n`);
    });
}
