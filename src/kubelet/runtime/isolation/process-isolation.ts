import type { Platform } from '../../../platform/platform.ts';
import type { ChildProcess, DetachedProcess } from '../../../platform/processes.ts';
import { RuntimeError } from '../runtime.ts';
import type {
  ContainerConfig,
  ContainerSecurity,
  ContainerStats,
  ExecOptions,
  PodSandboxConfig,
} from '../runtime.ts';
import { inTerminal, signalWord } from '../../../base/shell.ts';
import type { ContainerHandle, ContainerPlan, Isolation, PreparedContainer } from './isolation.ts';
import { unsupportedPodFeatures } from './pod-features.ts';

/** Runs a container as a process group of the agent's user, on the host's file system. */
export class ProcessIsolation implements Isolation {
  readonly level = 'process';
  readonly description =
    'containers are plain host processes: no private file system, no limits, and only the image "host"';
  readonly unenforced = ['resources', 'security'] as const;
  readonly supportsSeccomp = false;
  readonly supportsImages = false;
  readonly #platform: Platform;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  unsupportedFeatures(
    { mounts = [], devices = [], security = {} }: ContainerConfig,
    pod: PodSandboxConfig,
  ): Promise<readonly string[]> {
    const unsupportedMounts = mounts.filter(({ fallbackVariable }) => fallbackVariable === undefined);
    const paths = unsupportedMounts.map(({ containerPath }) => containerPath).join(', ');
    return Promise.resolve([
      ...unsupportedPodFeatures(pod, []),
      ...(unsupportedMounts.length === 0 ? [] : [`mounts (at ${paths})`]),
      ...devices.map(({ containerPath }) => `a device at ${containerPath}`),
      ...confinementsOf(security),
    ]);
  }

  async prepare(plan: ContainerPlan): Promise<PreparedContainer> {
    const { config, command, workingDirectory, stopSignal } = plan;
    await Promise.resolve();
    const sysctls = Object.keys(plan.pod.sysctls ?? {});
    if (sysctls.length > 0) {
      throw new RuntimeError('Unsupported', `cannot set sysctl ${sysctls.join(', ')}: ${this.description}`);
    }
    const fallbacks = (config.mounts ?? []).map(({ fallbackVariable = '', hostPath }) => [
      fallbackVariable,
      hostPath,
    ]);
    const environment: Readonly<Record<string, string>> = {
      ...Object.fromEntries(fallbacks),
      ...plan.environment,
    };
    const handle = { environment, workingDirectory, stopSignal };
    const own = config.terminal === true ? inTerminal(command) : command;
    return { launch: { command: own, environment, workingDirectory }, handle };
  }

  exec(handle: ContainerHandle, _program: DetachedProcess, options: ExecOptions): Promise<ChildProcess> {
    const { terminal, command, output, interactive } = options;
    const { workingDirectory } = handle;
    const environment = terminal ? { TERM: 'xterm', ...handle.environment } : handle.environment;
    const own = terminal ? inTerminal(command) : command;
    return this.#platform.processes.spawn({
      workingDirectory,
      environment,
      command: own,
      output,
      interactive,
    });
  }

  async signal(handle: ContainerHandle, program: DetachedProcess, action: 'stop' | 'kill'): Promise<void> {
    const { processes } = this.#platform;
    const { pid, startId } = program;
    const signal = action === 'kill' ? 'SIGKILL' : handle.stopSignal;
    const isStandardSignal = signal === 'SIGKILL' || signal === 'SIGTERM';
    if (handle.terminal === true || (!isStandardSignal && (await processes.isAlive(pid, startId)))) {
      // With a terminal, the process leads its own group under script(1), which exits when it does.
      const find = handle.terminal === true ? 'read -r child _ <"/proc/$1/task/$1/children"' : 'child=$1';
      const script = `${find}; [ -n "$child" ] && kill -s ${signalWord(signal)} -- "-$child"`;
      const { exited } = await processes.spawn({
        command: ['sh', '-c', script, 'drydock-signal', String(pid)],
        environment: { PATH: handle.environment['PATH'] ?? '' },
        workingDirectory: '/',
        output: () => {},
      });
      if ((await exited).exitCode === 0) return;
    }
    await processes.signal(pid, startId, isStandardSignal ? signal : 'SIGTERM');
  }

  async stats(
    containers: ReadonlyMap<string, { readonly program: Pick<DetachedProcess, 'pid'> }>,
  ): Promise<readonly Omit<ContainerStats, 'atMillis'>[]> {
    const pids = [...containers.values()].map(({ program }) => program.pid);
    const usage = await this.#platform.processes.usage(pids);
    return [...containers].flatMap(([containerId, { program }]) => {
      const used = usage.get(program.pid);
      if (used === undefined) return [];
      return [{ containerId, cpuUsageNanos: used.cpuNanos, workingSetBytes: used.residentBytes }];
    });
  }

  update(): Promise<void> {
    return Promise.reject(
      new RuntimeError('Unsupported', 'cannot update resources: containers on this node are plain processes'),
    );
  }

  finish(): Promise<{ readonly isOutOfMemory: boolean }> {
    return Promise.resolve({ isOutOfMemory: false });
  }

  removePod(): Promise<void> {
    return Promise.resolve();
  }
}

/** Names the settings that would confine the container. One that asks for root asks for no confinement. */
function confinementsOf(security: ContainerSecurity): readonly string[] {
  const { user = 0, group = 0, dropCapabilities = [], seccompProfile } = security;
  return [
    user !== 0 && `runAsUser: ${user}`,
    group !== 0 && `runAsGroup: ${group}`,
    security.mustNotBeRoot === true && 'runAsNonRoot',
    security.readOnlyRoot === true && 'readOnlyRootFilesystem',
    security.noNewPrivileges === true && 'allowPrivilegeEscalation: false',
    dropCapabilities.length > 0 && 'capabilities.drop',
    seccompProfile !== undefined && `the seccomp profile ${seccompProfile}`,
  ].filter((setting) => setting !== false);
}
