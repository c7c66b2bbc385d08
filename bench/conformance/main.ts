/**
 * `npm run conformance` runs Kubernetes' `e2e.test` against a cluster on test hosts, and prints the count.
 *
 * If you rebuild the suite's images, do not use Debian's BusyBox. Its shell drops variables with names such
 * as `data-1`, which fails four specs. Another spec expects BusyBox's wording from `/bin/sh`, and one reads
 * `Alpine Linux` in the `/etc/os-release` of the image `kitten`.
 */
import { once } from 'node:events';
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { parseDurationMillis } from '../../src/base/duration.ts';
import { UserError } from '../../src/base/user-error.ts';
import { adminKubeconfig } from '../../sim/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import { missingForHosts, TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { startCluster } from './cluster.ts';
import { nodeCount, parseOptions, suiteCommand, type ConformanceOptions } from './options.ts';
import { checkRegistry } from './registry-relay.ts';
import { summarizeReport } from './report.ts';
import { runUntilStalled } from './suite-process.ts';

async function runSuite(options: ConformanceOptions): Promise<void> {
  const { suite, kubectl, registry, output } = options;
  const missing = missingForHosts();
  if (missing !== undefined) throw new UserError(missing);
  if (registry === undefined)
    process.stderr.write('conformance: without --registry, specs that pull images fail\n');
  else await checkRegistry(registry);

  const report = join(output, 'ginkgo/report.json');
  try {
    mkdirSync(output, { recursive: true });
    // The report of a previous run must not count for a suite that writes none.
    rmSync(report, { force: true });
  } catch (error) {
    throw new UserError(`invalid --output "${output}": ${(error as Error).message}`);
  }
  const openLog = (name: string): ((text: string) => void) => {
    const file = join(output, `${name}.log`);
    writeFileSync(file, '');
    return (text) => appendFileSync(file, text);
  };

  // The router gives each host a default route, as real hosts have.
  await using hosts = await TestHosts.create(nodeCount, { behindRouter: [] });
  const first = hosts.all[0]!;
  for (const path of [suite, kubectl, output]) {
    if ((await first.run('test', ['-e', path])).code === 0) continue;
    throw new UserError(
      `test hosts cannot access ${path}: move it out of /var/lib, /var/log, /run and /dev/shm`,
    );
  }
  process.stdout.write(`Starting three nodes. Logs and reports are in ${output}\n`);
  await startCluster(hosts.all, options, openLog);
  const log = openLog('suite');
  const command = suiteCommand(options, adminKubeconfig);
  const exitCode = await runUntilStalled(
    first,
    command,
    parseDurationMillis(options.stallTimeout)!,
    (text) => {
      log(text);
      process.stdout.write(text);
    },
  );
  const { text, succeeded } = summarizeReport(report, exitCode);
  process.stdout.write(`\n${text}\n`);
  process.exitCode = succeeded ? 0 : 1;
  if (options.keep === true) await keepCluster(first, kubectl);
}

/** Prints how to reach the cluster, and resolves at Enter. Ctrl-C would kill the hosts before they are cleaned up. */
async function keepCluster(host: TestHost, kubectl: string): Promise<void> {
  const shell = host.start('sh', ['-c', 'echo started; exec sleep infinity']);
  await shell.waitForOutput('started');
  const command = `nsenter -t ${shell.pid} -m -n ${kubectl} --kubeconfig ${adminKubeconfig} get pods -A`;
  process.stdout.write(`The cluster runs until you press Enter. In another terminal:\n  ${command}\n`);
  await once(process.stdin, 'data');
  process.stdin.destroy();
}

try {
  await runSuite(parseOptions(process.argv.slice(2)));
} catch (error) {
  if (!(error instanceof UserError)) throw error;
  process.stderr.write(`conformance: ${error.message}\n`);
  process.exitCode = error.exitCode;
}
