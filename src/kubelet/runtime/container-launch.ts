import { ProcessError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { DetachedProcess, LaunchSpec } from '../../platform/processes.ts';

/** The time limit of a container's setup. It is the default timeout of the kubelet's runtime requests. */
const setupMillisMax = 120_000;

/**
 * Launches a container, and kills a setup that does not finish. A pod can cause that, for example with a FIFO as
 * its /etc/passwd, and would otherwise hold one of the node's concurrent starts permanently.
 */
export async function launchContainer(
  { clock, containment, processes }: Platform,
  spec: LaunchSpec,
): Promise<DetachedProcess> {
  if (spec.prepares !== true) return await processes.launch(spec);
  let isLate = false;
  const kill = async (): Promise<void> => {
    isLate = true;
    const program = await processes.find(spec.directory);
    if (program === undefined) return;
    program.release();
    await processes.signal(program.pid, program.startId, 'SIGKILL');
  };
  const timer = clock.setTimer(setupMillisMax, () => {
    kill().catch((error: unknown) =>
      containment.contain('background-task', error, { task: 'stop a container setup' }),
    );
  });
  try {
    return await processes.launch(spec);
  } catch (error) {
    if (!isLate) throw error;
    throw new ProcessError('EOTHER', `the container did not start within ${setupMillisMax / 1000} s`, {
      cause: error,
    });
  } finally {
    timer.cancel();
  }
}
