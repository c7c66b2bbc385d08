import type { TestHost } from '../../sim/test-hosts/test-host.ts';

/**
 * Runs the suite and resolves with its exit code. Ginkgo has no flag that limits the time of one spec, so a silent
 * suite is interrupted. It then prints where its specs hang, and writes its report.
 */
export async function runUntilStalled(
  host: TestHost,
  command: readonly string[],
  stallMillis: number,
  onOutput: (text: string) => void,
): Promise<number | null> {
  const report = (text: string): void => {
    timer.refresh();
    onOutput(text);
  };
  // Its own process group lets the signal reach Ginkgo's parallel processes too.
  const suite = host.start('setsid', command, report);
  const timer = setTimeout(() => {
    if (suite.hasEnded) return;
    report('\nconformance: no output within --stall-timeout, interrupting the suite\n');
    process.kill(-suite.pid, 'SIGINT');
  }, stallMillis);
  return suite.exited.finally(() => clearTimeout(timer));
}
