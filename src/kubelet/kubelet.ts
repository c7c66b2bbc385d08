/**
 * The kubelet is the agent of one node. It registers the node, renews its Lease, runs the pods bound to it,
 * reports their status and serves their logs.
 *
 * It reaches the API server through client/, the host through platform/, and containers only through the
 * CRI-like interface in runtime/. It reads only its own pods, Node and Lease, Services, and the objects that
 * its pods refer to.
 *
 * Invariants:
 * - K1: Each pod UID has one worker, which performs one step at a time.
 * - K2: A worker's actions are a function of the pod, the runtime state and the clock (`planPod`), never of
 *   an event.
 * - K3: Containers run only for pods bound to this node. A pod that disappears from the API is stopped.
 * - K4: An unavailable API server neither stops containers nor delays their restarts.
 * - K5: A pod is deleted from the API only after all its containers have exited and its CSI volumes are
 *   unpublished, and only if its UID still matches.
 * - K6: A pod that was reported as Succeeded or Failed never runs again.
 * - K7: Unsupported features are rejected by name, never silently ignored.
 * - K8: Admission is decided once per pod, before anything is created for it.
 * - K9: Nothing is created for a pod while the Node has the taint of a restored copy.
 */

import { isPodTerminal } from '../api/pods/state.ts';
import { TaskScope } from '../base/task-scope.ts';
import { EventRecorder } from '../client/event-recorder.ts';
import { nodes, pods, services } from '../client/resources.ts';
import { createInformer, shareWatch } from '../client/shared-informer.ts';
import type { Listener } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { ImageAccess } from './credentials/image-access.ts';
import { DiskGuard } from './eviction/disk-guard.ts';
import { Evictor } from './eviction/evictor.ts';
import { requestedBytes } from './eviction/ranking.ts';
import { containFailure } from './failures.ts';
import { ActivityMeter } from './node/activity.ts';
import { NodeCgroups } from './node/cgroups.ts';
import { ImageCollector } from './node/image-collector.ts';
import type { KubeletOptions } from './kubelet-options.ts';
import { NodeLease } from './node/lease.ts';
import { NodeRegistrar } from './node/registrar.ts';
import { NodeShutdown, shuttingDown, waitForAdoption } from './node/shutdown.ts';
import { PodAdmission } from './pod/admission.ts';
import { findCopyHold } from './pod/copy-hold.ts';
import { NodeObjects } from './pod/objects.ts';
import { UserNamespaces } from './pod/user-namespaces.ts';
import type { PodWorkerContext } from './pod/worker-context.ts';
import { PodWorkers } from './pod/workers.ts';
import { EmbeddedRuntime } from './runtime/embedded-runtime.ts';
import { ProcessIsolation } from './runtime/isolation/process-isolation.ts';
import { LoopbackNetwork } from './runtime/loopback-network.ts';
import { measureRuntime } from './runtime/measured-runtime.ts';
import { RuntimeError } from './runtime/runtime.ts';
import type { Runtime } from './runtime/runtime.ts';
import { configurationOf } from './server/configuration.ts';
import { KubeletServer } from './server/kubelet-server.ts';
import { joinedLister, StaticPods } from './pod/static-pods.ts';
import { createPlugins } from './plugins/node-plugins.ts';
import { PodLayout } from './volumes/pod-layout.ts';
import { removePodDirectory } from './volumes/removal.ts';
import { listVolumeImages } from './volumes/volume-images.ts';
import { UsedDirectories } from './volumes/used-directories.ts';

const defaultProgramPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** While this many pods are starting, Normal events wait. */
const busyPodsMin = 3;

/**
 * @example
 * const kubelet = new Kubelet(platform, options);
 * await kubelet.run(signal);
 */
export class Kubelet {
  readonly #platform: Platform;
  readonly #options: KubeletOptions;
  #objects: NodeObjects | undefined;
  #workers: PodWorkers | undefined;

  constructor(platform: Platform, options: KubeletOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Replaces the service account tokens of all pods. Rejects with ApiError or NetworkError. */
  async renewPodTokens(): Promise<void> {
    await this.#objects?.renewTokens();
  }

  /** False while the API may show pods as ready that have died with the host. */
  get hasConfirmedReadiness(): boolean {
    return this.#workers?.hasConfirmedReadiness === true;
  }

  get #directories(): PodWorkerContext['directories'] {
    const { dataDirectory, memoryDirectory = `${dataDirectory}/memory` } = this.#options;
    return { disk: `${dataDirectory}/volumes`, memory: memoryDirectory };
  }

  /**
   * Runs until `signal` aborts. Containers keep running afterwards, and the next kubelet process adopts them.
   * Rejects if the server cannot bind its address or the data directory cannot be read.
   */
  async run(signal: AbortSignal): Promise<void> {
    const { logger } = this.#platform;
    const { client, informers, nodeName, timing } = this.#options;
    const runtime = measureRuntime(this.#platform, this.#options.runtime ?? (await this.#openRuntime()));
    const cgroups = await NodeCgroups.open(this.#platform, this.#options);
    const { eviction: policy, machineUsage, dataDirectory: directory, guardsDisk = false } = this.#options;
    const diskGuard =
      guardsDisk && policy !== undefined
        ? await DiskGuard.open(this.#platform, directory, policy.hard)
        : undefined;
    const podInformer = createInformer(client, this.#platform, pods, {
      fieldSelector: `spec.nodeName=${nodeName}`,
    });
    if (informers?.allPods !== undefined)
      shareWatch(informers.allPods, podInformer, ({ spec }) => spec.nodeName === nodeName);
    const nodeInformer =
      informers?.node ??
      createInformer(client, this.#platform, nodes, {
        fieldSelector: `metadata.name=${nodeName}`,
      });
    const serviceInformer = informers?.services ?? createInformer(client, this.#platform, services);
    const isBusy = (): boolean => workers.list().filter(({ isStarting }) => isStarting).length >= busyPodsMin;
    const events = new EventRecorder(
      this.#platform,
      client,
      { component: 'kubelet', host: nodeName },
      isBusy,
    );
    const { runtimeName, runtimeVersion, unenforced, features } = await runtime.version();
    const registrar = new NodeRegistrar(
      this.#platform,
      this.#options,
      nodeInformer,
      runtime,
      `${runtimeName}://${runtimeVersion}`,
      events,
    );
    const staticPods =
      this.#options.staticPods === undefined
        ? undefined
        : new StaticPods(this.#platform, {
            nodeName,
            ...this.#options.staticPods,
            checkMillis: timing.staticPodMillis,
            pods: client.resource(pods),
            nodes: nodeInformer.lister,
            known: podInformer.lister,
          });
    const podLister =
      staticPods === undefined ? podInformer.lister : joinedLister(staticPods, podInformer.lister);
    const server = new KubeletServer(this.#platform, {
      nodeName,
      client,
      listen: this.#options.listen,
      tls: this.#options.tls,
      runtime,
      pods: podLister,
      activity: cgroups && new ActivityMeter(this.#platform, runtime, cgroups),
      machineUsage: this.#options.machineUsage,
      capacity: this.#options.capacity,
      directory: this.#options.dataDirectory,
      logRoot: this.#options.logRoot,
      configuration: configurationOf(this.#options),
      componentMetrics: this.#options.componentMetrics,
      revocations: this.#options.revocations,
    });
    const stopped = new AbortController();
    const scope = new TaskScope(stopped.signal);
    const plugins = createPlugins(this.#options, {
      platform: this.#platform,
      scope,
      events,
      nodes: nodeInformer,
      runtime,
      devicesChanged: () => registrar.notify(),
    });
    const { csi, devices } = plugins;
    if (devices !== undefined) await devices.load();
    registrar.features = features;
    registrar.devices = devices?.inventory;
    const listener: Listener = await server.listen();
    logger.info('kubelet started', {
      node: nodeName,
      server: `${listener.address.host}:${listener.address.port}`,
    });

    scope.add((taskSignal) => podInformer.run(taskSignal));
    if (informers === undefined) {
      scope.add((taskSignal) => nodeInformer.run(taskSignal));
      scope.add((taskSignal) => serviceInformer.run(taskSignal));
    }
    const volumeImages = (): Promise<readonly string[]> =>
      listVolumeImages(this.#platform.disk, this.#directories.disk);
    const images = new ImageCollector(this.#platform, runtime, volumeImages, this.#options.imageCollection);
    scope.add((taskSignal) => images.run(taskSignal));
    scope.add((taskSignal) => registrar.run(taskSignal));
    const lease = new NodeLease(this.#platform, this.#options);
    scope.add((taskSignal) => lease.run(taskSignal));
    if (cgroups !== undefined) scope.add((taskSignal) => cgroups.run(taskSignal));
    this.#objects = new NodeObjects(this.#platform, client, scope);
    plugins.start();
    const { rootDirectory, dataDirectory, credentialProviders } = this.#options;
    const syncAllPods = (): void => {
      for (const worker of workers.list()) worker.wake();
    };
    if (cgroups !== undefined) {
      cgroups.podLimitChanged = syncAllPods;
      cgroups.requestedMemory = () =>
        podInformer.synced
          ? podLister
              .list()
              .reduce((sum, pod) => sum + (isPodTerminal(pod) ? 0 : requestedBytes(pod, 'memory')), 0)
          : undefined;
    }
    const context: PodWorkerContext = {
      platform: this.#platform,
      pods: client.resource(pods),
      objects: this.#objects,
      csi,
      devices,
      capacity: this.#options.capacity,
      creatingSandboxes: new Set(),
      admission: new PodAdmission(nodeName, nodeInformer.lister, client.resource(nodes), devices?.inventory),
      copyHoldFor: (pod) =>
        findCopyHold(pod, nodeInformer.lister.get(nodeName), this.#options.registersAsCopy === true),
      services: serviceInformer.lister,
      events,
      runtime,
      images: new ImageAccess(this.#platform.disk, dataDirectory, runtime, credentialProviders),
      layout:
        rootDirectory === undefined ? undefined : new PodLayout(this.#platform, rootDirectory, syncAllPods),
      runtimeName,
      cgroups,
      unenforced,
      features,
      userNamespaces: new UserNamespaces(runtime, features, this.#platform.metrics),
      allowedUnsafeSysctls: this.#options.allowedUnsafeSysctls,
      findPortUser: this.#options.findPortUser,
      hostIP: this.#options.advertise.host,
      clusterDns: this.#options.clusterDns,
      dnsHealth: this.#options.dnsHealth,
      networkPolicies: this.#options.networkPolicies,
      resolvConf: this.#options.resolvConf,
      serviceAddress: this.#options.serviceAddress,
      directories: this.#directories,
      filesMayVanish: this.#options.filesMayVanish,
      memoryRisk: this.#options.memoryRisk,
      usedDirectories: new UsedDirectories(this.#platform, `${dataDirectory}/used-volumes`),
      diskGuard,
      timing,
    };
    const workers = new PodWorkers(context, scope);
    this.#workers = workers;
    const wakeHeldPods = (): void => {
      for (const worker of workers.list()) if (worker.isHeld) worker.wake();
    };
    nodeInformer.addHandler({ added: wakeHeldPods, updated: wakeHeldPods });
    // The recorder calls `isBusy`, which needs the workers.
    scope.add((taskSignal) => events.run(taskSignal));
    server.workers = () => workers.list();
    server.emptyDirsOf = (uid) => workers.get(uid)?.emptyDirs() ?? [];
    const unsubscribe = runtime.subscribe((podUid) => workers.wake(podUid));
    if (policy !== undefined) {
      const evictor = new Evictor(this.#platform, {
        policy,
        checkMillis: timing.evictionMillis,
        pressureMillis: timing.evictionPressureMillis,
        machineUsage,
        podsMemory: cgroups && (() => cgroups.podsMemory()),
        pidsOf: cgroups && ((path) => cgroups.pidsOf(path)),
        directory,
        diskGuard,
        images,
        runtime,
        pods: podLister,
        workers,
        changed: () => registrar.notify(),
      });
      registrar.conditions = () => evictor.conditions();
      context.admission.pressureRejectionFor = (pod) => evictor.rejectionFor(pod);
      scope.add((taskSignal) => evictor.run(taskSignal));
    }
    const stop = async (): Promise<void> => {
      try {
        const requested = this.#options.requestedShutdown?.();
        const isMachineStopping = requested !== undefined || (await this.#options.isMachineStopping?.());
        lease.isStopPlanned = isMachineStopping === false;
        if (isMachineStopping !== true) return;
        registrar.conditions = () => [shuttingDown];
        registrar.notify();
        if (requested !== undefined) await waitForAdoption(this.#platform, workers);
        const { isWithdrawn, shutdownGrace } = this.#options;
        const isReleasingVolumes = (): boolean => csi?.isReleasing === true;
        await new NodeShutdown(this.#platform, { workers, isReleasingVolumes, isWithdrawn }).run(
          requested ?? shutdownGrace,
        );
      } catch (error) {
        const problem = containFailure(this.#platform, 'background-task', error, { task: 'node shutdown' });
        logger.warn('failed to terminate pods for node shutdown', { problem });
      } finally {
        stopped.abort();
      }
    };
    const onAbort = (): void => void stop();
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    scope.add((taskSignal) =>
      workers.follow({ pods: podInformer, services: serviceInformer, staticPods }, taskSignal),
    );
    try {
      await scope.join();
    } finally {
      signal.removeEventListener('abort', onAbort);
      unsubscribe();
      await listener.close();
      await runtime.shutdown();
      // Memory-backed volumes are needed only while pods run. Discard them as a power-off would.
      if (!(await hasRunningPods(runtime)))
        await removePodDirectory(this.#platform, this.#directories.memory);
      logger.info('kubelet stopped');
    }
  }

  async #openRuntime(): Promise<Runtime> {
    const { dataDirectory: directory, podCidr, programPath = defaultProgramPath } = this.#options;
    const network = await LoopbackNetwork.open(this.#platform.disk, `${directory}/addresses`, podCidr);
    const isolation = new ProcessIsolation(this.#platform);
    return await EmbeddedRuntime.open(this.#platform, { directory, network, isolation, programPath });
  }
}

/**
 * Reports whether pods outlive the agent, including those whose containers wait to restart. An external runtime
 * rejects calls after shutdown, so its pods are assumed to be running.
 */
async function hasRunningPods(runtime: Runtime): Promise<boolean> {
  try {
    return (await runtime.listPodSandbox()).some(({ state }) => state === 'Ready');
  } catch (error) {
    if (error instanceof RuntimeError) return true;
    throw error;
  }
}
