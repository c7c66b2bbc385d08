import { must } from '../../../base/assert.ts';
import { decodeUtf8 } from '../../../base/bytes.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ChildProcess, DetachedProcess } from '../../../platform/processes.ts';
import { readFileIfExists } from '../files.ts';
import { RuntimeError } from '../runtime.ts';
import type {
  ContainerConfig,
  ContainerResources,
  ContainerStats,
  ExecOptions,
  PodSandboxConfig,
} from '../runtime.ts';
import type { Seccomp } from '../seccomp/seccomp.ts';
import { inTerminal, quoteAll, signalWord } from '../shell.ts';
import { boundingSet } from './capabilities.ts';
import type { Cgroups } from './cgroups.ts';
import { buildMountTables } from './container-mounts.ts';
import { identityFile, insideScript, outsideScript, supervisorName } from './container-script.ts';
import { toolsPath } from './container-spec.ts';
import type { ContainerSpec } from './container-spec.ts';
import { cleanPath, isReservedPath, prepareVolumes } from './container-volumes.ts';
import { buildExecCommand } from './exec-command.ts';
import { readKernelFile, runScript, writeText } from './host-access.ts';
import type { IsolationBase } from './isolation-base.ts';
import type { ContainerHandle, ContainerPlan, Isolation, PreparedContainer } from './isolation.ts';
import { PodNamespaces } from './pod-namespaces.ts';
import type { Privileges } from './privileges.ts';
import { ProcessIsolation } from './process-isolation.ts';

export interface NamespaceIsolationOptions {
  readonly base: IsolationBase;
  /** Maps the container's root to the agent's user, so that the agent does not need root. */
  readonly hasUserNamespace: boolean;
  /** If undefined, resources are not limited. */
  readonly cgroups: Cgroups | undefined;
  /** If undefined, system calls are not filtered. */
  readonly seccomp: Seccomp | undefined;
  /** The PATH of the host's tools. */
  readonly toolPath: string;
}

/**
 * The maximum depth of the supervisor below the launched process. With a terminal, script(1) is its parent.
 * In containers of older releases, a shell is between the two.
 */
const supervisorDepthMax = 2;
/** How much of the output of `exec` is searched for `notStarted`. */
const startErrorLength = 200;
/** Matches the error that setpriv, env or perl prints when the program does not exist. */
const notStarted = /^\S*(setpriv: failed to execute|env: .*: No such file|cannot execute )/;

/** Runs a container as a process tree with its own root, built with the host's util-linux and coreutils. */
export class NamespaceIsolation implements Isolation {
  readonly level: 'namespaces' | 'user-namespaces';
  readonly description: string;
  readonly unenforced: readonly 'resources'[];
  readonly supportsSeccomp: boolean;
  readonly supportsImages = true;
  readonly #platform: Platform;
  readonly #options: NamespaceIsolationOptions;
  readonly #processIsolation: ProcessIsolation;
  readonly #pods: PodNamespaces | undefined;

  constructor(platform: Platform, options: NamespaceIsolationOptions) {
    const { base, cgroups, hasUserNamespace, seccomp, toolPath } = options;
    this.#platform = platform;
    this.#options = options;
    this.#processIsolation = new ProcessIsolation(platform);
    this.#pods = hasUserNamespace ? undefined : new PodNamespaces(platform, toolPath, base.toolsDirectory);
    this.level = hasUserNamespace ? 'user-namespaces' : 'namespaces';
    const limited = ['CPU', 'memory'].filter(
      (name) => cgroups !== undefined && !cgroups.missingControllers.includes(name.toLowerCase()),
    );
    this.unenforced = limited.length === 2 ? [] : ['resources'];
    const limits =
      limited.length === 0
        ? 'no limits on CPU and memory'
        : `limits on ${limited.join(' and ')}${limited.length === 1 ? ' only' : ''}`;
    const users = hasUserNamespace ? 'one user' : 'users and capabilities';
    const calls = seccomp === undefined ? 'no seccomp' : 'seccomp';
    this.supportsSeccomp = seccomp !== undefined;
    this.description = `containers have their own files, processes and host name, ${users}, ${calls}, ${limits}`;
  }

  async unsupportedFeatures({ security = {}, mounts = [] }: ContainerConfig): Promise<readonly string[]> {
    const { seccomp, hasUserNamespace } = this.#options;
    const { user, group, supplementalGroups = [], seccompProfile } = security;
    await seccomp?.filterFor(security);
    const others = [user, group, ...supplementalGroups].filter(
      (id) => ![undefined, '', 0, 'root'].includes(id),
    );
    return [
      hasUserNamespace && others.length > 0 && 'users and groups other than root',
      hasUserNamespace &&
        mounts.some(({ propagation }) => propagation === 'Bidirectional') &&
        'Bidirectional mount propagation',
      seccomp === undefined &&
        seccompProfile !== undefined &&
        `the seccomp profile ${seccompProfile} (is perl installed?)`,
      ...mounts.map(({ containerPath }) => isReservedPath(containerPath) && `a mount at ${containerPath}`),
    ].filter((feature) => feature !== false);
  }

  async prepare(plan: ContainerPlan): Promise<PreparedContainer> {
    const spec = await this.#buildSpec(plan);
    const { runDirectory, workingDirectory, environment, privileges } = spec;
    const { filter } = privileges;
    return {
      launch: {
        command: await this.#writeFiles(spec),
        environment: { PATH: this.#options.toolPath },
        workingDirectory: '/',
        prepares: true,
      },
      handle: {
        environment,
        workingDirectory,
        stopSignal: plan.stopSignal,
        boundingSet: privileges.boundingSet,
        noNewPrivileges: privileges.noNewPrivileges,
        ...(filter !== undefined && { filter }),
        runFolder: runDirectory,
        toolsPath,
        ...(spec.cgroup !== undefined && { cgroup: cgroupOf(plan) }),
      },
    };
  }

  async exec(handle: ContainerHandle, program: DetachedProcess, options: ExecOptions): Promise<ChildProcess> {
    const { disk, processes } = this.#platform;
    const { cgroups, toolPath } = this.#options;
    const pid = await this.#firstProcess(program);
    const identity = await readFileIfExists(disk, identityFile(must(handle.runFolder)));
    if (pid === undefined || identity === undefined || identity.length === 0) {
      throw new RuntimeError('NotFound', 'the container has exited');
    }
    const target = {
      handle,
      pid,
      identity: decodeUtf8(identity),
      cgroupDirectories: handle.cgroup === undefined ? [] : (cgroups?.directories(handle.cgroup) ?? []),
      privileges: this.#privileges(must(handle.boundingSet), handle.noNewPrivileges, handle.filter),
    };
    const { command, environment } = buildExecCommand(target, options);
    let firstOutput = '';
    const child = await processes.spawn({
      command,
      environment: { ...environment, PATH: toolPath },
      workingDirectory: '/',
      output: (stream, bytes) => {
        if (firstOutput.length < startErrorLength)
          firstOutput += decodeUtf8(bytes.subarray(0, startErrorLength));
        options.output(stream, bytes);
      },
      interactive: options.interactive,
    });
    const exited = child.exited.then((status) => {
      if (status.exitCode < 126 || !notStarted.test(firstOutput)) return status;
      const message = `cannot start ${options.command[0]}: no such program in the container`;
      throw new RuntimeError('StartFailed', message);
    });
    return { ...child, signal: (signal) => child.signal(signal), exited };
  }

  async signal(handle: ContainerHandle, program: DetachedProcess, action: 'stop' | 'kill'): Promise<void> {
    const { processes } = this.#platform;
    const first = await this.#firstProcess(program);
    if (first === undefined) {
      // The container is still being prepared, or has exited.
      await processes.signal(program.pid, program.startId, 'SIGKILL');
      return;
    }
    const signal = signalWord(action === 'kill' ? 'KILL' : handle.stopSignal);
    await runScript(processes, this.#options.toolPath, `kill -s ${signal} ${first}`);
  }

  async stats(
    containers: ReadonlyMap<string, { readonly handle: ContainerHandle; readonly program: DetachedProcess }>,
  ): Promise<readonly Omit<ContainerStats, 'atMillis'>[]> {
    const { cgroups } = this.#options;
    if (cgroups === undefined) return await this.#processIsolation.stats(containers);
    // Without the memory controller, memory is measured from the processes.
    const measured = cgroups.missingControllers.includes('memory')
      ? await this.#processIsolation.stats(containers)
      : [];
    const stats: Omit<ContainerStats, 'atMillis'>[] = [];
    for (const [containerId, { handle }] of containers) {
      const usage = handle.cgroup === undefined ? undefined : await cgroups.usage(handle.cgroup);
      if (usage === undefined) continue;
      const { workingSetBytes } = measured.find((each) => each.containerId === containerId) ?? usage;
      stats.push({ containerId, ...usage, workingSetBytes });
    }
    return stats;
  }

  async update({ cgroup }: ContainerHandle, resources: ContainerResources): Promise<void> {
    if (cgroup !== undefined) await this.#options.cgroups?.update(cgroup, resources);
  }

  async finish({ cgroup }: ContainerHandle): Promise<{ readonly isOutOfMemory: boolean }> {
    const { cgroups } = this.#options;
    if (cgroups === undefined || cgroup === undefined) return { isOutOfMemory: false };
    const isOutOfMemory = await cgroups.isOutOfMemory(cgroup);
    await cgroups.remove(cgroup);
    return { isOutOfMemory };
  }

  async removePod(pod: PodSandboxConfig): Promise<void> {
    await Promise.all([this.#pods?.remove(pod), this.#options.cgroups?.remove(podCgroupOf(pod))]);
  }

  async #buildSpec(plan: ContainerPlan): Promise<ContainerSpec> {
    const { base, cgroups, seccomp } = this.#options;
    const { pod, config, networkPath } = plan;
    const { security = {}, resources = {} } = config;
    const sysctls = Object.keys(pod.sysctls ?? {});
    if (this.#pods === undefined && sysctls.length > 0) {
      throw new RuntimeError('Unsupported', `cannot set sysctl ${sysctls.join(', ')}: the agent needs root`);
    }
    const runDirectory = await this.#platform.files.resolve(plan.runDirectory);
    const shared = await this.#pods?.ensure(pod, networkPath);
    const cgroup = cgroupOf(plan);
    return {
      base,
      runDirectory,
      root: shared?.rootMountPoint ?? `${runDirectory}/root`,
      layers: plan.layers,
      hostname: pod.hostname ?? pod.name,
      shares: { pid: pod.host?.pid === true, ipc: pod.host?.ipc === true },
      networkPath,
      pod: shared,
      cgroup: cgroups && {
        isUnified: cgroups.isUnified,
        directories: cgroups.directories(cgroup),
        views: cgroups.views(cgroup),
        delegation: cgroups.delegation(cgroup),
        limits: cgroups.limits(cgroup, resources),
        cpuQuota: cgroups.cpuQuota(cgroup, resources),
      },
      oomScoreAdjust: resources.oomScoreAdjust,
      volumes: await prepareVolumes(this.#platform, plan, runDirectory),
      hasTerminal: config.terminal === true,
      isPrivileged: security.privileged === true,
      readOnlyRoot: security.readOnlyRoot === true,
      mustNotBeRoot: security.mustNotBeRoot === true,
      privileges: this.#privileges(
        boundingSet(security, base.capabilityMask),
        security.noNewPrivileges,
        await seccomp?.filterFor(security),
      ),
      user: plan.user,
      supplementalGroups: security.supplementalGroups ?? [],
      workingDirectory: cleanPath(plan.workingDirectory),
      environment: plan.environment,
      command: plan.command,
    };
  }

  #privileges(
    bounding: string,
    noNewPrivileges: boolean | undefined,
    filter: Privileges['filter'],
  ): Privileges {
    const { hasUserNamespace, seccomp } = this.#options;
    return {
      hasUserNamespace,
      boundingSet: bounding,
      noNewPrivileges: noNewPrivileges === true,
      filter,
      capset: seccomp?.capset,
    };
  }

  /** Writes the mount tables and scripts to the run directory, and returns the command that starts them. */
  async #writeFiles(spec: ContainerSpec): Promise<readonly [string, ...string[]]> {
    const { disk, files } = this.#platform;
    const directory = spec.runDirectory;
    const tables = buildMountTables(spec);
    const outside = ['sh', `${directory}/outside.sh`] as const;
    const contents = {
      fstab: tables.system,
      'stage/directories': tables.directories,
      'stage/files': tables.files,
      'inside.sh': insideScript(spec, tables),
      'outside.sh': outsideScript(spec),
      ...(tables.devices.table !== '' && { 'fstab.devices': tables.devices.table }),
      ...(spec.hasTerminal && { 'terminal.sh': `exec ${quoteAll(inTerminal(outside))}\n` }),
    };
    await Promise.all(['layers', 'stage'].map((name) => disk.makeDirectory(`${directory}/${name}`)));
    await Promise.all(tables.layerLinks.map((layer, i) => files.makeLink(`${directory}/layers/${i}`, layer)));
    for (const [name, text] of Object.entries(contents)) await writeText(disk, `${directory}/${name}`, text);
    return spec.hasTerminal ? ['sh', `${directory}/terminal.sh`] : outside;
  }

  /** Returns the host's PID of the container's first process, which is the child of its supervisor. */
  async #firstProcess(program: DetachedProcess): Promise<number | undefined> {
    let pid: number | undefined = program.pid;
    for (let depth = 0; depth <= supervisorDepthMax && pid !== undefined; depth++) {
      const command = await readKernelFile(this.#platform.disk, `/proc/${pid}/cmdline`);
      pid = await this.#firstChild(pid);
      if (command?.split('\0').includes(supervisorName) === true) return pid;
    }
    return undefined;
  }

  async #firstChild(pid: number): Promise<number | undefined> {
    const text = await readKernelFile(this.#platform.disk, `/proc/${pid}/task/${pid}/children`);
    const first = text?.split(' ')[0];
    return first === undefined || first === '' ? undefined : Number(first);
  }
}

function podCgroupOf({ cgroupParent, uid }: PodSandboxConfig): string {
  return cleanPath(cgroupParent ?? `/kubepods/pod${uid}`);
}

function cgroupOf({ pod, id }: ContainerPlan): string {
  return `${podCgroupOf(pod)}/${id}`;
}
