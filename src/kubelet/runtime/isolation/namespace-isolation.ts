import { must } from '../../../base/assert.ts';
import { fnv1a64 } from '../../../base/hash.ts';
import { cleanPath } from '../../../base/paths.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ChildProcess, DetachedProcess } from '../../../platform/processes.ts';
import { OciDriver } from '../oci/oci-driver.ts';
import type { OciDriverOptions } from '../oci/oci-driver.ts';
import { isAddOnRuntime } from '../oci/oci-program.ts';
import { RuntimeError } from '../runtime.ts';
import type {
  ContainerConfig,
  ContainerResources,
  ContainerSecurity,
  ContainerStats,
  ExecOptions,
  PodSandboxConfig,
} from '../runtime.ts';
import { inTerminal, quoteAll, signalNameOf } from '../../../base/shell.ts';
import { boundingSet, hasCapability } from './capabilities.ts';
import type { ContainerDriver, StartFiles } from './container-driver.ts';
import { maskFile } from './container-spec.ts';
import type { ContainerSpec } from './container-spec.ts';
import { isReservedPath, prepareVolumes } from './container-volumes.ts';
import { runScript, writeText } from './host-access.ts';
import { inspectHostImage, type HostImageOptions } from './host-image.ts';
import { explainMissingId, hasId } from './id-maps.ts';
import type {
  ContainerHandle,
  ContainerPlan,
  Isolation,
  IsolationLevel,
  PreparedContainer,
} from './isolation.ts';
import { withOwnerIds } from '../oci/mount-owner.ts';
import { oneUserCause } from './lookup-scripts.ts';
import { unsupportedPodFeatures } from './pod-features.ts';
import { PodNamespaces } from './pod-namespaces.ts';
import { ProcessIsolation } from './process-isolation.ts';
import { ScriptDriver } from './script-driver.ts';
import type { ScriptDriverOptions } from './script-driver.ts';

/** Kills the processes whose root is a mount of the source `$1`. It repeats, because they may fork meanwhile. */
const killByRootScript = `for round in 1 2 3 4 5 6 7 8; do
  pids=$(grep -lsF " - overlay $1 " /proc/[0-9]*/mountinfo | cut -d/ -f3)
  [ -n "$pids" ] || break
  kill -s KILL $pids
done`;
/** Matches what programs print when they change to a user, or give a file to one, that does not exist. */
const failedIdChange =
  /(chown|chgrp|ownership|set(e|re|res)?[ug]id|(set|init) ?groups|switching to).*(invalid argument|not permitted)/i;

export interface NamespaceIsolationOptions
  extends OciDriverOptions, HostImageOptions, Pick<ScriptDriverOptions, 'cgroups'> {
  readonly level: Exclude<IsolationLevel, 'process'>;
}

/**
 * Runs a container as a process tree with its own root and cgroups. A running container stays with the driver that
 * started it, so it survives an upgrade or a change of the level.
 */
export class NamespaceIsolation implements Isolation {
  readonly level: NamespaceIsolationOptions['level'];
  readonly description: string;
  readonly unenforced: readonly 'resources'[];
  readonly features: Isolation['features'];
  readonly expectsCgroups: boolean;
  readonly explainFailure: Isolation['explainFailure'];
  readonly supportsSeccomp: boolean;
  readonly supportsImages = true;
  readonly #platform: Platform;
  readonly #options: NamespaceIsolationOptions;
  readonly #processIsolation: ProcessIsolation;
  readonly #pods: PodNamespaces | undefined;
  readonly #oci: OciDriver;
  readonly #scripts: ScriptDriver;

  constructor(platform: Platform, options: NamespaceIsolationOptions) {
    const { base, cgroups, level, programs, seccomp, toolPath } = options;
    const hasUserNamespace = level === 'user-namespaces';
    const hasOneUser = hasUserNamespace || base.ids.hasOneUser;
    this.#platform = platform;
    this.#options = options;
    this.#processIsolation = new ProcessIsolation(platform);
    this.#pods = hasUserNamespace ? undefined : new PodNamespaces(platform, toolPath, base.toolsDirectory);
    this.#oci = new OciDriver(platform, options);
    this.#scripts = new ScriptDriver(platform, { ...options, hasUserNamespace, hasOneUser });
    this.level = level;
    this.features = options.features;
    this.expectsCgroups = !hasUserNamespace && (cgroups !== undefined || base.ids.isInitial);
    const cause = hasUserNamespace ? oneUserCause : explainMissingId(base.ids);
    const explain = (log: string): string | undefined =>
      failedIdChange.test(log) ? `the log shows a failed change of a user or an owner; ${cause}` : undefined;
    this.explainFailure = hasOneUser ? explain : undefined;
    const limited = ['CPU', 'memory'].filter(
      (name) => cgroups !== undefined && !cgroups.missingControllers.includes(name.toLowerCase()),
    );
    this.unenforced = limited.length === 2 ? [] : ['resources'];
    const limits =
      limited.length === 0
        ? 'no limits on CPU and memory'
        : `limits on ${limited.join(' and ')}${limited.length === 1 ? ' only' : ''}`;
    const users = hasOneUser ? 'one user' : 'users and capabilities';
    this.supportsSeccomp = (level === 'oci' ? seccomp : seccomp?.perlCalls) !== undefined;
    const calls = this.supportsSeccomp ? 'seccomp' : 'no seccomp';
    const program = level === 'oci' ? programs[0] : undefined;
    // `checkOciRuntime` reads this part.
    const runtime = program ? `run through ${program.name} ${program.version} (${program.path}) and ` : '';
    this.description = `containers ${runtime}have their own files, processes and host name, ${users}, ${calls}, ${limits}`;
  }

  async unsupportedFeatures(
    { security = {}, mounts = [], devices = [], terminal }: ContainerConfig,
    pod: PodSandboxConfig,
  ): Promise<readonly string[]> {
    const { seccomp, level, programs } = this.#options;
    const hasUserNamespace = level === 'user-namespaces';
    const handlers = level === 'oci' ? [...new Set(programs.map(({ name }) => name))] : [];
    const { seccompProfile } = security;
    await (level === 'oci' ? seccomp?.profileFor(security) : seccomp?.filterFor(security));
    return [
      ...unsupportedPodFeatures(pod, handlers),
      // Both need a runtime that stays in the foreground, which `create` does not.
      (terminal === true || seccomp?.perlCalls === undefined) &&
        programs.some((program) => program.name === pod.runtimeHandler && isAddOnRuntime(program)) &&
        `the handler "${pod.runtimeHandler}" with a terminal or on a host without perl (needs containerd)`,
      this.#unsupportedIds(security),
      (hasUserNamespace || pod.firstHostId !== undefined) &&
        mounts.some(({ propagation }) => propagation === 'Bidirectional') &&
        'Bidirectional mount propagation in a user namespace',
      level !== 'oci' && pod.firstHostId !== undefined && 'hostUsers: false',
      !this.supportsSeccomp &&
        seccompProfile !== undefined &&
        `the seccomp profile ${seccompProfile} (is perl installed?)`,
      // A read-only mount does not prevent writes to a device.
      ...devices.map(
        ({ containerPath, permissions }) =>
          level !== 'oci' &&
          !permissions.includes('w') &&
          `a read-only device at ${containerPath} (install runc or crun)`,
      ),
      ...[...mounts, ...devices].map(
        ({ containerPath }) => isReservedPath(containerPath) && `a mount at ${containerPath}`,
      ),
    ].filter((feature) => feature !== false);
  }

  /** The start script checks the IDs that come from the image. */
  #unsupportedIds({ user, group, supplementalGroups = [] }: ContainerSecurity): string | false {
    const { base, mountOwner } = this.#options;
    // If the container turns out to have none of the owner's mounts, the start script rejects these IDs.
    const isOwner = mountOwner !== undefined && user === mountOwner.uid;
    const ids = isOwner ? withOwnerIds(base.ids, mountOwner) : base.ids;
    const groups = [group, ...supplementalGroups];
    if (this.level === 'user-namespaces')
      return ![user, ...groups].every(isRoot) && `users and groups other than root (${oneUserCause})`;
    const missing = [
      ...(typeof user === 'number' && !hasId(ids.users, user) ? [`user ${user}`] : []),
      ...groups.flatMap((id) => (typeof id === 'number' && !hasId(ids.groups, id) ? [`group ${id}`] : [])),
    ];
    if (ids.isInitial || missing.length === 0) return false;
    return `${[...new Set(missing)].join(' and ')} (${explainMissingId(ids)})`;
  }

  createUserNamespace(pod: PodSandboxConfig): Promise<string> {
    return must(this.#pods).createUserNamespace(pod);
  }

  async pruneUserNamespaces(kept: readonly PodSandboxConfig[]): Promise<void> {
    await this.#pods?.pruneUserNamespaces(kept);
  }

  async prepare(plan: ContainerPlan): Promise<PreparedContainer> {
    const spec = await this.#buildSpec(plan);
    const { runDirectory, workingDirectory, environment } = spec;
    const start = await (this.level === 'oci' ? this.#oci : this.#scripts).prepare(spec, plan);
    return {
      launch: {
        command: await this.#writeFiles(spec, start),
        environment: { PATH: this.#options.toolPath },
        workingDirectory: '/',
        prepares: true,
      },
      handle: {
        environment,
        workingDirectory,
        stopSignal: plan.stopSignal,
        runFolder: runDirectory,
        ...start.handle,
        ...(spec.cgroup !== undefined && { cgroup: cgroupOf(plan) }),
        ...(this.#needsRootSource(plan) && { rootSource: spec.rootSource }),
      },
    };
  }

  exec(handle: ContainerHandle, program: DetachedProcess, options: ExecOptions): Promise<ChildProcess> {
    return this.#driverOf(handle).exec(handle, program, options);
  }

  async signal(handle: ContainerHandle, program: DetachedProcess, action: 'stop' | 'kill'): Promise<void> {
    // The container was started at the level `process`.
    if (handle.runFolder === undefined) return await this.#processIsolation.signal(handle, program, action);
    const { processes } = this.#platform;
    const first = await this.#driverOf(handle).firstProcess(program, handle);
    if (first === undefined) {
      // The container is still being prepared, or has exited.
      await processes.signal(program.pid, program.startId, 'SIGKILL');
      return;
    }
    must(processes.signalProcess)(first, action === 'kill' ? 'KILL' : signalNameOf(handle.stopSignal));
    if (action === 'kill' && handle.cgroup !== undefined) await this.#options.cgroups?.kill(handle.cgroup);
  }

  async stats(
    containers: ReadonlyMap<string, { readonly handle: ContainerHandle; readonly program: DetachedProcess }>,
  ): Promise<readonly Omit<ContainerStats, 'atMillis'>[]> {
    const { cgroups } = this.#options;
    if (cgroups === undefined) return await this.#measureProcesses(containers);
    // Without the memory controller, memory is measured from the processes.
    const measured = cgroups.missingControllers.includes('memory')
      ? await this.#measureProcesses(containers)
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

  /** Measures the process group of each container. An OCI runtime starts a new one with the first process. */
  async #measureProcesses(containers: Parameters<Isolation['stats']>[0]): ReturnType<Isolation['stats']> {
    const leaders = new Map<string, { readonly program: Pick<DetachedProcess, 'pid'> }>();
    for (const [id, { handle, program }] of containers) {
      const pid = handle.oci === undefined ? program.pid : await this.#oci.firstProcess(program, handle);
      if (pid !== undefined) leaders.set(id, { program: { pid } });
    }
    return await this.#processIsolation.stats(leaders);
  }

  async update({ cgroup }: ContainerHandle, resources: ContainerResources): Promise<void> {
    if (cgroup !== undefined) await this.#options.cgroups?.update(cgroup, resources);
  }

  async finish({ cgroup, oci, rootSource }: ContainerHandle): Promise<{ readonly isOutOfMemory: boolean }> {
    const { cgroups, toolPath } = this.#options;
    if (rootSource !== undefined)
      await runScript(this.#platform.processes, toolPath, killByRootScript, rootSource);
    // With a shared PID namespace, other processes outlive the first one.
    if (cgroup !== undefined) await cgroups?.kill(cgroup);
    const isOutOfMemory = cgroup !== undefined && (await cgroups?.isOutOfMemory(cgroup)) === true;
    if (oci !== undefined) await this.#oci.delete(oci, cgroup && cgroups?.directories(cgroup)[0]);
    if (cgroup !== undefined) await cgroups?.remove(cgroup);
    return { isOutOfMemory };
  }

  async removePod(pod: PodSandboxConfig): Promise<void> {
    await this.#oci.removePod(pod, podCgroupOf(pod));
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
    const shared = await this.#pods?.prepare(pod, networkPath);
    const cgroup = cgroupOf(plan);
    const isInUserNamespace = this.level === 'user-namespaces' || !base.ids.isInitial;
    return {
      base,
      runDirectory,
      root: shared?.rootMountPoint ?? `${runDirectory}/root`,
      rootSource: this.#needsRootSource(plan) ? `drydock-${fnv1a64(runDirectory).toString(16)}` : 'overlay',
      layers: plan.layers,
      hostImage:
        plan.layers === undefined
          ? await inspectHostImage(this.#platform, this.#options, isInUserNamespace)
          : undefined,
      hostname: pod.hostname ?? pod.name,
      shares: { pid: pod.host?.pid === true, ipc: pod.host?.ipc === true },
      networkPath,
      targetPidPath: plan.target && (await this.#findPidNamespace(plan.target)),
      pod: shared,
      cgroup: cgroups && {
        path: cgroup,
        hasMemory: !cgroups.missingControllers.includes('memory'),
        isUnified: cgroups.isUnified,
        directories: cgroups.directories(cgroup),
        views: cgroups.views(cgroup),
        delegation: cgroups.delegation(cgroup),
        limits: cgroups.limits(cgroup, resources),
        cpuQuota: cgroups.cpuQuota(cgroup, resources),
      },
      oomScoreAdjust: resources.oomScoreAdjust,
      volumes: await prepareVolumes(
        this.#platform,
        plan,
        runDirectory,
        this.level === 'oci' ? [] : (config.devices ?? []),
      ),
      hasTerminal: config.terminal === true,
      isPrivileged: security.privileged === true,
      canCreateDevices: hasCapability(security, 'MKNOD'),
      readOnlyRoot: security.readOnlyRoot === true,
      mustNotBeRoot: security.mustNotBeRoot === true,
      privileges: this.#scripts.privileges(
        boundingSet(security, base.capabilityMask),
        security.noNewPrivileges,
        this.level === 'oci' ? undefined : await seccomp?.filterFor(security),
      ),
      user: plan.user,
      supplementalGroups: security.supplementalGroups ?? [],
      hasStrictGroups: security.hasStrictGroups === true,
      workingDirectory: cleanPath(plan.workingDirectory),
      environment: plan.environment,
      command: plan.command,
    };
  }

  #needsRootSource({ pod, target }: ContainerPlan): boolean {
    const sharesPids = pod.host?.pid === true || pod.sharesProcesses === true || target !== undefined;
    return sharesPids && this.#options.cgroups === undefined;
  }

  async #findPidNamespace({ handle, program }: NonNullable<ContainerPlan['target']>): Promise<string> {
    const pid = await this.#driverOf(handle).firstProcess(program, handle);
    if (pid === undefined) throw new RuntimeError('NotFound', 'the target container has exited');
    return `/proc/${pid}/ns/pid`;
  }

  /** Writes the mount tables and scripts to the run directory, and returns the command that starts them. */
  async #writeFiles(spec: ContainerSpec, start: StartFiles): Promise<readonly [string, ...string[]]> {
    const { disk, files } = this.#platform;
    const directory = spec.runDirectory;
    const outside = ['sh', `${directory}/outside.sh`] as const;
    const contents = {
      ...start.files,
      'outside.sh': start.script,
      ...(spec.hostImage !== undefined && { [maskFile]: '' }),
      ...(spec.hasTerminal && { 'terminal.sh': `exec ${quoteAll(inTerminal(outside))}\n` }),
    };
    await disk.makeDirectory(`${directory}/layers`);
    if (spec.hostImage !== undefined) await disk.makeDirectory(`${directory}/host`);
    await Promise.all(start.layerLinks.map((layer, i) => files.makeLink(`${directory}/layers/${i}`, layer)));
    for (const [name, text] of Object.entries(contents)) await writeText(disk, `${directory}/${name}`, text);
    return spec.hasTerminal ? ['sh', `${directory}/terminal.sh`] : outside;
  }

  #driverOf({ oci }: ContainerHandle): ContainerDriver {
    return oci === undefined ? this.#scripts : this.#oci;
  }
}

function isRoot(id: string | number | undefined): boolean {
  return [undefined, '', 0, '0', 'root'].includes(id);
}

function podCgroupOf({ cgroupParent, uid }: PodSandboxConfig): string {
  return cleanPath(cgroupParent ?? `/kubepods/pod${uid}`);
}

function cgroupOf({ pod, id }: ContainerPlan): string {
  return `${podCgroupOf(pod)}/${id}`;
}
