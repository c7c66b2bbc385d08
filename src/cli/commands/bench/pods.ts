import type { Command } from 'commander';

import { measurePodStart } from '../../../../bench/scheduling/experiments/pods/pod-start.ts';
import { ConsoleLogger } from '../../../platform/os/console-logger.ts';
import { connect } from '../../../host/api-connection.ts';
import { textTable } from '../../output/tables.ts';

interface PodsOptions {
  readonly kubeconfig: string;
  readonly image: string;
  readonly rounds: string;
}

const counts = [1, 10, 100];

/** `drydock bench pods`: how long a pod takes from the API write to Running, in a cluster that runs. */
export function addPodsCommand(bench: Command): void {
  bench
    .command('pods')
    .description(
      'how long pods take from being asked for to Running, 1, 10 and 100 at once, in a cluster that runs',
    )
    .option('--kubeconfig <file>', 'of the cluster', '.drydock/kubeconfig')
    .option('--image <name>', 'with a program `sleep`', 'host')
    .option('--rounds <n>', 'of one pod alone', '20')
    .action(async ({ kubeconfig, image, rounds }: PodsOptions) => {
      const { platform, client } = connect({
        flag: 'kubeconfig',
        kubeconfig,
        userAgent: 'drydock-bench',
        logger: new ConsoleLogger(),
      });
      const table: (readonly unknown[])[] = [];
      for (const atOnce of counts) {
        const millis: number[] = [];
        for (let round = 0; round < (atOnce === 1 ? Number(rounds) : 1); round++) {
          const options = { atOnce, image, command: ['sleep', '1000'] };
          millis.push(...(await measurePodStart(platform, client, options)));
        }
        millis.sort((a, b) => a - b);
        const at = (share: number): string =>
          `${Math.round(millis[Math.ceil(millis.length * share) - 1] ?? 0)} ms`;
        table.push([atOnce, millis.length, at(0.5), at(0.99)]);
      }
      process.stdout.write(`${textTable(['AT ONCE', 'STARTED', 'P50', 'P99'], table)}\n`);
    });
}
