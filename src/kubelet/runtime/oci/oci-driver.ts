import { must } from '../../../base/assert.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ChildProcess, DetachedProcess } from '../../../platform/processes.ts';
import { appArmorProfileName, restoreDefaultProfile } from '../apparmor.ts';
import type { RuntimeFeatures } from '../features.ts';
import { cgroupRoot } from '../isolation/cgroups.ts';
import type { ContainerDriver, StartFiles } from '../isolation/container-driver.ts';
import { buildBundleMountTable } from '../isolation/container-mounts.ts';
import type { ContainerSpec } from '../isolation/container-spec.ts';
import { readKernelFile, rejectNul, runScript } from '../isolation/host-access.ts';
import type { IsolationBase } from '../isolation/isolation-base.ts';
import type { ContainerHandle, ContainerPlan } from '../isolation/isolation.ts';
import { RuntimeError } from '../runtime.ts';
import type { ContainerSecurity, ExecOptions, PodSandboxConfig } from '../runtime.ts';
import type { Seccomp } from '../seccomp/seccomp.ts';
import { buildBundleConfig } from './bundle-config.ts';
import { withDeclaredVolumes } from './declared-volumes.ts';
import { describeDevices, listHostDevices } from './host-devices.ts';
import { mapSources } from './id-mapping.ts';
import { asOwner, enterPodCommand, enterPodFile, exchangeIdsScript } from './mount-owner.ts';
import { runsAsOwner, withOwnerIds, type MountOwner } from './mount-owner.ts';
import { execInContainer } from './oci-exec.ts';
import { containerId, runtimeCommand, stateDirectoryOf, supervision } from './oci-program.ts';
import type { OciContainer, OciProgram } from './oci-program.ts';
import { ensurePauseContainer, pauseConfig, pauseRecordName } from './pause-container.ts';
import { bundleScript, openEndedConfig, startedFile, startedHook, startScript } from './start-scripts.ts';
import { problemOf } from '../../failures.ts';

export interface OciDriverOptions {
  readonly base: IsolationBase;
  /** The host's OCI runtimes. The first one runs the pods that have no RuntimeClass. */
  readonly programs: readonly OciProgram[];
  readonly seccomp: Seccomp | undefined;
  readonly toolPath: string;
  readonly features?: RuntimeFeatures | undefined;
  readonly mountOwner?: MountOwner | undefined;
}

/**
 * Arguments: the state directory, a cgroup directory (may be empty), and the runtime's command. A runtime that was
 * killed during the setup has not recorded its process, so that is found through the cgroup.
 */
const deleteScript = `state=$1 cgroup=$2
shift 2
if [ -e "$state/${containerId}" ]; then "$@" || exit; fi
if [ -d "$cgroup" ]; then
  while read -r pid; do [ "$pid" = 0 ] || kill -9 "$pid"; done <"$cgroup/cgroup.procs"
fi
exit 0`;

/** The delays between checks for the PID file of a container that has just started. */
const pidFileWaitsMillis = [5, 20, 75, 200, 700, 1000];

/** Starts containers with runc or crun. A container's run directory is its bundle. */
export class OciDriver implements ContainerDriver {
  readonly #platform: Platform;
  readonly #options: OciDriverOptions;
  #profileRestore: Promise<void> | undefined;

  constructor(platform: Platform, options: OciDriverOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  async prepare(
    given: ContainerSpec,
    { id, pod, config, declaredVolumes }: ContainerPlan,
  ): Promise<StartFiles> {
    const { processes } = this.#platform;
    const { programs, seccomp, toolPath, mountOwner } = this.#options;
    const isOwner =
      mountOwner !== undefined &&
      (await runsAsOwner(this.#platform, given, pod.sharesProcesses === true, mountOwner));
    const base = isOwner ? { ...given.base, ids: withOwnerIds(given.base.ids, mountOwner) } : given.base;
    const spec = withDeclaredVolumes({ ...given, base }, declaredVolumes);
    const enterPod = isOwner ? enterPodCommand(spec) : [];
    const { security = {} } = config;
    const paths = [spec.workingDirectory, ...spec.volumes.map(({ containerPath }) => containerPath)];
    rejectNul([...spec.command, ...Object.entries(spec.environment).flat(), ...paths].join());
    const { name, path, canKeep } = must(
      programs.find((each) => each.name === (pod.runtimeHandler ?? each.name)),
    );
    await this.#restoreProfile();
    const program = { name, path, ...(spec.cgroup === undefined && { hasNoCgroup: true }) };
    const container = { ...program, stateDirectory: this.#stateDirectory(id) };
    const pause = { ...program, stateDirectory: this.#pauseDirectory(pod) };
    const { layerLinks, system } = buildBundleMountTable(spec);
    const mapped = mapSources(spec, layerLinks);
    const bundle = buildBundleConfig({
      spec: mapped.spec,
      security,
      appArmorProfile: this.#appArmorProfile(security),
      seccomp: await seccomp?.profileFor(security),
      devices: spec.isPrivileged ? await listHostDevices(processes, toolPath) : [],
      granted: await describeDevices(processes, toolPath, config.devices ?? [], spec.user),
      hooks: config.hooks,
      annotations: config.annotations,
      pidNamespacePath:
        pod.sharesProcesses === true ? await this.#ensurePause(pause, spec) : spec.targetPidPath,
      startedHook: startedHook(spec, container),
    });
    const { prefix, flags } = supervision(
      seccomp?.perlCalls?.prctl,
      spec.hasTerminal,
      `${container.stateDirectory}/pid`,
    );
    return {
      layerLinks: mapped.layerLinks,
      script: startScript(spec, container, [...enterPod, ...prefix]),
      files: {
        fstab: system,
        'config.json': openEndedConfig(isOwner ? asOwner(bundle) : bundle),
        'bundle.sh': bundleScript(spec, container, canKeep ? [...flags, '--keep'] : flags, {
          mapSources: mapped.script,
          mapIds: isOwner && exchangeIdsScript(given.base.ids),
        }),
        ...(isOwner && { [enterPodFile]: JSON.stringify(enterPod) }),
      },
      handle: { oci: container, firstHostId: pod.firstHostId },
    };
  }

  async exec(handle: ContainerHandle, program: DetachedProcess, options: ExecOptions): Promise<ChildProcess> {
    const { seccomp, toolPath, mountOwner } = this.#options;
    if ((await this.firstProcess(program, handle)) === undefined)
      throw new RuntimeError('NotFound', 'the container is not running');
    await this.#restoreProfile();
    const container = await this.#locate(must(handle.oci));
    const entry =
      mountOwner && (await readKernelFile(this.#platform.disk, `${handle.runFolder}/${enterPodFile}`));
    const enterPod = JSON.parse(entry ?? '[]') as readonly string[];
    const target = { handle, container, enterPod, toolPath, prctl: seccomp?.perlCalls?.prctl };
    return await execInContainer(this.#platform, target, options);
  }

  async firstProcess(
    { pid, startId }: DetachedProcess,
    { oci }: ContainerHandle,
  ): Promise<number | undefined> {
    const { disk, processes } = this.#platform;
    const first = /"pid":\s*([1-9]\d*)/.exec((await readKernelFile(disk, startedFile(must(oci)))) ?? '')?.[1];
    if (first !== undefined) await this.#waitForPidFile(must(oci));
    // The launched script exits with the container. After that, the PID may belong to another process.
    return first !== undefined && (await processes.isAlive(pid, startId)) ? Number(first) : undefined;
  }

  /** Kills the container's remaining processes, and removes its cgroups and its state. */
  async delete(container: OciContainer, cgroupDirectory = ''): Promise<void> {
    const { disk, logger, processes } = this.#platform;
    const { stateDirectory } = container;
    const command = runtimeCommand(await this.#locate(container), 'delete', '--force', containerId);

    const { exitCode, stderr } = await runScript(
      processes,
      this.#options.toolPath,
      deleteScript,
      stateDirectory,
      cgroupDirectory,
      ...command,
    );
    const problem = exitCode === 0 ? await disk.removeTree(stateDirectory).catch(problemOf) : stderr;
    if (problem !== undefined) logger.warn('failed to delete an OCI container', { stateDirectory, problem });
  }

  /** Removes the pause container, and the pod's cgroup from all v1 hierarchies, where the runtime created it. */
  async removePod(pod: PodSandboxConfig, cgroup: string): Promise<void> {
    const { disk, files } = this.#platform;
    const record = await readKernelFile(disk, `${this.#pauseDirectory(pod)}/${pauseRecordName}`);
    if (record !== undefined) await this.delete(JSON.parse(record) as OciContainer);
    if (!(await disk.exists(`${cgroupRoot}/devices${cgroup}`))) return;
    // A cgroup that is missing or still busy is harmless.
    const remove = (name: string) => files.removeDirectory(`${cgroupRoot}/${name}${cgroup}`).catch(problemOf);
    await Promise.all((await disk.list(cgroupRoot)).map(remove));
  }

  /**
   * runc 1.1 runs the poststart hook before it releases the first process, and writes the PID file afterwards. If the
   * process is killed in between, runc fails and the exit code is lost.
   */
  async #waitForPidFile({ stateDirectory }: OciContainer): Promise<void> {
    const { clock, disk } = this.#platform;
    for (const waitMillis of pidFileWaitsMillis) {
      if (await disk.exists(`${stateDirectory}/pid`)) return;
      await clock.sleep(waitMillis);
    }
  }

  async #ensurePause(pause: OciContainer, spec: ContainerSpec): Promise<string> {
    const { seccomp, toolPath } = this.#options;
    const profile = await seccomp?.profileFor({
      seccompProfile: 'RuntimeDefault',
      dropCapabilities: ['ALL'],
    });
    const config = pauseConfig(spec, profile, this.#appArmorProfile({}));
    return await ensurePauseContainer(this.#platform.processes, toolPath, pause, config);
  }

  /** The runtime applies the profile to each process that it starts. Concurrent callers share one run of the parser. */
  async #restoreProfile(): Promise<void> {
    const { features, toolPath } = this.#options;
    if (features?.appArmor !== true) return;
    this.#profileRestore ??= restoreDefaultProfile(this.#platform, toolPath).finally(() => {
      this.#profileRestore = undefined;
    });
    await this.#profileRestore;
  }

  #appArmorProfile(security: ContainerSecurity): string | undefined {
    return this.#options.features?.appArmor === true ? appArmorProfileName(security) : undefined;
  }

  /** Finds the container's runtime again if an upgrade has moved it. */
  async #locate(container: OciContainer): Promise<OciContainer> {
    if (await this.#platform.disk.exists(container.path)) return container;
    const { path } = this.#options.programs.find(({ name }) => name === container.name) ?? container;
    return { ...container, path };
  }

  #pauseDirectory({ uid }: PodSandboxConfig): string {
    return this.#stateDirectory(`pod${uid}`);
  }

  #stateDirectory(id: string): string {
    return stateDirectoryOf(this.#options.base.toolsDirectory, id);
  }
}
