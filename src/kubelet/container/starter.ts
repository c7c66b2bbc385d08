import type { Secret } from '../../api/types/core.ts';
import type { Container, Pod } from '../../api/types/pod.ts';
import { probedContainerOf } from './probed-container.ts';
import { checkRuntimeFeatures, checkSeLinux } from './features.ts';
import { runHook } from './hooks.ts';
import type { ContainerResizer } from './resizer.ts';
import { containerResourcesOf } from './resources.ts';
import { containerSecurityOf } from './security.ts';
import type { StartTracker } from './start-tracker.ts';
import type { PodDevices } from '../devices/pod-devices.ts';
import { problemOf } from '../failures.ts';
import { ImagePuller, pullSecretsOf } from './image-puller.ts';
import type { ImageRequest } from './image-puller.ts';
import { latestAttempts } from '../pod/actions.ts';
import { readFileKeys } from '../pod/env-files.ts';
import { expandVariables, resolveEnvironment, serviceEnvironment, sourcesOf } from '../pod/environment.ts';
import type { PodEvents } from '../pod/events.ts';
import type { PodFiles } from '../pod/files.ts';
import type { PodObjects } from '../pod/objects.ts';
import type { PodWorkerContext } from '../pod/worker-context.ts';
import { handlerSupports } from '../runtime/features.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import type { ContainerConfig, Device, PodSandbox, RuntimeContainer } from '../runtime/runtime.ts';
import { checkUnsupportedFeatures } from '../pod/unsupported.ts';
import type { PodVolumes } from '../volumes/pod-volumes.ts';
import type { VolumeImages } from '../volumes/volume-images.ts';

/** The per-pod collaborators that a ContainerStarter needs. */
export interface StarterDependencies {
  readonly starts: StartTracker;
  readonly objects: PodObjects;
  readonly volumes: PodVolumes;
  /** Undefined if the pod requests no extended resource. */
  readonly devices: PodDevices | undefined;
  readonly volumeImages: VolumeImages;
  readonly resizer: ContainerResizer;
  readonly files: PodFiles;
  readonly events: PodEvents;
  /** Reports whether a shutdown forbids starts. One can begin during a pull. */
  readonly isWithdrawn: () => boolean;
  /** Reports whether the container may still start with the image that it names. */
  readonly isWanted: (container: Container) => boolean;
  /** Called when a container's postStart hook has succeeded or failed. */
  readonly changed: () => void;
}

/** The sandbox and addresses that a pod's containers run with. */
export interface PodPlacement {
  readonly sandbox: PodSandbox;
  /** The primary IP comes first. */
  readonly podIPs: readonly string[];
}

/** Timeout for postStart hooks. */
const hookMillisMax = 24 * 3_600_000;

/** Starts the containers of one pod, or records why they have to wait. */
export class ContainerStarter {
  readonly #context: PodWorkerContext;
  readonly #dependencies: StarterDependencies;
  readonly #puller: ImagePuller;
  readonly #inPostStart = new Set<string>();
  readonly #failedHooks = new Set<string>();
  #currentPull: { readonly container: Container; readonly controller: AbortController } | undefined;

  constructor(context: PodWorkerContext, dependencies: StarterDependencies) {
    this.#context = context;
    this.#dependencies = dependencies;
    this.#puller = new ImagePuller(
      context.images,
      context.timing,
      context.platform.clock,
      dependencies.events,
    );
  }

  /** IDs of containers whose postStart hook is still running. They are not yet reported as running. */
  get inPostStart(): ReadonlySet<string> {
    return this.#inPostStart;
  }

  /** IDs of containers that must be stopped because their postStart hook has failed. They stay in `inPostStart`. */
  get failedHooks(): ReadonlySet<string> {
    return this.#failedHooks;
  }

  /** A `sleep` or `httpGet` hook can outlive its container, but must neither hide the exit nor delay a restart. */
  observe(containers: readonly RuntimeContainer[]): void {
    for (const { id } of containers.filter(({ state }) => state === 'Exited')) {
      this.#inPostStart.delete(id);
      this.#failedHooks.delete(id);
    }
  }

  /** Ends the pull in progress if its container is no longer wanted, because the pod's sync waits for it. */
  cancelUnwantedPull(): void {
    const pull = this.#currentPull;
    if (pull !== undefined && !this.#dependencies.isWanted(pull.container)) pull.controller.abort();
  }

  /**
   * Pulls images, then creates and starts one attempt of a container. `before` lists the earlier attempts.
   */
  async start(
    pod: Pod,
    container: Container,
    attempt: number,
    placement: PodPlacement,
    before: readonly RuntimeContainer[],
  ): Promise<void> {
    const { runtime } = this.#context;
    const { starts, events, devices } = this.#dependencies;
    const { name } = container;
    // The image is not pulled again on each retry of a container that waits for its devices.
    const waiting = devices?.problemOf(container);
    if (waiting !== undefined) return this.#holdForDevices(name, waiting);
    const imageRefs = await this.#pullImages(pod, container);
    if (imageRefs === undefined) return;
    const problem = devices && (await devices.prepare(container));
    if (problem !== undefined) return this.#holdForDevices(name, problem);
    const config = await this.#configOf(pod, container, attempt, placement, imageRefs);
    if (typeof config === 'string') return this.#failAndHold(name, 'CreateContainerConfigError', config);
    const policies = pod.spec.hostNetwork === true ? undefined : this.#context.networkPolicies;
    const unenforced = policies && (await policies.enforce(pod, before.length === 0));
    if (unenforced !== undefined) return this.#holdForPolicies(name, unenforced);
    if (this.#dependencies.isWithdrawn()) return;
    let id: string;
    try {
      const target = this.#findTarget(pod, container, before);
      id = await runtime.createContainer(placement.sandbox.id, { ...config, ...target });
    } catch (error) {
      if (!(error instanceof RuntimeError)) throw error;
      return this.#failAndHold(name, 'CreateContainerError', error.message);
    }
    events.record('Normal', 'Created', `Container ${name} created`);
    this.#dependencies.resizer.recordApplied(id, pod, container);
    starts.release(name);
    // A creation that timed out may have left a later attempt that never ran.
    const last = latestAttempts(before.filter(({ state }) => state === 'Exited')).get(name);
    if (last !== undefined) starts.restarted(last);
    const hook = container.lifecycle?.postStart;
    if (hook !== undefined) this.#inPostStart.add(id);
    try {
      await runtime.startContainer(id);
      events.record('Normal', 'Started', `Container ${name} started`);
    } catch (error) {
      this.#inPostStart.delete(id);
      if (!(error instanceof RuntimeError)) throw error;
      if (pod.spec.hostUsers === false) this.#context.userNamespaces.metrics?.errors.add();
      // The container may still be in the state Created, which has no backoff.
      if (error.code === 'Unavailable') return this.#failAndHold(name, 'RunContainerError', error.message);
      // The runtime reports the container as exited, so the restart policy and backoff apply.
      events.record('Warning', 'Failed', `Error: ${error.message}`);
      return;
    }
    // Not awaited, so that a slow hook does not block deletion of the pod.
    if (hook !== undefined) void this.#runPostStart(container, id, placement);
  }

  /** Finds the container whose processes an ephemeral container joins. Throws a RuntimeError if it is not running. */
  #findTarget(
    { spec }: Pod,
    { targetContainerName = '' }: Container,
    containers: readonly RuntimeContainer[],
  ): Pick<ContainerConfig, 'targetId'> {
    if (targetContainerName === '' || spec.shareProcessNamespace === true || spec.hostPID === true) return {};
    if (this.#context.features === undefined) {
      const message = 'targetContainerName: ignored, because it needs runc, crun or containerd';
      this.#dependencies.events.record('Warning', 'UnsupportedField', message);
      return {};
    }
    const target = containers.find(({ name, state }) => name === targetContainerName && state === 'Running');
    if (target === undefined)
      throw new RuntimeError('NotFound', `the target container ${targetContainerName} is not running`);
    return { targetId: target.id };
  }

  async #runPostStart(container: Container, id: string, { podIPs }: PodPlacement): Promise<void> {
    const { platform, runtime } = this.#context;
    const target = probedContainerOf(platform, runtime, { id, container, podIP: podIPs[0] ?? '' });
    const problem = await runHook(platform, container.lifecycle!.postStart!, target, hookMillisMax);
    if (problem === undefined) {
      this.#inPostStart.delete(id);
    } else {
      this.#dependencies.events.record('Warning', 'FailedPostStartHook', `PostStartHook failed: ${problem}`);
      if (this.#inPostStart.has(id)) this.#failedHooks.add(id);
    }
    this.#dependencies.changed();
  }

  #holdForPolicies(name: string, problem: string): void {
    const { events, starts } = this.#dependencies;
    const message = `Container ${name} waits for the NetworkPolicies: ${problem}`;
    events.record('Warning', 'NetworkNotReady', message);
    starts.hold(name, 'ContainerCreating', message, this.#context.timing.podSyncRetryMillis);
  }

  #holdForDevices(name: string, problem: string): void {
    const { events, starts } = this.#dependencies;
    events.record('Warning', 'FailedPrepareDevices', `Container ${name} waits for its devices: ${problem}`);
    starts.hold(name, 'ContainerCreating', problem, this.#context.timing.podSyncRetryMillis);
  }

  #failAndHold(name: string, reason: string, message: string): void {
    this.#dependencies.events.record('Warning', 'Failed', `Error: ${message}`);
    this.#dependencies.starts.hold(name, reason, message, this.#context.timing.podSyncRetryMillis);
  }

  /**
   * Pulls the container's image and those of its image volumes. Returns the references of the latter by
   * volume name, or undefined if the container has to wait.
   */
  async #pullImages(pod: Pod, container: Container): Promise<ReadonlyMap<string, string> | undefined> {
    const { objects, events, volumes, volumeImages } = this.#dependencies;
    const secrets: Secret[] = [];
    for (const name of pullSecretsOf(pod)) {
      const secret = await objects.secret(name);
      if (secret !== undefined) secrets.push(secret);
      else events.record('Warning', 'FailedToRetrieveImagePullSecret', `secret "${name}" not found`);
    }
    if ((await this.#pull(container, container, secrets)) === undefined) return undefined;
    const imageRefs = new Map<string, string>();
    for (const [volume, { reference, pullPolicy }] of volumes.imagesOf(container)) {
      const name = `${container.name}.${volume}`;
      const request = {
        name,
        image: reference,
        ...(pullPolicy !== undefined && { imagePullPolicy: pullPolicy }),
      };
      const imageRef = await this.#pull(container, request, secrets);
      if (imageRef === undefined) return undefined;
      await volumeImages.record(name, imageRef);
      imageRefs.set(volume, imageRef);
    }
    return imageRefs;
  }

  /** Returns the image's reference, or undefined if `container` is held back or no longer wanted. */
  async #pull(
    container: Container,
    request: ImageRequest,
    secrets: readonly Secret[],
  ): Promise<string | undefined> {
    const { starts, events, objects, isWanted } = this.#dependencies;
    if (!isWanted(container)) return undefined;
    const controller = new AbortController();
    this.#currentPull = { container, controller };
    const pulled = await this.#puller
      .pull(request, { secrets, account: objects }, controller.signal)
      .finally(() => (this.#currentPull = undefined));
    if (controller.signal.aborted) return undefined;
    if (pulled.ok) return pulled.value;
    const { reason, message, delayMillis } = pulled.error;
    const isFirst = reason !== 'ImagePullBackOff';
    events.record(
      'Warning',
      isFirst ? 'Failed' : 'BackOff',
      isFirst ? `Error: ${reason}: ${message}` : message,
    );
    starts.hold(container.name, reason, message, delayMillis);
    return undefined;
  }

  /** Returns the runtime configuration of the container, or the message for CreateContainerConfigError. */
  async #configOf(
    pod: Pod,
    container: Container,
    attempt: number,
    { podIPs, sandbox }: PodPlacement,
    imageRefs: ReadonlyMap<string, string>,
  ): Promise<ContainerConfig | string> {
    const { volumes, files, devices: podDevices } = this.#dependencies;
    const { features } = this.#context;
    const { runtimeHandler } = sandbox.config;
    const unsupported =
      checkUnsupportedFeatures(pod) ?? checkRuntimeFeatures(pod, container, features, runtimeHandler);
    if (unsupported !== undefined) return unsupported;
    const environment = await this.#environment(pod, container, podIPs);
    if (!environment.ok) return environment.error;
    const security = containerSecurityOf(pod, container);
    if (!security.ok) return security.error;
    if (security.value.seLinuxOptions !== undefined) {
      const unlabelled = await checkSeLinux(this.#context.platform.disk, security.value, features);
      if (unlabelled !== undefined) return unlabelled;
    }
    const variables = { ...podDevices?.environmentOf(container), ...environment.value };
    const expand = (args: readonly string[] = []): readonly string[] =>
      args.map((arg) => expandVariables(arg, variables));
    let devices: readonly Device[];
    let mounts: ContainerConfig['mounts'];
    try {
      devices = volumes.devicesOf(container);
      const canRecurse = handlerSupports(features, runtimeHandler, 'recursiveReadOnlyMounts');
      const own = await volumes.mountsOf(container, variables, imageRefs, canRecurse);
      mounts = [...(await volumes.pin(own)), ...(await files.mountsFor(pod, container, attempt, podIPs))];
    } catch (error) {
      return `failed to prepare mounts for container "${container.name}": ${problemOf(error)}`;
    }
    const config: ContainerConfig = {
      name: container.name,
      attempt,
      image: container.image,
      command: expand(container.command),
      args: expand(container.args),
      environment: variables,
      ...(container.workingDir !== undefined && { workingDirectory: container.workingDir }),
      ...(container.lifecycle?.stopSignal !== undefined && { stopSignal: container.lifecycle.stopSignal }),
      ...(container.stdin === true && { input: container.stdinOnce === true ? 'once' : 'always' }),
      ...(container.tty === true && { terminal: true }),
      mounts,
      ...(devices.length > 0 && { devices }),
      resources: containerResourcesOf(pod, container, this.#context.capacity),
      security: security.value,
    };
    try {
      return podDevices === undefined ? config : await podDevices.addTo(config);
    } catch (error) {
      return `failed to add devices to container "${container.name}": ${problemOf(error)}`;
    }
  }

  async #environment(
    pod: Pod,
    container: Container,
    podIPs: readonly string[],
  ): Promise<ReturnType<typeof resolveEnvironment>> {
    const { platform, services, serviceAddress, hostIP, capacity } = this.#context;
    const { objects, volumes } = this.#dependencies;
    const fileKeys = await readFileKeys(platform, container, volumes.emptyDirsOf(pod));
    if (!fileKeys.ok) return fileKeys;
    const names = sourcesOf(container);
    return resolveEnvironment(container, {
      pod,
      podIPs,
      hostIP,
      configMaps: await findAll(names.configMaps, (name) => objects.configMap(name)),
      secrets: await findAll(names.secrets, (name) => objects.secret(name)),
      capacity,
      fileKeys: fileKeys.value,
      services: serviceEnvironment(pod, services.list(), serviceAddress),
    });
  }
}

/** Looks up each name and returns the objects that exist, by name. */
async function findAll<T>(
  names: readonly string[],
  find: (name: string) => Promise<T | undefined>,
): Promise<ReadonlyMap<string, T>> {
  const all = new Map<string, T>();
  for (const name of names) {
    const object = await find(name);
    if (object !== undefined) all.set(name, object);
  }
  return all;
}
