import { must } from '../../base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import { compareStrings } from '../../base/order.ts';
import { Semaphore } from '../../base/semaphore.ts';
import { runContained } from '../../platform/containment.ts';
import { makeDurableDirectory } from '../../platform/durable-directory.ts';
import { DiskError, ProcessError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type {
  DetachedExit,
  DetachedProcess,
  ListenerOwner,
  ProcessFamily,
} from '../../platform/processes.ts';
import { attachTo } from './attachment.ts';
import { launchContainer } from './container-launch.ts';
import { ContainerLog, defaultLogBounds } from './container-log.ts';
import type { LogBounds } from './container-log.ts';
import { commandOf, planContainer } from './container-plan.ts';
import { exposedPortsOf, guardExposure } from './exposure-guard.ts';
import type { HiddenDirectory } from './hidden-directory.ts';
import { HostLogs, podLogName } from './host-logs.ts';
import type { ImageStore, UnpackedImage } from './images/image-store.ts';
import { LayerTools } from './images/layer-tools.ts';
import { resolveImageSubPath } from './images/sub-path.ts';
import { requiresRoot } from './isolation/isolation.ts';
import type { ContainerPlan, ImageMount, Isolation } from './isolation/isolation.ts';
import { listIfExists, readFileIfExists, writeFileAtomically } from './files.ts';
import { removeLog } from './log-files.ts';
import type { LogFile } from './log-files.ts';
import { readContainerLog } from './log-reader.ts';
import { measureLog } from './log-usage.ts';
import { readBundleUser } from './oci/start-scripts.ts';
import { ociOnlyFeatures } from './oci-only.ts';
import type { PodNetwork } from './pod-network.ts';
import { publicContainer, publicSandbox } from './records.ts';
import type { ContainerRecord, SandboxRecord, StoredSandbox } from './records.ts';
import { RunningContainer } from './running-container.ts';
import { compareContainers, RuntimeError } from './runtime.ts';
import type {
  AttachOptions,
  ContainerConfig,
  ContainerProcess,
  ContainerResources,
  ContainerStats,
  ExecOptions,
  ImageFilesystem,
  LogOptions,
  Mount,
  PodSandbox,
  PodSandboxConfig,
  PullOptions,
  Runtime,
  RuntimeContainer,
  RuntimeImage,
  RuntimeVersion,
  TerminalSize,
} from './runtime.ts';
import { SandboxRollbacks } from './sandbox-rollbacks.ts';
import { terminalResizer } from './terminal-size.ts';
import { WritableLayers } from './writable-layers.ts';

/**
 * Limits concurrent container starts. They are CPU-bound, so without a limit the first would finish as late
 * as the last.
 */
const concurrentStartsMax = defineLimit('kubelet.concurrent-starts', 8, [1, 2]);
/** How much of the end of a failed container's log is searched for the cause. */
const explainedLog = { tailLines: 10, limitBytes: 4096 };

/**
 * The built-in container runtime, which needs nothing installed. Each container is a process under its own
 * shim (`Processes.launch`), so it outlives the agent. A restarted agent adopts it, with its output and exit
 * status.
 *
 * On disk, `directory/pods/NS_NAME_UID/` holds `state.json`, the working directory `work/`, the logs
 * `CONTAINER/ATTEMPT.log` in the CRI format, and the shim's directory `CONTAINER/ATTEMPT.run/` until the
 * container's exit is persisted. With the option `logRoot`, the logs of new containers are there instead.
 *
 * Invariants:
 * - R1: No two Ready sandboxes have the same address.
 * - R2: A container is persisted as Running before its process is launched, so every running process can be
 *   recovered.
 * - R3: An Exited container never runs again. A restart creates a new container.
 * - R4: The shim's directory is removed only after all output is in the log and the exit is in state.json.
 */
export class EmbeddedRuntime implements Runtime {
  readonly checkHostPath: Runtime['checkHostPath'];
  readonly #platform: Platform;
  readonly #options: EmbeddedRuntimeOptions;
  readonly #sandboxes = new Map<string, SandboxRecord>();
  readonly #containers = new Map<string, ContainerRecord>();
  readonly #running = new Map<string, RunningContainer>();
  readonly #listeners = new Set<(podUid: string) => void>();
  readonly #exitHandlers = new Set<Promise<void>>();
  readonly #starts = new Semaphore(concurrentStartsMax.value);
  readonly #rollbacks: SandboxRollbacks;
  /** Undefined if containers have no root file system of their own. */
  readonly #writableLayers: WritableLayers | undefined;
  readonly #background = new AbortController();
  #isShutDown = false;

  #confinesPods = false;

  /** Opens the runtime and adopts the containers that a previous agent process left running. */
  static async open(platform: Platform, options: EmbeddedRuntimeOptions): Promise<EmbeddedRuntime> {
    const runtime = new EmbeddedRuntime(platform, options);
    await runtime.#recover();
    await runtime.#removeRetiredLayers();
    if (options.images?.hold !== undefined) await runtime.#releaseImages();
    if (options.exposedPods !== undefined) {
      runtime.#confinesPods = (await platform.processes.exposedSockets?.canConfine()) === true;
      if (options.exposedPods === 'stop' || !runtime.#confinesPods) runtime.#startExposureGuard();
    }
    return runtime;
  }

  private constructor(platform: Platform, options: EmbeddedRuntimeOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#rollbacks = new SandboxRollbacks(platform);
    const { isolation, programPath, hidden } = options;
    this.checkHostPath = hidden && ((path) => hidden.check(path));
    const tools = new LayerTools(platform, {
      toolPath: programPath,
      isRoot: requiresRoot(isolation.level),
    });
    this.#writableLayers = isolation.supportsImages ? new WritableLayers(platform, tools) : undefined;
  }

  version(): Promise<RuntimeVersion> {
    const { isolation, version: runtimeVersion = '0.0.0' } = this.#options;
    const { unenforced, features } = isolation;
    return Promise.resolve({ runtimeName: 'drydock', runtimeVersion, unenforced, features });
  }

  async runPodSandbox(config: PodSandboxConfig): Promise<string> {
    const id = podLogName(config);
    if (this.#sandboxes.has(id)) return id;
    await this.#rollbacks.finish(id);
    try {
      await this.#createSandbox(id, config);
    } catch (error) {
      this.#sandboxes.delete(id);
      await this.#rollbacks.start(id, async () => {
        await this.#options.network.detach(config.uid);
        if (config.firstHostId !== undefined) await this.#options.isolation.removePod(config);
        await this.#platform.disk.removeTree(this.#sandboxDirectory(id));
      });
      throw error;
    }
    return id;
  }

  async #createSandbox(id: string, config: PodSandboxConfig): Promise<void> {
    const { network, isolation } = this.#options;
    const networkPath =
      config.firstHostId === undefined ? undefined : must(await isolation.createUserNamespace?.(config));
    const { ips, namespacePath } = await network.attach(config.uid, config.hostPorts ?? [], networkPath);
    const sandbox: SandboxRecord = {
      id,
      config,
      ip: ips[0],
      state: 'Ready',
      createdAtMillis: this.#platform.clock.wallMillis(),
      containers: [],
      namespacePath,
      saving: Promise.resolve(),
    };
    this.#sandboxes.set(id, sandbox);
    // Otherwise a power loss could drop the directory (R2), or bring back the pod's previous sandbox.
    await makeDurableDirectory(this.#platform.disk, this.#sandboxDirectory(id));
    await this.#platform.disk.makeDirectory(`${this.#sandboxDirectory(id)}/work`);
    await this.#save(sandbox);
  }

  async stopPodSandbox(sandboxId: string): Promise<void> {
    const sandbox = this.#sandboxes.get(sandboxId);
    if (sandbox === undefined || sandbox.state === 'NotReady') return;
    await Promise.all(sandbox.containers.map((container) => this.stopContainer(container.id, 0)));
    // A concurrent call may have stopped the sandbox while the containers were exiting.
    if (this.#sandboxes.get(sandboxId)?.state !== 'Ready') return;
    sandbox.state = 'NotReady';
    try {
      await this.#options.network.detach(sandbox.config.uid);
    } catch (error) {
      // The sandbox still has its address, which the next call must release.
      sandbox.state = 'Ready';
      throw error;
    }
    await this.#options.isolation.removePod(sandbox.config);
    await this.#save(sandbox);
  }

  async removePodSandbox(sandboxId: string): Promise<void> {
    await this.stopPodSandbox(sandboxId);
    const sandbox = this.#sandboxes.get(sandboxId);
    if (sandbox === undefined) return;
    await sandbox.saving.catch(ignoreDiskError);
    await this.#options.isolation.removePod(sandbox.config);
    for (const container of sandbox.containers)
      await this.#writableLayers?.remove(this.#runDirectory(container));
    for (const root of new Set([this.#options.logRoot, ...sandbox.containers.map(({ logRoot }) => logRoot)]))
      if (root !== undefined)
        await new HostLogs(this.#platform, root).removePod(sandbox.config, sandbox.containers);
    await this.#platform.disk.removeTree(this.#sandboxDirectory(sandboxId));
    this.#sandboxes.delete(sandboxId);
    for (const container of sandbox.containers) this.#containers.delete(container.id);
    if (this.#options.images?.hold !== undefined) await this.#releaseImages();
  }

  networkPath(sandboxId: string): Promise<string | undefined> {
    const sandbox = this.#sandboxes.get(sandboxId);
    const hasOwn = sandbox?.state === 'Ready' && sandbox.config.host?.network !== true;
    return Promise.resolve(hasOwn ? sandbox.namespacePath : undefined);
  }

  async findListenerOwner(containerId: string, address: Address): Promise<ListenerOwner | undefined> {
    const sandbox = this.#sandboxes.get(this.#containers.get(containerId)?.sandboxId ?? '');
    const family = sandbox?.ip === address.host ? this.#familyOf(sandbox) : undefined;
    return family && (await this.#platform.processes.findListenerOwner?.(address, family));
  }

  /** Returns undefined unless the pod shares the host's ports without `hostNetwork`. */
  #familyOf({ config, containers, ip, namespacePath }: SandboxRecord): ProcessFamily | undefined {
    if (namespacePath !== undefined || config.host?.network === true) return undefined;
    const leaders = containers.flatMap(({ id }) => this.#running.get(id)?.program.pid ?? []);
    return { leaders, variable: `POD_IP=${ip}` };
  }

  #startExposureGuard(): void {
    const list = () =>
      [...this.#sandboxes.values()].flatMap((sandbox) => {
        const family = sandbox.state === 'Ready' ? this.#familyOf(sandbox) : undefined;
        return family ? [{ ...family, id: sandbox.id, hostPorts: sandbox.config.hostPorts ?? [] }] : [];
      });
    const stop = async (id: string, message: string): Promise<void> => {
      const running = this.#sandbox(id).containers.filter((container) => this.#running.has(container.id));
      for (const container of running) container.message = message;
      await Promise.all(running.map((container) => this.stopContainer(container.id, 0)));
    };
    const guard = (signal: AbortSignal) => guardExposure(this.#platform, { list, stop }, signal);
    void runContained(this.#platform, 'exposure-guard', guard, this.#background.signal);
  }

  listPodSandbox(): Promise<readonly PodSandbox[]> {
    const sandboxes = [...this.#sandboxes.values()].toSorted((a, b) => compareStrings(a.id, b.id));
    return Promise.resolve(sandboxes.map(publicSandbox));
  }

  async pullImage(image: string, options?: PullOptions): Promise<string> {
    if (image === 'host') return 'host';
    return await this.#imagesFor(image).pull(image, options);
  }

  /** The image `host` is not listed, because it is the node's own file system and uses no extra space. */
  listImages(): Promise<readonly RuntimeImage[]> {
    return Promise.resolve(this.#options.images?.list() ?? []);
  }

  async removeImage(image: string): Promise<void> {
    await this.#options.images?.remove(image);
  }

  async imageFsInfo(): Promise<ImageFilesystem | undefined> {
    return await this.#options.images?.usage();
  }

  async createContainer(sandboxId: string, config: ContainerConfig): Promise<string> {
    const sandbox = this.#sandbox(sandboxId);
    if (sandbox.state !== 'Ready') throw new RuntimeError('NotFound', `sandbox ${sandboxId} is stopped`);
    const { isolation } = this.#options;
    const unsupported = [
      ...(await isolation.unsupportedFeatures(config, sandbox.config)),
      ...(isolation.level === 'oci' ? [] : ociOnlyFeatures(config)),
    ];
    if (unsupported.length > 0) {
      const message = `this node does not support ${unsupported.join(', ')}: ${isolation.description}`;
      throw new RuntimeError('Unsupported', message);
    }
    const annotations = Object.keys(config.annotations ?? {}).join();
    if (annotations !== '' && isolation.level !== 'oci')
      this.#platform.logger.warn('no OCI runtime receives the annotations of a device plugin', {
        annotations,
      });
    const [program] = commandOf(config, (await this.#imageOf(config.image))?.config);
    if (program === undefined) {
      throw new RuntimeError(
        'InvalidArgument',
        `image "${config.image}" has no entrypoint or command: set the container's command`,
      );
    }
    const { mounts = [] } = config;
    const imageMounts = await this.#resolveImageMounts(mounts);
    const volumeImageRefs = mounts.flatMap(({ image }) => image?.imageRef ?? []);
    const { logRoot } = this.#options;
    const container: ContainerRecord = {
      // Log shippers parse a link's name only if the ID in it has 64 digits.
      id: this.#platform.random.bytes(logRoot === undefined ? 16 : 32).toHex(),
      sandboxId,
      name: config.name,
      attempt: config.attempt,
      image: config.image,
      imageRef: await this.pullImage(config.image, { never: true }),
      state: 'Created',
      createdAtMillis: this.#platform.clock.wallMillis(),
      config: { ...config, mounts: mounts.filter(({ image }) => image === undefined) },
      imageMounts,
      ...(volumeImageRefs.length > 0 && { volumeImageRefs }),
      ...(logRoot !== undefined && { logRoot }),
    };
    sandbox.containers.push(container);
    this.#containers.set(container.id, container);
    return container.id;
  }

  async startContainer(containerId: string): Promise<void> {
    await this.#starts.run(() => this.#start(containerId));
  }

  async #start(containerId: string): Promise<void> {
    const { clock, disk, processes } = this.#platform;
    const container = this.#container(containerId);
    const { config, imageMounts = [] } = container;
    if (container.state !== 'Created' || config === undefined) {
      throw new RuntimeError('InvalidArgument', `container ${containerId} was already started`);
    }
    delete container.config;
    delete container.imageMounts;
    const sandbox = this.#sandbox(container.sandboxId);
    const runDirectory = this.#runDirectory(container);
    await disk.makeDirectory(runDirectory);
    let program: DetachedProcess;
    try {
      if (this.#options.images?.hold !== undefined) await this.#options.images.hold(this.#usedImages());
      const plan = await this.#plan(container, sandbox, { config, imageMounts });
      const { launch, handle } = await this.#options.isolation.prepare(plan);
      container.state = 'Running';
      container.bootId = processes.bootId;
      container.startedAtMillis = clock.wallMillis();
      const { input, terminal = false } = config;
      container.place = { ...handle, ...(input !== undefined && { input }), ...(terminal && { terminal }) };
      await this.#save(sandbox);
      if (container.logRoot !== undefined) await this.#publishLog(container);
      program = await launchContainer(this.#platform, {
        directory: runDirectory,
        ...launch,
        ...(this.#confinesPods &&
          this.#familyOf(sandbox) && { exposedPorts: exposedPortsOf(sandbox.config.hostPorts ?? []) }),
        // A terminal needs an open stdin, because end of file would close the session.
        hasInput: terminal || input !== undefined,
      });
    } catch (error) {
      if (!(error instanceof ProcessError || error instanceof RuntimeError || error instanceof DiskError))
        throw error;
      // The exit code and reason that containerd gives to a program which could not be started.
      const end = { exitCode: 128, reason: 'StartError', message: error.message };
      await this.#recordExit(container, { ...end, atMillis: clock.wallMillis() });
      throw new RuntimeError('StartFailed', error.message, { cause: error });
    }
    if (container.place.oci !== undefined) container.user = await readBundleUser(disk, runDirectory);
    this.#follow(container, program, ContainerLog.begin({ ...this.#logOptions(container), program }));
    this.#notify(sandbox);
  }

  async stopContainer(containerId: string, timeoutMillis: number): Promise<void> {
    await this.#running.get(containerId)?.stop(timeoutMillis);
  }

  async removeContainer(containerId: string): Promise<void> {
    const container = this.#containers.get(containerId);
    if (container === undefined) return;
    if (container.state === 'Running') {
      throw new RuntimeError('InvalidArgument', `container ${containerId} is running`);
    }
    const { disk } = this.#platform;
    const sandbox = this.#sandbox(container.sandboxId);
    this.#containers.delete(containerId);
    sandbox.containers.splice(sandbox.containers.indexOf(container), 1);
    // Space is freed first, because saving fails on a full disk.
    await this.#writableLayers?.remove(this.#runDirectory(container));
    if (container.logRoot !== undefined)
      await new HostLogs(this.#platform, container.logRoot).unlink(sandbox.config, container);
    await removeLog(disk, this.#logFile(container));
    await this.#save(sandbox);
  }

  listContainers(sandboxId?: string): Promise<readonly RuntimeContainer[]> {
    const containers =
      sandboxId === undefined
        ? this.#containers.values()
        : (this.#sandboxes.get(sandboxId)?.containers ?? []);
    return Promise.resolve([...containers].toSorted(compareContainers).map(publicContainer));
  }

  async containerStatus(containerId: string): Promise<RuntimeContainer> {
    await Promise.resolve();
    return publicContainer(this.#container(containerId));
  }

  async *containerLogs(
    containerId: string,
    options: LogOptions,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array, void, void> {
    const container = this.#container(containerId);
    const { disk, clock } = this.#platform;
    const writer = this.#running.get(containerId)?.log;
    yield* readContainerLog({ disk, clock, ...this.#logFile(container), writer }, options, signal);
  }

  async containerStats(): Promise<readonly ContainerStats[]> {
    const containers = new Map(
      [...this.#running].flatMap(([id, { program }]) => {
        const handle = this.#containers.get(id)?.place;
        return handle === undefined ? [] : [[id, { handle, program }] as const];
      }),
    );
    const stats = await this.#options.isolation.stats(containers);
    const atMillis = this.#platform.clock.wallMillis();
    const runDirectories = [...containers.values()].flatMap(({ handle }) => handle.runFolder ?? []);
    const layers = await this.#writableLayers?.usage(runDirectories);
    const complete: ContainerStats[] = [];
    for (const each of stats) {
      const container = this.#containers.get(each.containerId);
      const logs = container && (await measureLog(this.#platform.disk, this.#logFile(container)));
      const writableLayer = layers?.get(container?.place?.runFolder ?? '');
      complete.push({ ...each, ...(writableLayer && { writableLayer }), ...(logs && { logs }), atMillis });
    }
    return complete;
  }

  async updateContainerResources(containerId: string, resources: ContainerResources): Promise<void> {
    const container = this.#container(containerId);
    if (container.state === 'Exited')
      throw new RuntimeError('NotFound', `container ${containerId} has exited`);
    if (container.place !== undefined) {
      await this.#options.isolation.update(container.place, resources);
    } else if (container.config !== undefined) {
      const { config } = container;
      container.config = { ...config, resources: { ...config.resources, ...resources } };
    }
  }

  async exec(containerId: string, options: ExecOptions): Promise<ContainerProcess> {
    const running = this.#running.get(containerId);
    const handle = this.#containers.get(containerId)?.place;
    if (running === undefined || handle === undefined) {
      throw new RuntimeError('NotFound', `container ${containerId} is not running`);
    }
    try {
      const child = await this.#options.isolation.exec(handle, running.program, options);
      return { ...child, resize: options.terminal ? this.#resizer(child.pid) : () => {} };
    } catch (error) {
      if (!(error instanceof ProcessError)) throw error;
      throw new RuntimeError('StartFailed', error.message, { cause: error });
    }
  }

  async attach(containerId: string, options: AttachOptions): Promise<ContainerProcess> {
    const running = this.#running.get(containerId);
    const handle = this.#containers.get(containerId)?.place;
    if (running === undefined || handle === undefined) {
      throw new RuntimeError('NotFound', `container ${containerId} is not running`);
    }
    const resize = handle.terminal === true ? this.#resizer(running.program.pid) : () => {};
    return await attachTo(running, handle, options, resize);
  }

  subscribe(changed: (podUid: string) => void): () => void {
    this.#listeners.add(changed);
    return () => this.#listeners.delete(changed);
  }

  async shutdown(): Promise<void> {
    this.#isShutDown = true;
    this.#background.abort();
    await Promise.all([...this.#running.values()].map((container) => container.release()));
    await Promise.all(this.#exitHandlers);
    await this.#rollbacks.shutdown();
    await this.#writableLayers?.shutdown();
  }

  #resizer(pid: number): (size: TerminalSize) => void {
    return terminalResizer(this.#platform, this.#options.programPath, pid);
  }

  #imagesFor(image: string): RuntimeImages {
    const { images, isolation } = this.#options;
    if (images !== undefined && isolation.supportsImages) return images;
    throw new RuntimeError(
      'ImagePull',
      `image "${image}" cannot be run here: use image "host"; ${isolation.description}`,
    );
  }

  /** Returns the unpacked image, or undefined for the image `host`. */
  async #imageOf(image: string): Promise<UnpackedImage | undefined> {
    if (image === 'host') return undefined;
    const found = await this.#imagesFor(image).find(image);
    if (found === undefined) throw new RuntimeError('ImagePull', `image "${image}" is not on this node`);
    return found;
  }

  async #resolveImageMounts(mounts: readonly Mount[]): Promise<readonly ImageMount[]> {
    const resolved: ImageMount[] = [];
    for (const { containerPath, image: source } of mounts) {
      if (source === undefined) continue;
      const image = await this.#imageOf(source.imageRef);
      if (image === undefined) {
        throw new RuntimeError(
          'InvalidArgument',
          'the image "host" cannot be a volume: use a hostPath volume',
        );
      }
      const subPath = await resolveImageSubPath(this.#platform.disk, image, source.subPath ?? '');
      resolved.push({ containerPath, layers: image.layers, subPath });
    }
    return resolved;
  }

  /** Builds the plan from which the isolation sets up the container. */
  async #plan(
    container: ContainerRecord,
    sandbox: SandboxRecord,
    request: Pick<ContainerPlan, 'config' | 'imageMounts'>,
  ): Promise<ContainerPlan> {
    const { targetId, mounts = [] } = request.config;
    const { directory, hidden } = this.#options;
    const covers = hidden && (await hidden.listCovers(mounts, `${directory}/empty`));
    return planContainer({
      ...(targetId !== undefined && { target: this.#target(targetId) }),
      id: container.id,
      pod: sandbox.config,
      ip: sandbox.ip,
      // Look the image up by ID, because the tag may have moved since the container was created.
      image: await this.#imageOf(container.imageRef),
      networkPath: await this.networkPath(sandbox.id),
      runDirectory: this.#runDirectory(container),
      workDirectory: `${this.#sandboxDirectory(sandbox.id)}/work`,
      programPath: this.#options.programPath,
      ...request,
      ...(covers !== undefined && { config: { ...request.config, mounts: [...mounts, ...covers] } }),
    });
  }

  #target(id: string): NonNullable<ContainerPlan['target']> {
    const program = this.#running.get(id)?.program;
    const handle = this.#containers.get(id)?.place;
    if (program === undefined || handle === undefined)
      throw new RuntimeError('NotFound', `the target container ${id} is not running`);
    return { program, handle };
  }

  #follow(container: ContainerRecord, program: DetachedProcess, log: ContainerLog): void {
    const handle = must(container.place);
    const { isolation } = this.#options;
    const running = new RunningContainer(this.#platform.clock, program, log, (signal) =>
      isolation.signal(handle, program, signal),
    );
    this.#running.set(container.id, running);
    void this.#watch(container, running);
  }

  /**
   * Waits for a container to exit and cleans up. A failed step does not stop the next, so the exit is always
   * reported.
   */
  async #watch(container: ContainerRecord, running: RunningContainer): Promise<void> {
    const exit = await this.#attempt('wait', container, () => running.program.exited);
    if (this.#isShutDown) return;
    const exitHandler = this.#handleExit(container, running, exit);
    this.#exitHandlers.add(exitHandler);
    await exitHandler;
    this.#exitHandlers.delete(exitHandler);
  }

  async #handleExit(
    container: ContainerRecord,
    running: RunningContainer,
    exit: DetachedExit | undefined,
  ): Promise<void> {
    // This comes first because the other steps write, and this layer may be what has filled the disk.
    await this.#attempt('free the writable layer', container, () =>
      this.#writableLayers?.remove(this.#runDirectory(container)),
    );
    await this.#attempt('close the log', container, () => running.log.close());
    // The agent shut down before it had read all output. The next agent process continues there.
    if (this.#isShutDown && !running.log.closed) return;
    running.program.release();
    const unknown = {
      exitCode: 137,
      reason: 'ContainerStatusUnknown',
      message: "exit status unknown: the host lost power or the container's shim was killed",
      atMillis: this.#platform.clock.wallMillis(),
    };
    const end = exit && { ...exit, reason: exit.exitCode === 0 ? 'Completed' : 'Error' };
    if (end?.reason === 'Error' && this.#options.isolation.explainFailure !== undefined)
      await this.#attempt('explain the failure', container, () => this.#explainFailure(container));
    // If this fails, the next agent process finds the exit status in the shim's directory.
    await this.#attempt('record the exit', container, () => this.#recordExit(container, end ?? unknown));
    this.#running.delete(container.id);
    running.markExited();
    const sandbox = this.#sandboxes.get(container.sandboxId);
    if (sandbox !== undefined) await this.#attempt('notify', container, () => this.#notify(sandbox));
  }

  async #explainFailure(container: ContainerRecord): Promise<void> {
    const options = { ...explainedLog, follow: false, timestamps: false };
    let log = '';
    for await (const bytes of this.containerLogs(container.id, options, new AbortController().signal))
      log += decodeUtf8(bytes);
    const message = this.#options.isolation.explainFailure?.(log);
    if (message !== undefined) container.message = message;
  }

  /** Runs a step of a container's exit. Disk errors are logged, and all other exceptions are contained. */
  async #attempt<T>(
    step: string,
    { sandboxId, name }: ContainerRecord,
    work: () => T,
  ): Promise<Awaited<T> | undefined> {
    try {
      return await work();
    } catch (error) {
      const { containment, logger } = this.#platform;
      const fields = { step, pod: sandboxId, container: name };
      if (!(error instanceof DiskError)) containment.contain('background-task', error, fields);
      else
        logger.warn('failed to handle a container exit', {
          ...fields,
          code: error.code,
          problem: error.message,
        });
      return undefined;
    }
  }

  async #recordExit(container: ContainerRecord, end: ContainerExit): Promise<void> {
    container.finishedAtMillis = end.atMillis;
    container.exitCode = end.exitCode;
    container.reason = end.reason;
    if (end.message !== undefined) container.message = end.message;
    const handle = container.place;
    const finished =
      handle && (await this.#attempt('clean up', container, () => this.#options.isolation.finish(handle)));
    if (finished?.isOutOfMemory === true && end.exitCode !== 0) container.reason = 'OOMKilled';
    delete container.place;
    container.state = 'Exited';
    const sandbox = this.#sandboxes.get(container.sandboxId);
    if (sandbox === undefined) return;
    await this.#save(sandbox);
    await this.#platform.disk.removeTree(this.#runDirectory(container));
  }

  #notify(sandbox: SandboxRecord): void {
    for (const listener of this.#listeners) listener(sandbox.config.uid);
  }

  async #recover(): Promise<void> {
    const { disk, logger } = this.#platform;
    const { directory, isolation, network } = this.#options;
    const attached = new Map(await network.list());
    for (const name of await listIfExists(disk, `${directory}/pods`)) {
      const bytes = await readFileIfExists(disk, `${this.#sandboxDirectory(name)}/state.json`);
      if (bytes === undefined) {
        // The agent exited before it persisted the sandbox, so no container was started in it.
        await disk.removeTree(this.#sandboxDirectory(name));
        continue;
      }
      const stored = JSON.parse(decodeUtf8(bytes)) as StoredSandbox;
      const sandbox: SandboxRecord = {
        ...stored,
        namespacePath: attached.get(stored.config.uid)?.namespacePath,
        saving: Promise.resolve(),
      };
      this.#sandboxes.set(sandbox.id, sandbox);
      for (const container of sandbox.containers) this.#containers.set(container.id, container);
      for (const container of sandbox.containers.filter(({ state }) => state === 'Running'))
        await this.#adopt(container);
      if (sandbox.state !== 'Ready') continue;
      const { uid } = sandbox.config;
      const hasItsAddress = attached.get(uid)?.ips[0] === sandbox.ip;
      if (hasItsAddress) {
        attached.delete(uid);
      } else {
        logger.warn('pod lost its address, stopping its sandbox', { pod: sandbox.id, ip: sandbox.ip });
        await this.stopPodSandbox(sandbox.id);
      }
    }
    for (const uid of attached.keys()) await network.detach(uid);
    await isolation.pruneUserNamespaces?.([...this.#sandboxes.values()].map(({ config }) => config));
  }

  /** Frees the replaced layers of images that no running container has mounted. */
  async #removeRetiredLayers(): Promise<void> {
    const running = [...this.#containers.values()].filter(({ state }) => state === 'Running');
    const usedIds = running.flatMap(({ imageRef, volumeImageRefs = [] }) => [imageRef, ...volumeImageRefs]);
    try {
      await this.#options.images?.removeRetiredLayers(new Set(usedIds));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#platform.logger.warn('failed to remove replaced image layers', { problem: error.message });
    }
  }

  /** Returns the IDs of the images that containers use, including those that may restart. */
  #usedImages(): ReadonlySet<string> {
    const containers = [...this.#containers.values()];
    return new Set(
      containers.flatMap(({ imageRef, volumeImageRefs = [] }) => [imageRef, ...volumeImageRefs]),
    );
  }

  /** Lets other processes remove the images that no container uses. The next start of a container does that too. */
  async #releaseImages(): Promise<void> {
    try {
      await this.#options.images?.hold?.(this.#usedImages());
    } catch (error) {
      if (!(error instanceof DiskError || error instanceof RuntimeError)) throw error;
      this.#platform.logger.warn('failed to release unused images', { problem: error.message });
    }
  }

  async #adopt(container: ContainerRecord): Promise<void> {
    const { clock, processes } = this.#platform;
    const program = await processes.find(this.#runDirectory(container));
    if (program === undefined) {
      // A power cut can erase the shim's files, so a container of an earlier boot may have run.
      if (container.bootId !== undefined && container.bootId === processes.bootId)
        return await this.#discard(container);
      const message = 'the agent exited before the process was launched';
      const end = { exitCode: 128, reason: 'StartError', message, atMillis: clock.wallMillis() };
      await this.#recordExit(container, end);
      return;
    }
    if (container.place?.oci !== undefined)
      container.user ??= await readBundleUser(this.#platform.disk, this.#runDirectory(container));
    const log = await ContainerLog.resume({ ...this.#logOptions(container), program });
    this.#follow(container, program, log);
  }

  /** Removes a container that was never launched, so that it counts as neither a failure nor a restart. */
  async #discard(container: ContainerRecord): Promise<void> {
    await this.#attempt('clean up', container, () => this.#options.isolation.finish(must(container.place)));
    await this.#writableLayers?.remove(this.#runDirectory(container));
    await this.#platform.disk.removeTree(this.#runDirectory(container));
    container.state = 'Created';
    await this.removeContainer(container.id);
  }

  /** Persists the sandbox. Writes for one sandbox are serialized. */
  #save(sandbox: SandboxRecord): Promise<void> {
    const write = sandbox.saving.catch(ignoreDiskError).then(async () => {
      const { containers } = sandbox;
      // A container that has not been started has nothing to recover.
      const started = containers.filter((container) => container.state !== 'Created');
      const stored: StoredSandbox = { ...publicSandbox(sandbox), containers: started };
      const text = encodeUtf8(JSON.stringify(stored, undefined, 2));
      await writeFileAtomically(this.#platform.disk, this.#sandboxDirectory(sandbox.id), 'state.json', text);
    });
    sandbox.saving = write;
    return write;
  }

  #sandbox(id: string): SandboxRecord {
    const sandbox = this.#sandboxes.get(id);
    if (sandbox === undefined) throw new RuntimeError('NotFound', `sandbox ${id} not found`);
    return sandbox;
  }

  #container(id: string): ContainerRecord {
    const container = this.#containers.get(id);
    if (container === undefined) throw new RuntimeError('NotFound', `container ${id} not found`);
    return container;
  }

  #sandboxDirectory(sandboxId: string): string {
    return `${this.#options.directory}/pods/${sandboxId}`;
  }

  #runDirectory({ sandboxId, name, attempt }: ContainerRecord): string {
    return `${this.#sandboxDirectory(sandboxId)}/${name}/${attempt}.run`;
  }

  /** Call it only for a persisted container, so that a later agent process knows the files as its own. */
  async #publishLog(container: ContainerRecord): Promise<void> {
    const logs = new HostLogs(this.#platform, must(container.logRoot));
    const { config } = this.#sandbox(container.sandboxId);
    await logs.makeDirectory(config, container.name);
    await logs.link(config, container);
  }

  #logFile({ sandboxId, name, attempt, logRoot }: ContainerRecord): LogFile {
    const root = logRoot ?? this.#options.directory;
    return { directory: `${root}/pods/${sandboxId}/${name}`, name: `${attempt}.log` };
  }

  #logOptions(container: ContainerRecord) {
    const { disk, clock, logger, containment, lastingErrors } = this.#platform;
    const bounds = this.#options.logBounds ?? defaultLogBounds;
    const positionDirectory = this.#runDirectory(container);
    return {
      disk,
      clock,
      logger,
      containment,
      lastingErrors,
      bounds,
      positionDirectory,
      ...this.#logFile(container),
    };
  }
}

/** The part of an image store that the runtime uses. */
export interface RuntimeImages extends Pick<
  ImageStore,
  'find' | 'list' | 'pull' | 'remove' | 'removeRetiredLayers'
> {
  usage(): Promise<ImageFilesystem | undefined>;
  readonly hold?: ImageStore['hold'];
}

export interface EmbeddedRuntimeOptions {
  /** The absolute path of the runtime's state directory. */
  readonly directory: string;
  readonly network: PodNetwork;
  readonly isolation: Isolation;
  /** The version in the node's status. Defaults to 0.0.0, so that a simulation does not depend on it. */
  readonly version?: string;
  /** If unset, only the image `host` is available. */
  readonly images?: RuntimeImages;
  /** A directory that no volume may show. */
  readonly hidden?: HiddenDirectory | undefined;
  /**
   * What to do with a pod that opens a port on the host's addresses without `hostPort` or `hostNetwork`. Both values
   * keep other machines from that port if the host supports it, and otherwise stop the pod. `stop` always stops it.
   */
  readonly exposedPods?: 'confine' | 'stop' | undefined;
  /** The PATH of containers that do not set one. */
  readonly programPath: string;
  readonly logBounds?: LogBounds | undefined;
  /** The host's /var/log, if container logs belong there. */
  readonly logRoot?: string | undefined;
}

interface ContainerExit {
  readonly exitCode: number;
  readonly reason: string;
  readonly message?: string;
  readonly atMillis: number;
}

function ignoreDiskError(error: unknown): void {
  // The caller of the failed write has already received the error, and the next write does not depend on it.
  if (!(error instanceof DiskError)) throw error;
}
