import type { Command } from 'commander';

import { measurePodStart } from '../../../../bench/scheduling/experiments/pods/pod-start.ts';
import { quantile } from '../../../../bench/scheduling/statistics/summary.ts';
import { ConsoleLogger } from '../../../platform/os/console-logger.ts';
import { connect } from '../../../host/api-connection.ts';
import { textTable } from '../../output/tables.ts';

interface PodsOptions {
  readonly kubeconfig: string;
  readonly image: string;
  readonly rounds: string;
}

const counts = [1, 10, 100];

/** Adds `drydock bench pods`. */
export function addPodsCommand(bench: Command): void {
  bench
    .command('pods')
    .description(
      'measure the time from pod creation to Running on a real cluster, for 1, 10 and 100 pods at once',
    )
    .option('--kubeconfig <file>', 'kubeconfig of the cluster', '.drydock/kubeconfig')
    .option('--image <name>', 'image of the pods, which must contain `sleep`', 'host')
    .option('--rounds <n>', 'number of measurements of a single pod', '20')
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
        const at = (share: number): string =>
          `${millis.length === 0 ? 0 : Math.round(quantile(millis, share))} ms`;
        table.push([atOnce, millis.length, at(0.5), at(0.99)]);
      }
      process.stdout.write(`${textTable(['AT ONCE', 'STARTED', 'P50', 'P99'], table)}\n`);
    });
}
