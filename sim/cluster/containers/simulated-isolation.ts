import { encodeUtf8 } from '../../../src/base/bytes.ts';
import type {
  ContainerHandle,
  ContainerPlan,
  Isolation,
  PreparedContainer,
} from '../../../src/kubelet/runtime/isolation/isolation.ts';
import { ProcessIsolation } from '../../../src/kubelet/runtime/isolation/process-isolation.ts';
import type { ContainerResources, ExecOptions } from '../../../src/kubelet/runtime/runtime.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { ChildProcess, DetachedProcess, ExitStatus } from '../../../src/platform/processes.ts';
import { probeProgram } from './adapt-pod.ts';
import type { ProbeKind } from './behaviour.ts';
import { commandOutcome } from './command-outcome.ts';
import type { ModelledContainer } from './modelled-container.ts';
import { containerIdVariable, type NodeContainers } from './node-containers.ts';

export interface IsolatedContainers extends Pick<
  NodeContainers,
  'prepare' | 'hasProgram' | 'reportHandling' | 'finish'
> {
  modelOf(
    id: string,
  ): (Pick<ModelledContainer, 'probe' | 'resize'> & Partial<Pick<ModelledContainer, 'stats'>>) | undefined;
}

const killed: ExitStatus = { exitCode: 137, signal: 'SIGKILL' };

/**
 * Lets the embedded runtime run any container as a process of a simulated host. It accepts all mounts and
 * security settings, because a simulated process has no files or privileges. A handle's `cgroup` is the
 * container's ID.
 */
export class SimulatedIsolation implements Isolation {
  readonly level = 'process';
  readonly description = 'containers are simulated processes';
  readonly unenforced = [];
  readonly supportsSeccomp = true;
  readonly supportsImages = true;
  readonly #platform: Platform;
  readonly #containers: IsolatedContainers;
  readonly #processes: ProcessIsolation;

  constructor(platform: Platform, containers: IsolatedContainers) {
    this.#platform = platform;
    this.#containers = containers;
    this.#processes = new ProcessIsolation(platform);
  }

  unsupportedFeatures(): Promise<readonly string[]> {
    return Promise.resolve([]);
  }

  async prepare(plan: ContainerPlan): Promise<PreparedContainer> {
    await Promise.resolve();
    this.#containers.prepare(plan);
    const { id, command, environment, workingDirectory } = plan;
    return {
      launch: { command, environment: { ...environment, [containerIdVariable]: id }, workingDirectory },
      handle: { environment, workingDirectory, stopSignal: 'SIGTERM', cgroup: id },
    };
  }

  exec(handle: ContainerHandle, program: DetachedProcess, options: ExecOptions): Promise<ChildProcess> {
    const [name, kind] = options.command;
    const model = this.#containers.modelOf(handle.cgroup ?? '');
    if (model === undefined && this.#containers.hasProgram(name))
      return this.#processes.exec(handle, program, options);
    const fails = name === probeProgram && model?.probe(kind as ProbeKind) !== true;
    if (fails) options.output('stderr', encodeUtf8(`the container's behaviour fails its ${kind} probe`));
    const { millis, exitCode } = commandOutcome(options.command, handle.environment);
    const exited = Promise.withResolvers<ExitStatus>();
    const status = { exitCode: fails ? 1 : exitCode };
    if (millis < Infinity) this.#platform.clock.setTimer(millis, () => exited.resolve(status));
    if (millis > 0) void program.exited.then(() => exited.resolve(killed));
    const { pid, startId } = program;
    return Promise.resolve({ pid, startId, exited: exited.promise, signal: () => exited.resolve(killed) });
  }

  signal(handle: ContainerHandle, program: DetachedProcess, action: 'stop' | 'kill'): Promise<void> {
    const { processes } = this.#platform;
    this.#containers.reportHandling(handle.cgroup ?? '', action);
    return processes.signal(program.pid, program.startId, action === 'kill' ? 'SIGKILL' : 'SIGTERM');
  }

  async stats(containers: Parameters<Isolation['stats']>[0]): ReturnType<Isolation['stats']> {
    const stats = await this.#processes.stats(containers);
    return stats.map((each) => ({ ...each, ...this.#containers.modelOf(each.containerId)?.stats }));
  }

  update({ cgroup = '' }: ContainerHandle, resources: ContainerResources): Promise<void> {
    this.#containers.modelOf(cgroup)?.resize(resources);
    return Promise.resolve();
  }

  finish({ cgroup = '' }: ContainerHandle): Promise<{ readonly isOutOfMemory: boolean }> {
    return Promise.resolve({ isOutOfMemory: this.#containers.finish(cgroup) });
  }

  removePod(): Promise<void> {
    return Promise.resolve();
  }
}
