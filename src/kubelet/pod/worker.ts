import { parseTime } from '../../api/formats/time.ts';
import { allContainerStatuses } from '../../api/pods/all-containers.ts';
import { isPodReady } from '../../api/pods/state.ts';
import type { Container, Pod, PodSpec, PodStatus } from '../../api/types/pod.ts';
import { cleanerTargetOf, directoryCleanedBy } from '../../api/storage/cleaner-pod.ts';
import { must } from '../../base/assert.ts';
import { defineLimit } from '../../base/limits.ts';
import type { Logger } from '../../platform/logger.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { ContainerResizer } from '../container/resizer.ts';
import { cgroupParentOf } from '../container/resources.ts';
import type { ResizeStatus } from './status.ts';
import { ContainerStarter } from '../container/starter.ts';
import { StartTracker, sandboxHold, volumesHold } from '../container/start-tracker.ts';
import { ContainerStopper } from '../container/stopper.ts';
import type { PodDevices } from '../devices/pod-devices.ts';
import { isEvictable } from '../eviction/eviction.ts';
import { containFailure, isExpectedFailure, problemOf } from '../failures.ts';
import { KubeletMetrics } from '../kubelet-metrics.ts';
import { readHostResolver } from '../node/host-resolver.ts';
import { isEndRecorded, latestAttempts, planPod, replacesImage } from './actions.ts';
import type { Attempt, PodAction, PodPlan } from './actions.ts';
import { checkHostPorts, checkPodSafety, grantOf } from './admission.ts';
import { PodCgroup, removePodCgroups } from './cgroups.ts';
import { copyHoldMessage, type CopyHold } from './copy-hold.ts';
import type { PodEvents } from './events.ts';
import { PodFiles } from './files.ts';
import { endingWaitingContainers, lostContainers, withReportedExit } from './final-states.ts';
import { ForcedRestarts } from './forced-restarts.ts';
import type { PodObjects } from './objects.ts';
import { uidSegmentOf } from './paths.ts';
import { PodProbers } from './probers.ts';
import { recordResize, withPodResources } from './resource-status.ts';
import { podSandboxConfigOf, usesClusterDns } from './sandbox-config.ts';
import { buildPodStatus, isTerminal, resourcesIn, unfinishedFailureOf } from './status.ts';
import type { PodFailure } from './status.ts';
import { PodStatusWriter } from './status-writer.ts';
import { describeUnappliedFields } from './unsupported.ts';
import type { PodSandbox, RuntimeContainer } from '../runtime/runtime.ts';
import { messagesDirectoryOf, TerminationMessages } from '../container/termination-messages.ts';
import { readProcFile } from '../volumes/host-tools.ts';
import { checkRemovable, removeLocalPath } from '../volumes/local-path.ts';
import { PodVolumes, waitingForDriver } from '../volumes/pod-volumes.ts';
import { VolumeImages } from '../volumes/volume-images.ts';
import { historyOf } from '../volumes/volume-history.ts';
import type { PodWorkerContext } from './worker-context.ts';

/** The pod's state in the runtime. */
interface Observation {
  /** The version of the pod that `resizing` was computed for. */
  readonly pod: Pod;
  readonly sandbox: PodSandbox | undefined;
  /** Every attempt of every container in the sandbox. */
  readonly containers: readonly Attempt[];
  readonly podIPs: readonly string[];
  readonly resizing: ResizeStatus;
}

/**
 * Reconciles one pod, one step at a time. Each sync reads the runtime's state, calls `planPod`, reports the
 * status and performs the actions. The worker then sleeps until something changes.
 */
export class PodWorker {
  readonly #context: PodWorkerContext;
  readonly #logger: Logger;
  readonly #wakeup: Wakeup;
  readonly #writer: PodStatusWriter;
  readonly #starts: StartTracker;
  readonly #probers: PodProbers;
  readonly #objects: PodObjects;
  readonly #volumes: PodVolumes;
  readonly #devices: PodDevices | undefined;
  readonly #messages: TerminationMessages;
  readonly #restarts: ForcedRestarts;
  readonly #starter: ContainerStarter;
  readonly #stopper: ContainerStopper;
  readonly #resizer: ContainerResizer;
  readonly #cgroup: PodCgroup | undefined;
  readonly #events: PodEvents;
  readonly #metrics: KubeletMetrics | undefined;
  /** When the worker first saw the pod, until the pod leaves the Pending phase. */
  #pendingSinceMillis: number | undefined;
  #pod: Pod;
  #status: PodStatus | undefined;
  #vanished = false;
  #isRunning = false;
  #isSyncing = false;
  #isWithdrawn = false;
  #copyHold: CopyHold | undefined;
  #isKubeletStopping = false;
  #shutdownGraceMillis = Infinity;
  /** Whether the last sync found dead containers, and whether the next one removes them. */
  #deadContainers: 'none' | 'kept' | 'discarded' = 'none';
  /** Why the kubelet has failed the pod, and the maximum grace period for stopping it. */
  #failure: (PodFailure & { readonly graceMillis?: number }) | undefined;

  constructor(context: PodWorkerContext, pod: Pod) {
    const { platform, pods, timing, runtime, directories, clusterDns, creatingSandboxes } = context;
    const uid = uidSegmentOf(pod);
    this.#context = context;
    this.#failure = unfinishedFailureOf(pod.status);
    this.#pod = pod;
    this.#status = pod.status;
    this.#metrics = platform.metrics?.group(KubeletMetrics);
    if ((pod.status?.phase ?? 'Pending') === 'Pending')
      this.#pendingSinceMillis = platform.clock.monotonicMillis();
    this.#logger = platform.logger.with({ pod: `${pod.metadata.namespace ?? ''}/${pod.metadata.name}` });
    this.#wakeup = new Wakeup(platform.clock);
    this.#writer = new PodStatusWriter(
      platform,
      pods,
      timing,
      pod,
      () => creatingSandboxes.size >= burstPodsMin && creatingSandboxes.has(pod.metadata.uid),
    );
    this.#starts = new StartTracker(platform.clock, timing.restartBackoff);
    const changed = (): void => this.wake();
    const events: PodEvents = {
      record: (type, reason, message) => context.events.record(this.#pod, type, reason, message),
    };
    this.#events = events;
    this.#probers = new PodProbers(platform, runtime, {
      changed,
      failed: (kind, message) => events.record('Warning', 'Unhealthy', `${kind} probe failed: ${message}`),
      warned: (kind, message) =>
        events.record('Warning', 'ProbeWarning', `${kind} probe warning: ${message}`),
    });
    const objects = context.objects.of(pod, changed);
    const directory = `${directories.disk}/${uid}`;
    const volumes = new PodVolumes(platform, {
      directory,
      memoryDirectory: `${directories.memory}/${uid}`,
      filesMayVanish: context.filesMayVanish,
      memoryRisk: context.memoryRisk,
      events,
      objects,
      usedDirectories: context.usedDirectories,
      checkHostPath: runtime.checkHostPath,
      capacity: context.capacity,
      csi: context.csi?.of({ pod, tokens: objects.tokens, changed }),
    });
    this.#objects = objects;
    this.#volumes = volumes;
    this.#devices = context.devices?.of(pod, {
      changed,
      prepared: (container) => {
        this.#starts.release(container);
        changed();
      },
    });
    this.#messages = new TerminationMessages(platform, runtime, messagesDirectoryOf(directory, pod));
    const files = new PodFiles(platform, directory, clusterDns?.domain, this.#messages);
    this.#restarts = new ForcedRestarts(platform, directory);
    this.#resizer = new ContainerResizer(runtime, context.capacity);
    this.#starter = new ContainerStarter(context, {
      starts: this.#starts,
      objects,
      volumes,
      devices: this.#devices,
      volumeImages: new VolumeImages(platform.disk, directory),
      resizer: this.#resizer,
      files,
      events,
      isWithdrawn: () => this.#isWithdrawn,
      isWanted: (container) => this.#isWanted(container),
      changed,
    });
    this.#stopper = new ContainerStopper(platform, runtime, events, () =>
      platform.clock.setTimer(timing.podSyncRetryMillis, changed),
    );
    if (pod.status?.startTime !== undefined) context.admission.readmit(this);
    this.#cgroup = context.cgroups && new PodCgroup(context.cgroups, pod, this.#granted, events);
  }

  /** Handles a newer version of the pod from the API. */
  update(pod: Pod): void {
    this.#pod = pod;
    // A terminal phase is final, whichever client has set it.
    if (isTerminal(pod.status) && pod.status?.phase !== this.#status?.phase) {
      // This version can be older than the write that reported the start time.
      const startTime = this.#status?.startTime;
      this.#status = { ...pod.status, ...(startTime !== undefined && { startTime }) };
    }
    // The last write of an earlier process can take effect after this worker has started.
    if (!this.isTerminating) this.#failure = unfinishedFailureOf(pod.status);
    this.#writer.observe(pod);
    this.wake();
  }

  /** Handles the pod's removal from the API. `last` is its last known version. */
  markRemoved(last: Pod): void {
    this.#pod = last;
    this.#vanished = true;
    this.wake();
  }

  /** Sets the mirror of this static pod, or undefined if there is none. */
  mirrored(mirror: Pod | undefined): void {
    this.#writer.mirrored(mirror);
  }

  /** Stops the pod and marks it Failed, without deleting it. */
  fail(failure: PodFailure, graceMillis: number): void {
    if (this.isTerminating) return;
    this.#failure = { ...failure, graceMillis };
    this.#events.record('Warning', failure.reason, failure.message);
    this.wake();
  }

  /** Removes the pod's dead containers and their logs soon, to free disk space. Returns whether this is a new request. */
  discardDeadContainers(): boolean {
    if (this.#deadContainers !== 'kept') return false;
    this.#deadContainers = 'discarded';
    this.wake();
    return true;
  }

  /** Reports the pod as not ready from now on, and starts no more containers. */
  withdraw(): void {
    this.#isWithdrawn = true;
    this.wake();
  }

  /** Like `fail`, but also limits the grace period of a pod that is already terminating. */
  shutDown(failure: PodFailure, graceMillis: number): void {
    this.#shutdownGraceMillis = graceMillis;
    this.fail(failure, graceMillis);
    this.#wakeup.notify();
  }

  /** Whether the pod waits for a change of the Node before it may start. */
  get isHeld(): boolean {
    return this.#copyHold !== undefined;
  }

  get isPending(): boolean {
    return this.#pendingSinceMillis !== undefined;
  }

  /** Whether the pod is terminating or finished, so that no container may start. */
  get isTerminating(): boolean {
    return isTerminal(this.#status) || this.#vanished || this.#failure !== undefined || this.#isDeleted;
  }

  /** Whether all containers have stopped and the final status has been written. */
  get isTerminated(): boolean {
    return !this.#isRunning && (this.#vanished || isTerminal(this.#status)) && this.#writer.isDone;
  }

  /** Whether the API shows the pod as ready, and this worker has yet to confirm or correct that. */
  get hasUnconfirmedReadiness(): boolean {
    return isPodReady(this.#pod) && !this.#writer.isDone;
  }

  /** Whether the worker is working on the pod's first start. */
  get isStarting(): boolean {
    return this.#isSyncing && this.isPending;
  }

  get pod(): Pod {
    return this.#pod;
  }

  get probeCounts(): PodProbers['counts'] {
    return this.#probers.counts;
  }

  volumeStates(): ReturnType<PodVolumes['statesOf']> {
    return this.isTerminated ? [] : this.#volumes.statesOf(this.#pod);
  }

  /** Returns the pod's emptyDir volumes. */
  emptyDirs(): ReturnType<PodVolumes['emptyDirsOf']> {
    return this.#volumes.emptyDirsOf(this.#pod);
  }

  /**
   * Containers wait for the previous container's postStart hook. Service mesh proxies rely on this to delay
   * the application.
   */
  get #isHookRunning(): boolean {
    return this.#starter.inPostStart.size > 0;
  }

  /** The pod's spec without a resize that is still pending. */
  get #granted(): PodSpec {
    return this.#context.admission.allocationOf(this) ?? this.#pod.spec;
  }

  get #isEmbedded(): boolean {
    return this.#context.runtimeName === 'drydock';
  }

  /** Policies do not apply to a pod on the host's network. */
  get #policies(): PodWorkerContext['networkPolicies'] {
    return this.#pod.spec.hostNetwork === true ? undefined : this.#context.networkPolicies;
  }

  get #isDeleted(): boolean {
    return this.#pod.metadata.deletionTimestamp !== undefined;
  }

  #isWanted({ name, image }: Container): boolean {
    if (this.isTerminating || this.#isWithdrawn || this.#isKubeletStopping) return false;
    const { initContainers = [], containers } = this.#pod.spec;
    return ![...initContainers, ...containers].some((each) => each.name === name && each.image !== image);
  }

  /** Triggers a sync because the pod, a container or a referenced object has changed. */
  wake(): void {
    this.#starter.cancelUnwantedPull();
    this.#wakeup.notify();
  }

  /** Runs until the pod has been removed from this node or `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { platform, timing } = this.#context;
    const writerController = new AbortController();
    const onAbort = (): void => {
      this.#isKubeletStopping = true;
      this.#starter.cancelUnwantedPull();
      writerController.abort();
    };
    signal.addEventListener('abort', onAbort, { once: true });
    const writing = this.#writer.run(writerController.signal);
    this.#context.admission.register(this);
    let consecutiveBugs = 0;
    let operation = 'create';
    try {
      while (!signal.aborted) {
        let wakeAtMillis: number;
        this.#isSyncing = true;
        try {
          const startMillis = platform.clock.monotonicMillis();
          const next = await this.#sync();
          this.#metrics?.podWorkerSeconds
            .of(operation)
            .observe((platform.clock.monotonicMillis() - startMillis) / 1000);
          operation = 'sync';
          if (next === 'gone') return;
          wakeAtMillis = next;
          consecutiveBugs = 0;
          this.#reportStep('pod sync', undefined);
        } catch (error) {
          const { namespace = '', name } = this.#pod.metadata;
          const problem = containFailure(platform, 'pod-sync', error, { pod: `${namespace}/${name}` });
          this.#logger.warn('failed to sync pod, retrying', { problem });
          this.#reportStep('pod sync', problem);
          // A bug is likely to recur, so its delay doubles, up to `syncMillis`.
          const factor = isExpectedFailure(error) ? 1 : 2 ** consecutiveBugs++;
          wakeAtMillis = platform.clock.monotonicMillis() + timing.podSyncRetryMillis * factor;
        }
        this.#isSyncing = false;
        const delayMillis = Math.min(wakeAtMillis - platform.clock.monotonicMillis(), timing.syncMillis);
        await this.#wakeup.wait(delayMillis, signal);
      }
    } finally {
      this.#probers.stop();
      for (const step of retriedSteps) this.#reportStep(step, undefined);
      this.#volumes.stop();
      this.#objects.release();
      // The pod outlives a kubelet that stops, and the admission of another pod may still be in progress.
      if (!signal.aborted) this.#context.admission.release(this);
      signal.removeEventListener('abort', onAbort);
      writerController.abort();
      await writing;
    }
  }

  /** Syncs the pod once and returns when the next sync is due. */
  async #sync(): Promise<number | 'gone'> {
    const { clock } = this.#context.platform;
    for (let pass = 0; ; pass++) {
      const now = await this.#observe();
      const { sandbox, containers } = now;
      if (this.#isWithdrawn && !this.isTerminating && sandbox === undefined) return Infinity;
      if (this.#checkCopyHold(now)) return Infinity;
      if (!this.isTerminating) await this.#admit(now);
      this.#checkDeviceWait(now);
      const remainingMillis = this.#millisToDeadline();
      if (remainingMillis <= 0) this.#failure ??= deadlineExceeded;
      const finished = this.#failure !== undefined || isTerminal(this.#status);
      const isRemoving = this.#vanished || this.#isDeleted;
      if (!finished && !isRemoving) await this.#setUpVolumes(now);
      const discardsDead = await this.#trackDeadContainers(containers);
      const nowMillis = clock.monotonicMillis();
      const plan = planPod({
        pod: this.#pod,
        vanished: this.#vanished,
        finished,
        discardsDead,
        graceMillis: Math.min(this.#failure?.graceMillis ?? Infinity, this.#shutdownGraceMillis),
        sandbox,
        containers,
        lost: lostContainers(this.#pod, this.#status, containers),
        needsRestart: this.#resizer.needsRestart,
        unhealthy: this.#probers.unhealthy,
        failedHooks: this.#starter.failedHooks,
        stops: this.#restarts.stops,
        started: this.#probers.started,
        startableAtMillis: (name) =>
          this.#isHookRunning || this.#isWithdrawn
            ? Infinity
            : this.#starts.startableAtMillis(name, containers),
        nowMillis,
      });
      const isRunning = containers.some(({ state }) => state === 'Running');
      // The pod can be deleted while its volumes are set up.
      if ((finished || plan.terminated) && !isRunning) await this.#tearDown();
      if (plan.gone) {
        this.#policies?.track(this.#pod, []);
        await removePodCgroups(this.#context, cgroupParentOf(this.#pod));
        return 'gone';
      }
      for (const name of this.#starts.newBackoffs(this.#pod, containers))
        this.#events.record('Warning', 'BackOff', `Back-off restarting failed container ${name}`);
      await this.#apply(plan, now, isRunning);
      // After any change, plan again immediately, but for at most `passesMax` passes so that the worker
      // cannot spin.
      const changed = plan.actions.some((action) => action.type !== 'stopContainer');
      const retryAtMillis = nowMillis + this.#context.timing.podSyncRetryMillis;
      const retriesResize =
        ['Deferred', 'Error'].includes(now.resizing.condition?.reason ?? '') ||
        this.#cgroup?.needsRetry === true;
      const resizeAtMillis = retriesResize ? retryAtMillis : Infinity;
      if (!changed)
        return Math.min(plan.wakeAtMillis, resizeAtMillis, finished ? Infinity : nowMillis + remainingMillis);
      if (pass === passesMax.value) return retryAtMillis;
    }
  }

  /** Reports whether the pod is held (K9 in kubelet.ts). A pod that has started is left alone. */
  #checkCopyHold({ sandbox }: Observation): boolean {
    const isNew = !this.isTerminating && sandbox === undefined;
    const hold = isNew ? this.#context.copyHoldFor(this.#pod) : undefined;
    if (hold === 'tainted' && this.#copyHold !== hold)
      this.#events.record('Warning', 'RestoredCopy', copyHoldMessage(this.#pod.spec.nodeName ?? ''));
    this.#copyHold = hold;
    return this.isHeld;
  }

  /** Publishes why a step has failed, or clears that if `cause` is undefined. */
  #reportStep(component: (typeof retriedSteps)[number], cause: string | undefined): void {
    const { lastingErrors } = this.#context.platform;
    if (lastingErrors === undefined) return;
    const { namespace = '', name } = this.#pod.metadata;
    const object = `${namespace}/${name}`;
    if (cause === undefined) lastingErrors.clear(component, object);
    else lastingErrors.publish({ component, object, cause });
  }

  async #tearDown(): Promise<void> {
    this.#reportStep('container stop', undefined);
    this.#reportStep('pod volumes', undefined);
    this.#reportStep('pod sandbox', undefined);
    await this.#devices?.release();
    await this.#context.layout?.remove(uidSegmentOf(this.#pod));
    await this.#volumes.tearDown();
  }

  /** Fails a pod that cannot get its devices and does no work, so that its controller replaces it. */
  #checkDeviceWait({ containers }: Observation): void {
    const problem = this.#devices?.overdue;
    if (problem === undefined || !isEvictable(this.#pod)) return;
    const names = new Set(this.#pod.spec.containers.map(({ name }) => name));
    if (containers.some(({ name, state }) => state === 'Running' && names.has(name))) return;
    this.fail(
      { reason: 'UnexpectedAdmissionError', message: `Timed out waiting for devices: ${problem}` },
      Infinity,
    );
  }

  /** Reports the observed state, and then carries out the plan. */
  async #apply(plan: PodPlan, now: Observation, isRunning: boolean): Promise<void> {
    const status = this.#statusOf(now, plan.terminated);
    const report = (): void => {
      // An update with a terminal phase may have arrived since `status` was built.
      if (this.#vanished || (isTerminal(this.#status) && !isTerminal(status))) return;
      if (!this.isTerminating) recordResize(this.#events, this.#status, status);
      this.#status = status;
      if (status.phase === 'Running' || status.phase === 'Succeeded') this.#observeStart();
      const isFinal = plan.terminated && !this.#volumes.isUnmounting;
      this.#writer.report(
        isRunning ? whileRunning(status, this.#pod) : endingWaitingContainers(status),
        isFinal,
      );
    };
    const isDeferred = replacesImage(plan, now.containers);
    const timer = isDeferred
      ? this.#context.platform.clock.setTimer(replacementMillisMax, report)
      : undefined;
    if (!isDeferred) report();
    // Set only after the status is queued, so that `isTerminated` cannot become true before the final status
    // is written.
    this.#isRunning = isRunning;
    try {
      for (const action of plan.actions) await this.#performAction(action, now);
    } catch (error) {
      if (isDeferred) report();
      throw error;
    } finally {
      timer?.cancel();
    }
  }

  #observeStart(): void {
    if (this.#pendingSinceMillis === undefined) return;
    const millis = this.#context.platform.clock.monotonicMillis() - this.#pendingSinceMillis;
    this.#metrics?.podStartSeconds.observe(millis / 1000);
    this.#pendingSinceMillis = undefined;
  }

  async #admit({ sandbox }: Observation): Promise<void> {
    const { admission } = this.#context;
    const unsafe = checkPodSafety(this.#pod, this.#context.allowedUnsafeSysctls);
    if (unsafe !== undefined) return this.fail(unsafe, 0);
    const target = cleanerTargetOf(this.#pod);
    const message = target === undefined ? undefined : await checkRemovable(this.#context.platform, target);
    if (message !== undefined) return this.fail({ reason: 'VolumeFailedDelete', message }, 0);
    if (target !== undefined) await this.#context.usedDirectories.forget(target);
    const runsContainer = this.#isEmbedded && this.#context.diskGuard?.isShort !== true;
    const released = runsContainer ? undefined : directoryCleanedBy(this.#pod);
    if (released !== undefined) return await this.#runCleaner(released);
    if (sandbox !== undefined) return admission.readmit(this, sandbox);
    const rejection = checkHostPorts(this.#pod, this.#context.findPortUser) ?? (await admission.admit(this));
    if (rejection !== undefined) return this.fail(rejection, 0);
    if (this.#status?.startTime === undefined) this.#reportUnappliedFields(this.#pod.spec);
  }

  #reportUnappliedFields(spec: PodSpec): void {
    const unapplied = describeUnappliedFields(
      { ...this.#pod, spec },
      this.#isEmbedded,
      this.#context.unenforced,
      this.#context.features,
    );
    if (unapplied !== undefined) this.#events.record('Warning', 'UnsupportedField', unapplied);
  }

  /** Does the work of a volume's cleaner pod, whose container needs the embedded runtime and free disk space. */
  async #runCleaner(directory: string): Promise<void> {
    const message = await removeLocalPath(this.#context.platform, directory);
    if (message !== undefined) return this.fail({ reason: 'VolumeFailedDelete', message }, 0);
    if (!this.isTerminating) this.#status = { ...this.#status, phase: 'Succeeded' };
  }

  /** Returns the time left until `activeDeadlineSeconds`, or Infinity if the pod has no deadline. */
  #millisToDeadline(): number {
    const { activeDeadlineSeconds } = this.#pod.spec;
    const startedAtMillis = parseTime(this.#status?.startTime ?? '');
    if (activeDeadlineSeconds === undefined || startedAtMillis === undefined) return Infinity;
    return startedAtMillis + activeDeadlineSeconds * 1000 - this.#context.platform.clock.wallMillis();
  }

  async #observe(): Promise<Observation> {
    const { runtime, hostIP, admission } = this.#context;
    const { uid } = this.#pod.metadata;
    const sandboxes = await runtime.listPodSandbox();
    const sandbox = sandboxes.find((candidate) => candidate.config.uid === uid);
    admission.readmitStarted(sandboxes);
    const own = sandbox === undefined ? [] : await runtime.listContainers(sandbox.id);
    const restored = own.map((each) => withReportedExit(each, this.#status));
    const described = await this.#messages.addTo(restored, this.#pod, this.#status);
    const containers = this.isTerminating ? described : await this.#restarts.addTo(described, this.#pod);
    this.#starts.observe(containers);
    this.#starter.observe(containers);
    const ip = this.#pod.spec.hostNetwork === true ? hostIP : sandbox?.ip;
    // A sandbox that is not Ready may have no IP.
    const podIPs = sandbox === undefined || ip === undefined || ip === '' ? [] : [ip];
    this.#policies?.track(this.#pod, sandbox?.state === 'Ready' ? podIPs : []);
    const running = containers.filter(
      ({ id, state }) => state === 'Running' && !this.#starter.inPostStart.has(id),
    );
    this.#probers.sync(this.#pod, podIPs[0] ?? '', running);
    const pod = this.#pod;
    const shortfall = admission.reallocate(this);
    const resize = (): Promise<ResizeStatus> => this.#resizer.resize(pod, running, this.#status, shortfall);
    const granted = sandbox?.state === 'Ready' ? this.#granted : undefined;
    const resizing = await (this.#cgroup?.sync(granted, resize) ?? resize());
    return { pod, sandbox, containers, podIPs, resizing };
  }

  async #setUpVolumes({ containers }: Observation): Promise<void> {
    const { layout, timing, diskGuard } = this.#context;
    const missing =
      (await this.#volumes.setUp(this.#pod, (volume) =>
        historyOf(volume, this.#pod, this.#status, containers),
      )) ?? diskGuard?.admit(this.#volumes.statesOf(this.#pod));
    if (layout !== undefined) await layout.sync(this.#pod, this.#volumes.statesOf(this.#pod));
    this.#reportStep('pod volumes', missing);
    if (missing === undefined) return this.#starts.release(volumesHold);
    const isNew = this.#starts.hold(volumesHold, 'ContainerCreating', missing, timing.podSyncRetryMillis);
    if (isNew && missing !== waitingForDriver) this.#events.record('Warning', 'FailedMount', missing);
  }

  #statusOf({ pod, sandbox, containers, podIPs, resizing }: Observation, terminated: boolean): PodStatus {
    const { inPostStart } = this.#starter;
    const allocated = this.#context.admission.allocationOf(this);
    const status = buildPodStatus({
      pod,
      allocated,
      hostIP: this.#context.hostIP,
      runtimeName: this.#context.runtimeName,
      features: this.#context.features,
      podIPs,
      sandbox,
      containers: containers.map((each) => (inPostStart.has(each.id) ? { ...each, state: 'Created' } : each)),
      waiting: this.#starts.waiting(this.#pod, containers),
      resizing,
      ready: this.#isWithdrawn ? new Set() : this.#probers.ready,
      started: this.#probers.started,
      terminated,
      failure: this.#failure,
      previous: this.#status,
      nowMillis: this.#context.platform.clock.wallMillis(),
    });
    return withPodResources(this.#devices?.withHealth(status) ?? status, allocated, this.#status);
  }

  async #performAction(action: PodAction, { sandbox, containers, podIPs }: Observation): Promise<void> {
    const { runtime } = this.#context;
    switch (action.type) {
      case 'runSandbox':
        return await this.#runSandbox();
      case 'removeSandbox':
        if (!this.isTerminating)
          this.#events.record('Normal', 'SandboxChanged', 'The pod sandbox is replaced by a new one');
        return await runtime.removePodSandbox(must(sandbox).id);
      case 'stopSandbox':
        return await runtime.stopPodSandbox(must(sandbox).id);
      case 'startContainer': {
        if (this.#isHookRunning) return;
        const { attempt } = action;
        const { ephemeralContainers } = this.#pod.spec;
        // These containers are added after the pod's admission.
        if (ephemeralContainers?.some(({ name }) => name === action.container.name) === true)
          this.#reportUnappliedFields({ containers: [], ephemeralContainers });
        // While a resize is pending, the container starts with the resources that it was granted.
        const resources = resourcesIn(this.#context.admission.allocationOf(this), action.container.name);
        const container = resources === undefined ? action.container : { ...action.container, resources };
        const placement = { sandbox: must(sandbox), podIPs };
        await this.#cgroup?.prepareStart(this.#granted);
        const { resources: podLevel } = this.#granted;
        const pod =
          podLevel === undefined
            ? this.#pod
            : { ...this.#pod, spec: { ...this.#pod.spec, resources: podLevel } };
        try {
          await this.#starter.start(pod, container, attempt, placement, containers);
        } finally {
          await this.#volumes.unpin();
        }
        return await this.#removeOldAttempts(
          containers.filter(({ name, attempt: old }) => name === container.name && old < attempt - 1),
        );
      }
      case 'stopContainer':
        // The restart for a failed probe is also completed as `outdated`, but must keep its backoff.
        if (
          action.reason === 'outdated' &&
          !containers.some((one) => one.id === action.id && one.forcedRestart)
        )
          this.#starts.resetBackoff(action.name);
        // A deletion needs no record, because the API has it.
        if (!this.#vanished && !this.#isDeleted) await this.#restarts.beforeStop(this.#pod, action);
        return this.#stopper.stop(this.#pod, podIPs[0] ?? '', action);
    }
  }

  async #runSandbox(): Promise<void> {
    const { runtime, clusterDns, timing, platform, creatingSandboxes } = this.#context;
    const dnsProblem = this.#context.dnsHealth?.problem;
    if (dnsProblem !== undefined && usesClusterDns(this.#pod.spec))
      this.#events.record('Warning', 'MissingClusterDNS', `Service names may not resolve: ${dnsProblem}`);
    const hasOwnUsers = this.#pod.spec.hostUsers === false;
    creatingSandboxes.add(this.#pod.metadata.uid);
    try {
      const resolver = await readHostResolver(platform.disk, this.#context.resolvConf);
      await this.#cgroup?.create(this.#granted);
      const { runtimeClassName, hostNetwork } = this.#pod.spec;
      const nodeHostname =
        hostNetwork === true ? await readProcFile(platform.disk, '/proc/sys/kernel/hostname') : '';
      await (hasOwnUsers ? this.#context.userNamespaces : runtime).runPodSandbox({
        ...podSandboxConfigOf(this.#pod, { clusterDns, ...resolver }, nodeHostname.trim()),
        grant: grantOf(this.#granted),
        ...(runtimeClassName !== undefined && {
          runtimeHandler: await this.#objects.runtimeHandler(runtimeClassName),
        }),
      });
      this.#starts.release(sandboxHold);
      this.#reportStep('pod sandbox', undefined);
    } catch (error) {
      if (hasOwnUsers) this.#context.userNamespaces.metrics?.errors.add();
      const message = `Failed to create pod sandbox: ${problemOf(error)}`;
      this.#events.record('Warning', 'FailedCreatePodSandBox', message);
      this.#reportStep('pod sandbox', message);
      this.#starts.hold(sandboxHold, 'ContainerCreating', message, timing.podSyncRetryMillis);
    } finally {
      creatingSandboxes.delete(this.#pod.metadata.uid);
    }
  }

  /**
   * A container is dead once the API has its exit, and it has either a successor or a pod that has ended. Removes the
   * former if that was requested, and returns whether it was.
   */
  async #trackDeadContainers(containers: readonly RuntimeContainer[]): Promise<boolean> {
    const latest = latestAttempts(containers);
    const recorded = allContainerStatuses(this.#pod.status).map(
      ({ lastState }) => lastState?.terminated?.containerID,
    );
    const replaced = containers.filter(
      ({ id, name }) => latest.get(name)?.id !== id && recorded.some((each) => each?.endsWith(`//${id}`)),
    );
    const hasDead = replaced.length > 0 || (containers.length > 0 && isEndRecorded(this.#pod));
    const isRequested = hasDead && this.#deadContainers === 'discarded';
    if (isRequested) await this.#removeOldAttempts(replaced);
    else this.#deadContainers = hasDead ? 'kept' : 'none';
    if (isRequested && !isEndRecorded(this.#pod)) this.#deadContainers = 'none';
    return isRequested;
  }

  /** Removes old attempts. The caller keeps the previous attempt for its log and last state. */
  async #removeOldAttempts(containers: readonly RuntimeContainer[]): Promise<void> {
    for (const { id } of containers) {
      await this.#context.runtime.removeContainer(id);
      for (const part of [this.#starts, this.#stopper, this.#messages, this.#resizer, this.#restarts])
        part.forget(id);
    }
  }
}

/**
 * Returns the status to report while a container is running. A terminal phase is withheld, because the scheduler
 * and the controllers take it to mean that the pod's resources and identity are free (kubernetes#106884).
 */
function whileRunning(status: PodStatus, stored: Pod): PodStatus {
  if (!isTerminal(status) || isTerminal(stored.status)) return status;
  const { reason: _reason, message: _message, ...rest } = status;
  const hasStarted = status.containerStatuses?.some(({ containerID }) => containerID !== undefined) === true;
  return { ...rest, phase: hasStarted ? 'Running' : 'Pending' };
}

/** From this number of concurrent sandbox creations, their pods save a status write. */
const burstPodsMin = 8;

const deadlineExceeded: PodFailure = {
  reason: 'DeadlineExceeded',
  message: 'Pod was active on the node longer than the specified deadline',
};

/**
 * How long the gap between a container and its replacement with another image goes unreported. Kubernetes
 * replaces the container within one sync, so a pod without a readiness probe stays Ready. A slow pull is
 * still reported.
 */
const replacementMillisMax = 2_000;

/**
 * The maximum number of extra passes in one sync: enough to remove a sandbox, create one and start
 * containers, with a margin.
 */
const passesMax = defineLimit('kubelet.sync-passes', 8, [4, 8]);
/** The components of a pod's lasting errors. */
const retriedSteps = ['pod sync', 'pod volumes', 'pod sandbox', 'container stop'] as const;
