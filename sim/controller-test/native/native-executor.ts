/** sim/controller-test/native performs the runs of `drydock sim test --controller` with a real process, in real time. */

import { ConsoleLogger } from '../../../src/platform/os/console-logger.ts';
import type { ControllerTest } from '../../scenario/controller-run/controller-test.ts';
import type { Executor, TestCluster } from '../../scenario/controller-run/executor.ts';
import type { RunRecord, RunRequest } from '../../scenario/controller-run/run-record.ts';
import { startTestControlPlane } from '../../test-control-plane/control-plane.ts';
import { NativeCluster } from './native-cluster.ts';
import { prepareProgram } from './program.ts';
import type { Launch } from './supervised-process.ts';
import { Workspace } from './workspace.ts';

/** The parts of a run that are the same in simulation and in real time. */
export interface RunDriver {
  /** Installs the test's objects, apart from the controller's own workload. */
  install(cluster: TestCluster): Promise<void>;
  run(request: RunRequest, cluster: TestCluster): Promise<RunRecord>;
}

/**
 * Builds the program if necessary. Each run gets a new control plane in this thread. With a `concurrency` above 1,
 * the program must not listen on a fixed port.
 *
 * @throws UserError if the program cannot be run
 */
export async function openNativeExecutor(
  test: ControllerTest,
  driver: RunDriver,
  concurrency = 1,
): Promise<Executor> {
  const build = new Workspace();
  try {
    const command = await prepareProgram(test.controller.program, build.directory);
    return {
      concurrency,
      isSimulated: false,
      run: (request, onLog) => performRun({ test, driver, command }, request, onLog),
      close: () => build.remove(),
    };
  } catch (error) {
    await build.remove();
    throw error;
  }
}

interface NativeTest {
  readonly test: ControllerTest;
  readonly driver: RunDriver;
  readonly command: Launch['command'];
}

async function performRun(
  { test, driver, command }: NativeTest,
  request: RunRequest,
  onLog: ((line: string) => void) | undefined,
): Promise<RunRecord> {
  const workspace = new Workspace();
  try {
    const controlPlane = await startTestControlPlane({
      directory: workspace.directory,
      logger: new ConsoleLogger({ level: 'error' }),
      nodes: { count: request.nodes, behaviours: test.behaviours, seed: request.plan.seed },
      disabledAdmission: [],
    });
    const cluster = new NativeCluster(controlPlane, workspace, onLog);
    try {
      await driver.install(cluster);
      await cluster.prepare(test, command);
      return await Promise.race([driver.run(request, cluster), cluster.failed]);
    } finally {
      await cluster.stop();
      await controlPlane.stop();
    }
  } finally {
    await workspace.remove();
  }
}
