/**
 * Implements `Runtime` on a CRI runtime such as containerd or CRI-O (runtime.v1 over a Unix socket).
 *
 * The only state on disk is the logs, which the runtime writes, and the mount points of image volumes.
 * Everything else is read from the runtime. Support for a method is detected by calling it. The version is
 * checked only for fields that old runtimes ignore silently (image-volumes.ts).
 *
 * Invariants:
 * - C1: Containers keep running without the agent. `shutdown` does not stop them.
 * - C2: Only sandboxes and containers with this node's label are listed, stopped or removed.
 * - C3: Failures reject with a RuntimeError that contains the method name and the runtime's message.
 */

import { entriesOf } from '../../../grpc/message-type.ts';
import { compareStrings } from '../../../base/order.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { isAppArmorEnabled } from '../apparmor.ts';
import type { LogBounds } from '../container-log.ts';
import { HostLogs, podLogName } from '../host-logs.ts';
import { Cgroups, type CgroupDriver } from '../isolation/cgroups.ts';
import { logFileAt, removeLog } from '../log-files.ts';
import { readContainerLog } from '../log-reader.ts';
import { measureLog } from '../log-usage.ts';
import { noRegistries, type Registries } from '../images/registries.ts';
import { ociOnlyFeatures } from '../oci-only.ts';
import { supportsCdi } from './cdi-support.ts';
import { pullAttempts } from './pull-credentials.ts';
import { PullLocks, reportCancellation } from '../pull-locks.ts';
import { RuntimeError } from '../runtime.ts';
import type {
  AttachOptions,
  ContainerConfig,
  ContainerProcess,
  ContainerResources,
  ContainerStats,
  ExecOptions,
  ImageFilesystem,
  LogOptions,
  PodSandbox,
  PodSandboxConfig,
  PullOptions,
  Runtime,
  RuntimeContainer,
  RuntimeImage,
  RuntimeVersion,
} from '../runtime.ts';
import {
  annotations,
  containerMessage,
  labels,
  resourcesMessage,
  sandboxMessage,
  valueOf,
} from './configs.ts';
import { ContainerTable, millisOf, ignoreNotFound } from './container-table.ts';
import { ContainerWatch } from './container-watch.ts';
import { readSeLinuxMode } from '../selinux.ts';
import { CriClient } from './cri-client.ts';
import { openExecSession } from './exec-session.ts';
import { ImageVolumes } from './image-volumes.ts';
import { LogRotation } from './log-rotation.ts';
import { cgroupDriver, sandboxState } from './messages.ts';

export interface CriRuntimeOptions {
  /** Absolute path of the runtime's Unix socket. */
  readonly socket: string;
  readonly nodeName: string;
  /**
   * The absolute path of the container logs. Image volumes are mounted next to it, in `PATH-image-volumes`.
   */
  readonly logDirectory: string;
  /**
   * The host's /var/log, if container logs belong there. A pod's directory in `logDirectory` then only records that
   * its logs are this node's, and holds the logs of containers that an earlier release started.
   */
  readonly logRoot?: string | undefined;
  /** The node's address, which host-network pods share. */
  readonly hostIP: string;
  /** The size and number of a container's log files. The runtime has its own limit for lines. */
  readonly logBounds?: LogBounds | undefined;
  /** Supplies the node's credentials. The runtime has its own configuration of mirrors and CAs. */
  readonly registries?: Registries | undefined;
}

/** The timeout of an image pull, long enough for a large image on a slow link. */
const pullMillisMax = 30 * 60_000;

/**
 * @example
 * const runtime = await CriRuntime.open(platform, { socket: '/run/containerd/containerd.sock', … });
 */
export class CriRuntime implements Runtime {
  readonly #platform: Platform;
  readonly #options: CriRuntimeOptions;
  readonly #client: CriClient;
  readonly #table: ContainerTable;
  readonly #logs: LogRotation;
  readonly #hostLogs: HostLogs | undefined;
  readonly #watch: ContainerWatch;
  readonly #imageVolumes: ImageVolumes;
  readonly #pullLocks = new PullLocks();
  readonly #listeners = new Set<(podUid: string) => void>();
  /** Sandbox creations in progress, by pod UID. */
  readonly #starting = new Map<string, Promise<string>>();
  /** Sandbox IPs by sandbox ID. They never change, so they are cached. */
  readonly #addresses = new Map<string, string>();
  #cgroupDriver: CgroupDriver = 'cgroupfs';
  /** Whether the host has cgroup v2 with the memory controller. */
  #hasCgroupV2 = false;
  #watching: AbortController | undefined;

  /** Connects to the runtime. Rejects with 'Unavailable' if it does not respond or is not ready. */
  static async open(platform: Platform, options: CriRuntimeOptions): Promise<CriRuntime> {
    const runtime = new CriRuntime(platform, options);
    try {
      const { networkProblem: problem } = await runtime.check();
      if (problem !== undefined)
        platform.logger.warn('container runtime has no pod network, only hostNetwork pods can run', {
          problem,
        });
      runtime.#cgroupDriver = await runtime.#findCgroupDriver();
      const cgroups = await Cgroups.detect(platform);
      runtime.#hasCgroupV2 = cgroups?.isUnified === true && !cgroups.missingControllers.includes('memory');
      await runtime.#table.refresh();
      await runtime.#removeOrphanedLogs();
    } catch (error) {
      runtime.#client.close();
      throw error;
    }
    return runtime;
  }

  private constructor(platform: Platform, options: CriRuntimeOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#client = new CriClient(platform, options.socket);
    this.#table = new ContainerTable(this.#client, options.nodeName, (podUid) => {
      for (const listener of this.#listeners) listener(podUid);
    });
    this.#logs = new LogRotation(platform, this.#client, this.#table, options.logBounds);
    this.#hostLogs = options.logRoot === undefined ? undefined : new HostLogs(platform, options.logRoot);
    this.#watch = new ContainerWatch(platform, this.#client, this.#table, this.#logs);
    this.#imageVolumes = new ImageVolumes(platform, this.#client, `${options.logDirectory}-image-volumes`);
  }

  get cgroupDriver(): CgroupDriver {
    return this.#cgroupDriver;
  }

  async version(): Promise<RuntimeVersion> {
    const { runtimeName, runtimeVersion } = await this.#client.call('Version', {});
    const status = await this.#client.call('Status', { verbose: true });
    const features = {
      handlers: status.runtimeHandlers
        .flatMap((handler) => (handler.features ? { name: handler.name, features: handler.features } : []))
        .toSorted((a, b) => compareStrings(a.name, b.name)),
      supplementalGroupsPolicy: status.features?.supplementalGroupsPolicy === true,
      appArmor: await isAppArmorEnabled(this.#platform.disk),
      seLinux:
        /"enableSelinux":\s*true/.test(valueOf(status.info, 'config') ?? '') &&
        (await readSeLinuxMode(this.#platform.disk)) !== 'disabled',
    };
    return { runtimeName, runtimeVersion, features };
  }

  // ── Sandboxes ───────────────────────────────────────────────────────────────────────────────────

  runPodSandbox(config: PodSandboxConfig): Promise<string> {
    const { uid } = config;
    return this.#starting.getOrInsertComputed(uid, () =>
      this.#runPodSandbox(config).finally(() => this.#starting.delete(uid)),
    );
  }

  async #runPodSandbox(config: PodSandboxConfig): Promise<string> {
    const [known] = await this.#sandboxes({ [labels.podUid]: config.uid });
    if (known !== undefined) return known.id;
    const logDirectory = this.#logDirectoryOf(config);
    await this.#platform.disk.makeDirectory(this.#ownDirectoryOf(config));
    const own = { node: this.#options.nodeName, logDirectory, cgroupDriver: this.#cgroupDriver };
    const request = { config: sandboxMessage(config, own), runtimeHandler: config.runtimeHandler };
    return (await this.#client.call('RunPodSandbox', request)).podSandboxId;
  }

  async stopPodSandbox(sandboxId: string): Promise<void> {
    await ignoreNotFound(this.#client.call('StopPodSandbox', { podSandboxId: sandboxId }));
    this.#watch.notify();
  }

  async removePodSandbox(sandboxId: string): Promise<void> {
    const sandbox = (await this.listPodSandbox()).find(({ id }) => id === sandboxId);
    if (sandbox === undefined) return;
    await this.stopPodSandbox(sandboxId);
    // Release the volumes before removing the sandbox, so that a failure is retried.
    await this.#imageVolumes.release(sandboxId);
    const containers = (await this.#table.list()).filter((each) => each.sandboxId === sandboxId);
    await this.#hostLogs?.removePod(sandbox.config, containers);
    await ignoreNotFound(this.#client.call('RemovePodSandbox', { podSandboxId: sandboxId }));
    this.#addresses.delete(sandboxId);
    await this.#platform.disk.removeTree(this.#ownDirectoryOf(sandbox.config));
    this.#watch.notify();
  }

  async networkPath(podSandboxId: string): Promise<string | undefined> {
    const response = await ignoreNotFound(
      this.#client.call('PodSandboxStatus', { podSandboxId, verbose: true }),
    );
    // CRI has no field for the network namespace, so parse the verbose status. Use the path instead of a PID,
    // because a PID could be reused.
    return /"type":"network","path":"([^"]+)"/.exec(valueOf(response?.info ?? [], 'info') ?? '')?.[1];
  }

  async listPodSandbox(): Promise<readonly PodSandbox[]> {
    const items = await this.#sandboxes({});
    const sandboxes = await Promise.all(
      items.map(async ({ id, state, createdAt, ...item }) => ({
        id,
        config: JSON.parse(valueOf(item.annotations, annotations.config) ?? '{}') as PodSandboxConfig,
        state: state === sandboxState.values.READY ? ('Ready' as const) : ('NotReady' as const),
        ip: await this.#addressOf(id, state === sandboxState.values.READY),
        createdAtMillis: millisOf(createdAt),
      })),
    );
    return sandboxes.toSorted((a, b) => compareStrings(a.id, b.id));
  }

  // ── Images ──────────────────────────────────────────────────────────────────────────────────────

  async pullImage(image: string, options: PullOptions = {}): Promise<string> {
    const known = options.always === true ? undefined : await this.#imageStatus(image);
    if (known !== undefined) return known.id;
    if (options.never === true) throw new RuntimeError('ImagePull', `image "${image}" is not on this node`);
    await options.pulling?.();
    return await reportCancellation(image, options.signal, this.#pullWithinBound(image, options));
  }

  /** An image that is present needs no download slot, because its pull is usually one request. */
  async #pullWithinBound(image: string, options: PullOptions): Promise<string> {
    const pull = (): Promise<string> => this.#pullFromRegistry(image, options);
    const isPresent = async (): Promise<boolean> => (await this.#imageStatus(image)) !== undefined;
    if (await isPresent()) return await pull();
    // Another pod may have pulled the image during the wait. This pod's credentials must still be verified.
    const id = await this.#pullLocks.download(image, options.signal, async () =>
      (await isPresent()) ? undefined : await pull(),
    );
    return id ?? (await pull());
  }

  async #pullFromRegistry(image: string, { keyring, signal }: PullOptions): Promise<string> {
    const reasons = new Set<string>();
    for (const auth of pullAttempts(this.#options.registries ?? noRegistries, image, keyring)) {
      signal?.throwIfAborted();
      try {
        return (await this.#client.call('PullImage', { image: { image }, auth }, pullMillisMax, signal))
          .imageRef;
      } catch (error) {
        if (!(error instanceof RuntimeError)) throw error;
        reasons.add(error.message);
      }
    }
    throw new RuntimeError('ImagePull', `failed to pull image "${image}": ${[...reasons].join(' | ')}`);
  }

  async listImages(): Promise<readonly RuntimeImage[]> {
    const { images } = await this.#client.call('ListImages', {});
    return images
      .map(({ id, repoTags, repoDigests, size, pinned }) => ({
        id,
        tags: repoTags,
        digests: repoDigests,
        sizeBytes: size,
        pinned,
      }))
      .toSorted((a, b) => compareStrings(a.id, b.id));
  }

  async removeImage(image: string): Promise<void> {
    await ignoreNotFound(this.#client.call('RemoveImage', { image: { image } }));
  }

  async imageFsInfo(): Promise<ImageFilesystem | undefined> {
    const [usage] = (await this.#client.call('ImageFsInfo', {})).imageFilesystems;
    if (usage === undefined) return undefined;
    return { path: usage.fsId?.mountpoint ?? '', usedBytes: usage.usedBytes?.value ?? 0 };
  }

  // ── Containers ──────────────────────────────────────────────────────────────────────────────────

  async resolvesCdi(): Promise<boolean> {
    const { info } = await this.#client.call('Status', { verbose: true });
    return supportsCdi(await this.version(), valueOf(info, 'config') ?? '');
  }

  async createContainer(sandboxId: string, config: ContainerConfig): Promise<string> {
    const sandbox = (await this.listPodSandbox()).find(({ id }) => id === sandboxId);
    if (sandbox === undefined) throw new RuntimeError('NotFound', `sandbox ${sandboxId} not found`);
    if (sandbox.state !== 'Ready') throw new RuntimeError('NotFound', `sandbox ${sandboxId} is stopped`);
    if (config.stopSignal !== undefined) {
      // Newer CRI versions have a field for it, but older runtimes would ignore that field silently.
      const message = `lifecycle.stopSignal ${config.stopSignal} is not supported on this node: containerd uses the image's stop signal`;
      throw new RuntimeError('Unsupported', message);
    }
    const [feature] = ociOnlyFeatures(config, 'needs containerd 1.7.2 or later with enable_cdi');
    if (feature !== undefined) throw new RuntimeError('Unsupported', `this node does not support ${feature}`);
    const imageRef = await this.pullImage(config.image);
    const image = await this.#imageStatus(imageRef);
    if (image === undefined)
      throw new RuntimeError('ImagePull', `image "${config.image}" was removed after it was pulled`);
    const { nodeName } = this.#options;
    const logDirectory = this.#logDirectoryOf(sandbox.config);
    await (this.#hostLogs?.makeDirectory(sandbox.config, config.name) ??
      this.#platform.disk.makeDirectory(`${logDirectory}/${config.name}`));
    const mounts = await this.#imageVolumes.prepare(sandboxId, config.mounts ?? []);
    const { containerId } = await this.#client.call('CreateContainer', {
      podSandboxId: sandboxId,
      config: containerMessage({ ...config, mounts }, sandbox.config, {
        node: nodeName,
        logPath: `${config.name}/${config.attempt}.log`,
        imageRef,
        imageUser: { uid: image.uid?.value, name: image.username },
        hasCgroupV2: this.#hasCgroupV2,
      }),
      sandboxConfig: sandboxMessage(sandbox.config, {
        node: nodeName,
        logDirectory,
        cgroupDriver: this.#cgroupDriver,
      }),
    });
    await this.#hostLogs?.link(sandbox.config, {
      id: containerId,
      name: config.name,
      attempt: config.attempt,
    });
    return containerId;
  }

  async updateContainerResources(containerId: string, resources: ContainerResources): Promise<void> {
    const { state } = await this.containerStatus(containerId);
    if (state === 'Exited') throw new RuntimeError('NotFound', `container ${containerId} has exited`);
    await this.#client.call('UpdateContainerResources', {
      containerId,
      linux: resourcesMessage(resources, this.#hasCgroupV2),
    });
  }

  async startContainer(containerId: string): Promise<void> {
    const { state } = await this.containerStatus(containerId);
    if (state !== 'Created') {
      throw new RuntimeError('InvalidArgument', `container ${containerId} was already started`);
    }
    try {
      await this.#client.call('StartContainer', { containerId });
    } catch (error) {
      if (!(error instanceof RuntimeError)) throw error;
      const after = await this.containerStatus(containerId);
      throw after.state === 'Exited'
        ? new RuntimeError('StartFailed', error.message, { cause: error })
        : error;
    } finally {
      this.#watch.notify();
    }
  }

  async stopContainer(containerId: string, timeoutMillis: number): Promise<void> {
    // CRI timeouts are whole seconds, and 0 kills immediately.
    const timeout = Math.ceil(timeoutMillis / 1000);
    const callTimeoutMillis = timeoutMillis + 120_000;
    await ignoreNotFound(this.#client.call('StopContainer', { containerId, timeout }, callTimeoutMillis));
    this.#watch.notify();
  }

  async removeContainer(containerId: string): Promise<void> {
    await this.#table.refresh();
    const row = this.#table.get(containerId);
    if (row === undefined) return;
    if (row.view.state === 'Running') {
      throw new RuntimeError('InvalidArgument', `container ${containerId} is running`);
    }
    await ignoreNotFound(this.#client.call('RemoveContainer', { containerId }));
    const sandbox =
      this.#hostLogs && (await this.listPodSandbox()).find(({ id }) => id === row.view.sandboxId);
    if (sandbox !== undefined) await this.#hostLogs?.unlink(sandbox.config, row.view);
    await removeLog(this.#platform.disk, logFileAt(row.logPath));
    this.#watch.notify();
  }

  async listContainers(sandboxId?: string): Promise<readonly RuntimeContainer[]> {
    const all = await this.#table.list();
    return sandboxId === undefined ? all : all.filter((container) => container.sandboxId === sandboxId);
  }

  async containerStatus(containerId: string): Promise<RuntimeContainer> {
    return (await this.#row(containerId)).view;
  }

  async *containerLogs(
    containerId: string,
    options: LogOptions,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array, void, void> {
    const { logPath, view } = await this.#row(containerId);
    const { disk, clock } = this.#platform;
    const isClosed = (): boolean => this.#table.get(containerId)?.view.state !== 'Running';
    await this.#logs.loadCount(containerId, logPath);
    const rotations = (): number => this.#logs.countOf(containerId);
    const isRotating = (): boolean => this.#logs.isRotating(containerId);
    const writer = {
      get closed() {
        return isClosed();
      },
      get rotations() {
        return rotations();
      },
      get isRotating() {
        return isRotating();
      },
    };
    // A subscription keeps the table refreshed, so that the reader notices when the container exits.
    const unsubscribe = options.follow ? this.subscribe(() => {}) : undefined;
    try {
      const source = {
        disk,
        clock,
        ...logFileAt(logPath),
        writer: view.state === 'Running' ? writer : undefined,
      };
      yield* readContainerLog(source, options, signal);
    } finally {
      unsubscribe?.();
    }
  }

  async containerStats(): Promise<readonly ContainerStats[]> {
    const filter = { labelSelector: entriesOf({ [labels.node]: this.#options.nodeName }) };
    const { stats } = await this.#client.call('ListContainerStats', { filter });
    const running: ContainerStats[] = [];
    for (const { attributes, cpu, memory, writableLayer } of stats) {
      // Runtimes report only disk usage for containers that have exited.
      if (attributes === undefined || cpu === undefined || memory === undefined) continue;
      const logPath = this.#table.get(attributes.id)?.logPath;
      const logs =
        logPath === undefined ? undefined : await measureLog(this.#platform.disk, logFileAt(logPath));
      const { usedBytes, inodesUsed } = writableLayer ?? {};
      running.push({
        containerId: attributes.id,
        cpuUsageNanos: cpu.usageCoreNanoSeconds?.value ?? 0,
        workingSetBytes: memory.workingSetBytes?.value ?? 0,
        ...(memory.usageBytes &&
          memory.rssBytes && {
            memory: { usageBytes: memory.usageBytes.value, rssBytes: memory.rssBytes.value },
          }),
        ...(usedBytes && {
          writableLayer: { usedBytes: usedBytes.value, inodesUsed: inodesUsed?.value ?? 0 },
        }),
        ...(logs && { logs }),
        atMillis: millisOf(cpu.timestamp),
      });
    }
    return running;
  }

  async exec(containerId: string, options: ExecOptions): Promise<ContainerProcess> {
    const { state } = await this.containerStatus(containerId);
    if (state !== 'Running') throw new RuntimeError('NotFound', `container ${containerId} is not running`);
    const { command, terminal } = options;
    const request = {
      containerId,
      cmd: command,
      tty: terminal,
      stdin: true,
      stdout: true,
      stderr: !terminal,
    };
    const { url } = await this.#client.call('Exec', request);
    return await openExecSession(this.#platform, url, { ...options, input: true });
  }

  async attach(containerId: string, options: AttachOptions): Promise<ContainerProcess> {
    const { state } = await this.containerStatus(containerId);
    if (state !== 'Running') throw new RuntimeError('NotFound', `container ${containerId} is not running`);
    const { terminal, input } = options;
    const request = { containerId, stdin: input, tty: terminal, stdout: true, stderr: !terminal };
    const { url } = await this.#client.call('Attach', request);
    return await openExecSession(this.#platform, url, options);
  }

  // ── Subscriptions and shutdown ──────────────────────────────────────────────────────────────────

  subscribe(changed: (podUid: string) => void): () => void {
    this.#listeners.add(changed);
    if (this.#watching === undefined) {
      this.#watching = new AbortController();
      void this.#watch.run(this.#watching.signal);
    }
    return () => {
      this.#listeners.delete(changed);
      if (this.#listeners.size === 0) this.#stopWatching();
    };
  }

  shutdown(): Promise<void> {
    this.#stopWatching();
    this.#client.close();
    return Promise.resolve();
  }

  #stopWatching(): void {
    this.#watching?.abort();
    this.#watching = undefined;
  }

  async #row(containerId: string) {
    await this.#table.refresh();
    const row = this.#table.get(containerId);
    if (row === undefined) throw new RuntimeError('NotFound', `container ${containerId} not found`);
    return row;
  }

  async #sandboxes(selector: Readonly<Record<string, string>>) {
    const labelSelector = entriesOf({ [labels.node]: this.#options.nodeName, ...selector });
    return (await this.#client.call('ListPodSandbox', { filter: { labelSelector } })).items;
  }

  async #addressOf(sandboxId: string, isReady: boolean): Promise<string> {
    const known = this.#addresses.get(sandboxId);
    if (known !== undefined || !isReady) return known ?? '';
    const response = await ignoreNotFound(this.#client.call('PodSandboxStatus', { podSandboxId: sandboxId }));
    // A host-network sandbox has no IP of its own.
    const ip = response?.status?.network?.ip || this.#options.hostIP;
    this.#addresses.set(sandboxId, ip);
    return ip;
  }

  async #imageStatus(image: string) {
    return (await this.#client.call('ImageStatus', { image: { image } })).image;
  }

  #logDirectoryOf(config: PodSandboxConfig): string {
    return this.#hostLogs?.directoryOf(config) ?? this.#ownDirectoryOf(config);
  }

  #ownDirectoryOf(config: PodSandboxConfig): string {
    return `${this.#options.logDirectory}/${podLogName(config)}`;
  }

  /** Removes the logs of this node's sandboxes that were removed from the runtime while no agent ran. */
  async #removeOrphanedLogs(): Promise<void> {
    if (this.#hostLogs === undefined) return;
    const kept = new Set((await this.listPodSandbox()).map(({ config }) => podLogName(config)));
    try {
      await this.#hostLogs.removeRecorded(this.#options.logDirectory, kept);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#platform.logger.warn('failed to remove the logs of deleted pods', { problem: error.message });
    }
  }

  /** Returns why the runtime has no pod network. Rejects with 'Unavailable' if the runtime itself is not ready. */
  async check(): Promise<{ readonly networkProblem: string | undefined }> {
    const { status } = await this.#client.call('Status', {});
    const problem = (type: string): string | undefined => {
      const condition = status?.conditions.find((one) => one.type === type);
      return condition?.status === true
        ? undefined
        : `${condition?.reason ?? 'Unknown'}: ${condition?.message ?? type}`;
    };
    const unready = problem('RuntimeReady');
    if (unready !== undefined)
      throw new RuntimeError('Unavailable', `the container runtime is not ready: ${unready}`);
    return { networkProblem: problem('NetworkReady') };
  }

  /**
   * Returns the runtime's cgroup driver. Runtimes without RuntimeConfig (before containerd 2.0) report it
   * only in their verbose status.
   */
  async #findCgroupDriver(): Promise<CgroupDriver> {
    try {
      const { linux } = await this.#client.call('RuntimeConfig', {});
      return linux?.cgroupDriver === cgroupDriver.values.SYSTEMD ? 'systemd' : 'cgroupfs';
    } catch (error) {
      if (!(error instanceof RuntimeError) || error.code !== 'Unsupported') throw error;
    }
    const { info } = await this.#client.call('Status', { verbose: true });
    return /"SystemdCgroup":\s*true/.test(valueOf(info, 'config') ?? '') ? 'systemd' : 'cgroupfs';
  }
}
