import { allContainers } from '../../../src/api/pods/all-containers.ts';
import type { Container, Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { persistentVolumes, pods, services } from '../../../src/client/resources.ts';
import type { ContainerPlan } from '../../../src/kubelet/runtime/isolation/isolation.ts';
import { RuntimeError } from '../../../src/kubelet/runtime/runtime.ts';
import { must } from '../../../src/base/assert.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { Host } from '../../engine/host.ts';
import type { ProcessSupervisor, ProgramSpec } from '../../engine/core/processes.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { World } from '../../engine/world.ts';
import { ContainerProgram } from '../guests/container-program.ts';
import { runInContainer } from '../guests/guest-container.ts';
import type { Program } from '../../engine/core/programs.ts';
import type { Capacity } from '../load/capacity.ts';
import { claimOf } from '../load/claim-disk.ts';
import type { NodeSize } from '../load/cluster-load.ts';
import { podMemoryLimitOf } from '../load/growth.ts';
import type { Fact } from '../observations.ts';
import { adaptPersistentVolume, adaptPod, withModelledHandlers } from './adapt-pod.ts';
import type { BehaviourEvent } from './behaviour-effects.ts';
import { findBehaviour, withDefaultStart, type Behaviour, type PodLike } from './behaviour.ts';
import { sharedLoadOf, type ClusterContainers } from './cluster-containers.ts';
import { commandOutcome, programName } from './command-outcome.ts';
import { ModelledContainer, type ModelContext } from './modelled-container.ts';
import { mapReads } from './override-resource.ts';
import { selects, servedPorts } from './pod-ports.ts';
import { planRun } from './run-plan.ts';
import { findReferences } from '../traffic/dependencies.ts';
import { resolveCalls } from '../traffic/resolve-calls.ts';
import { findLocalReferences } from '../traffic/local-calls.ts';
import { settingsOf, type Setting } from './container-settings.ts';
import { daemonExit, excessHeap, heapFillTime, mayListenOn } from './infer-behaviour.ts';
import { isCheckAssumed } from './probe-targets.ts';
import type { RunningContainer } from './running-container.ts';
import { pauseImage } from '../../manifests/chaos/experiment.ts';

/** Identifies the container of a process in its environment. */
export const containerIdVariable = 'DRYDOCK_CONTAINER_ID';

/** The start takes longer than any experiment. */
const paused: Behaviour = { start: '24h', exit: 'never' };

/** A container from its preparation until the runtime has recorded its exit. */
interface NodeContainer {
  readonly plan: ContainerPlan;
  readonly pod: Pod;
  readonly container: Container;
  /** Empty unless the container's behaviour can depend on them. */
  readonly settings: readonly Setting[];
  running?: RunningContainer | undefined;
  isOutOfMemory: boolean;
}

/** The containers of one node. Like the host's processes, this state outlives the agent. */
export class NodeContainers implements ProcessSupervisor {
  readonly random: RandomStream;
  /** The content that the runtime has last found under the name of each image. */
  readonly contents = new Map<string, string | undefined>();
  readonly #world: World;
  readonly #host: Host;
  readonly #cluster: ClusterContainers;
  readonly #address: () => string;
  readonly #size: NodeSize;
  /** The node's pods as its kubelet last received them, by UID. */
  readonly #pods = new Map<string, Pod>();
  /** The Services as the kubelet last received them, by namespace and name. */
  readonly #services = new Map<string, Service>();
  readonly #containers = new Map<string, NodeContainer>();

  constructor(world: World, host: Host, cluster: ClusterContainers, address: () => string, size: NodeSize) {
    this.#size = size;
    this.random = world.random.stream(`containers/${host.name}`);
    this.#world = world;
    this.#host = host;
    this.#cluster = cluster;
    this.#address = address;
    host.processes.supervisor = this;
  }

  /** Wraps the kubelet's client, to learn its pods and Services and to adapt them to a simulated node. */
  kubeletClient(client: ApiClient, hasCsiDriver: boolean): ApiClient {
    const withPods = mapReads(client, pods, (pod, isDeleted) => {
      if (isDeleted) this.#cluster.network.state.containerInputs.delete(pod.metadata.uid);
      if (isDeleted) this.#pods.delete(pod.metadata.uid);
      else this.#pods.set(pod.metadata.uid, pod);
      const hasProgram = pod.spec.containers.some((one) => this.#cluster.guests?.ofContainer(pod, one));
      return adaptPod(pod, (one) =>
        this.#isModelled(pod, one) ? withModelledHandlers(one, hasProgram) : one,
      );
    });
    return mapReads(withPods, persistentVolumes, (volume) =>
      hasCsiDriver && volume.spec.csi !== undefined ? volume : adaptPersistentVolume(volume),
    );
  }

  /** Wraps the client through which the agent watches Services, which the models of containers read. */
  serviceClient(client: ApiClient): ApiClient {
    return mapReads(client, services, (service, isDeleted) => {
      const key = `${service.metadata.namespace}/${service.metadata.name}`;
      if (isDeleted) this.#services.delete(key);
      else this.#services.set(key, service);
      for (const { pod, running } of this.#containers.values())
        if (selects(service, pod)) running?.model?.update();
      return service;
    });
  }

  /** Returns the behaviours of the node's containers that have this image. */
  behavioursOf(image: string, content: string): readonly Behaviour[] {
    return this.#withImage(image, content).flatMap(
      ([pod, container]) => findBehaviour(this.#cluster.behaviours, pod, container) ?? [],
    );
  }

  /** Records that a behaviour has failed or delayed a pull of this image. */
  reportPull(image: string, content: string, event?: BehaviourEvent): void {
    for (const [pod, container] of this.#withImage(image, content))
      this.#cluster.effects.record(pod, container, event);
  }

  #withImage(image: string, content: string): readonly (readonly [Pod, Container])[] {
    return [...this.#pods.values()].flatMap((pod) =>
      allContainers(pod.spec)
        .filter((container) => container.image === image)
        .map((container) => [this.#withInput(pod, container, content), container] as const),
    );
  }

  /** Adds what a container gets if it starts now, where that can select its behaviour. */
  #withInput(pod: Pod, container: Container, image = container.image): Pod & PodLike {
    const { behaviours, network } = this.#cluster;
    const earlier = network.state.containerInputs.get(pod.metadata.uid);
    const wanted = behaviours.flatMap(({ setting }) => setting ?? []);
    if (earlier === undefined && wanted.length === 0 && image === container.image) return pod;
    const lines = this.#settingsOf(pod, container);
    const settings = wanted.filter((one) => lines.some(({ text }) => text.includes(one)));
    return { ...pod, inputs: new Map(earlier).set(container.name, { image, settings }) };
  }

  /** Registers a container that is about to be launched. @throws RuntimeError if its pod has been deleted */
  prepare(plan: ContainerPlan): void {
    const known = this.#pods.get(plan.pod.uid);
    const container = known && allContainers(known.spec).find(({ name }) => name === plan.config.name);
    if (known === undefined || container === undefined)
      throw new RuntimeError('NotFound', `pod ${plan.pod.namespace}/${plan.pod.name} has been deleted`);
    const pod = this.#withInput(known, container, this.contents.get(container.image));
    const behaviour = findBehaviour(this.#cluster.behaviours, pod, container);
    const { infers, isWritten, state } = this.#cluster.network;
    if (pod.inputs !== undefined) state.containerInputs.set(plan.pod.uid, pod.inputs);
    const isRead = infers || isWritten || (behaviour?.['depends-on'] ?? behaviour?.memory) !== undefined;
    const settings = isRead ? this.#settingsOf(pod, container) : [];
    this.#containers.set(plan.id, {
      plan,
      pod,
      container,
      settings,
      isOutOfMemory: false,
    });
  }

  #settingsOf(pod: Pod, container: Container): readonly Setting[] {
    const { state } = this.#cluster.network;
    return settingsOf(pod, container, (kind, namespace, name) =>
      state.get({ group: '', kind }, namespace, name),
    );
  }

  /** Reports what happens to a container, if it is running. */
  reportHandling(id: string, action: Extract<Fact, { type: 'container-handled' }>['action']): void {
    const { running } = this.#containers.get(id) ?? {};
    if (running === undefined) return;
    this.#cluster.sink?.emit({
      type: 'container-handled',
      action,
      process: running.facts,
      podIp: running.pod.spec.hostNetwork === true ? undefined : running.ip,
    });
  }

  modelOf(id: string): ModelledContainer | undefined {
    return this.#containers.get(id)?.running?.model;
  }

  /** Forgets a container that has exited, and reports whether the OOM killer ended it. */
  finish(id: string): boolean {
    const isOutOfMemory = this.#containers.get(id)?.isOutOfMemory === true;
    this.#containers.delete(id);
    return isOutOfMemory;
  }

  hasProgram(path: string): boolean {
    return this.#host.programs.has(programName(path));
  }

  programOf(spec: ProgramSpec): Program | undefined {
    const entry = this.#entryOf(spec);
    if (entry === undefined || !this.#isModelled(entry.pod, entry.container)) return undefined;
    const run: Program = (self) => {
      const running = entry.running!;
      const program = this.#openProgram(entry, running);
      if (program !== undefined) running.program = program;
      running.model = new ModelledContainer(
        self,
        { ...this.#contextOf(entry, running), program },
        entry.plan.config.resources ?? {},
      );
      const exited = running.model.run();
      if (program === undefined) return exited;
      const { plan, pod, container } = entry;
      const { pid } = running.facts;
      return Promise.race([
        exited,
        runInContainer(program.guest, { host: this.#host, pid, plan, pod, container, self, program }),
      ]);
    };
    return (self) => {
      const running = entry.running!;
      this.#cluster.load.add(running, this.#size);
      if (running.load?.holdings === undefined) return run(self);
      // Another host's event can free a counter, so the start continues in an event of its own.
      return this.#takeCounters(running).then(async (hasAll) => {
        await self.platform.clock.sleep(0);
        return hasAll ? run(self) : 1;
      });
    };
  }

  /** Resolves with whether a container has got the counters with which it starts. Its facts name the one that it lacks. */
  #takeCounters(running: RunningContainer): Promise<boolean> {
    const { holdings, place } = running.load!;
    const diagnose = (lacking: Capacity | undefined) =>
      lacking && {
        reason: 'overload' as const,
        cause: `${place.workload.metadata.name} could not start, because ${lacking.options.clause}`,
        remedy: lacking.options.remedy,
      };
    return new Promise<Capacity | undefined>((resolve) =>
      place.agenda.run(() => {
        running.facts = { ...running.facts, shortage: diagnose(holdings!.start(resolve)) };
        this.#cluster.report('readiness', running);
      }),
    ).then((lacking) => {
      running.facts = { ...running.facts, shortage: diagnose(lacking) };
      return lacking === undefined;
    });
  }

  /** Kills containers as the kernel does, until the rest of a pod fits into its cgroup. */
  #enforcePodLimit(pod: Pod): void {
    const limitBytes = podMemoryLimitOf(pod);
    if (limitBytes === Infinity) return;
    const members = this.#alive().filter(({ plan }) => plan.pod.uid === pod.metadata.uid);
    const bytes = members.reduce((sum, { running }) => sum + running!.model!.memoryBytes, 0);
    if (bytes <= limitBytes) return;
    victimOf(members, limitBytes)!.killForMemory({ type: 'memory', bytes, isOfPod: true });
    this.#enforcePodLimit(pod);
  }

  /** Kills containers as the kernel does, until the rest fits into the node. */
  #killIfOutOfMemory(): void {
    const { name: node, processes } = this.#host;
    const { memoryBytes: capacity } = this.#size;
    const { load } = this.#cluster;
    while (processes.residentBytes > capacity) {
      load.log.recordMemory(this.#world.now, `Node ${node}`, 'memory', processes.residentBytes, capacity);
      const victim = victimOf(this.#alive(), capacity);
      if (victim === undefined) return;
      victim.killForMemory({ type: 'memory', bytes: victim.memoryBytes, node });
    }
  }

  #alive(): readonly NodeContainer[] {
    return [...this.#containers.values()].filter(({ running }) => running?.model?.hasExited === false);
  }

  #openProgram(
    { pod, container, settings }: NodeContainer,
    running: RunningContainer,
  ): ContainerProgram | undefined {
    const guest = this.#cluster.guests?.ofContainer(pod, container);
    if (guest === undefined) return undefined;
    return new ContainerProgram(guest, running, {
      incarnation: must(this.#host.processes.running.get(running.facts.pid)).incarnation,
      state: this.#cluster.network.state,
      ownsPort: (port) => this.#listenAddresses(running, settings).some((one) => one.port === port),
      targetPorts: () =>
        [...this.#services.values()]
          .flatMap((service) => (selects(service, pod) ? (service.spec.ports ?? []) : []))
          .map(({ port, targetPort = port }) => targetPort),
    });
  }

  started(pid: number, spec: ProgramSpec): void {
    const entry = this.#entryOf(spec);
    if (entry === undefined) return;
    const { plan, pod, container } = entry;
    const { uid: podUid, namespace, name } = plan.pod;
    const ready = !this.#isModelled(pod, container);
    const { behaviours, network } = this.#cluster;
    const behaviour = findBehaviour(behaviours, pod, container);
    const isServer = ready && programName(plan.command[0] ?? '') === 'node';
    entry.running = {
      pod,
      container,
      ip: pod.spec.hostNetwork === true ? this.#address() : plan.ip,
      behaviour,
      ...resolveCalls(
        pod,
        container,
        { ...(!network.infers && { 'depends-on': [] }), ...behaviour },
        {
          references: findReferences(pod, container, entry.settings, (one) => network.servicesNamed(one)),
          localReferences: findLocalReferences(pod, container, entry.settings),
        },
      ),
      ...((!network.isWritten || behaviour?.['depends-on']?.length === 0) && { suggested: [] }),
      claim:
        network.isWritten || (behaviour?.uses ?? behaviour?.serve) !== undefined
          ? claimOf(pod, container)
          : undefined,
      programPort: isServer ? Number(plan.environment['PORT'] ?? 8080) : undefined,
      facts: { node: this.#host.name, pid, podUid, namespace, pod: name, container: container.name, ready },
    };
    this.#cluster.effects.record(pod, container);
    this.#cluster.report('started', entry.running);
    this.reportHandling(plan.id, 'start');
  }

  ended(spec: ProgramSpec): void {
    const entry = this.#entryOf(spec);
    if (entry?.running === undefined) return;
    const { running } = entry;
    entry.running = undefined;
    running.facts = { ...running.facts, ...running.model?.exitFacts() };
    this.#cluster.report('ended', running);
    this.#cluster.load.remove(running);
  }

  #entryOf({ environment }: ProgramSpec): NodeContainer | undefined {
    return this.#containers.get(environment[containerIdVariable] ?? '');
  }

  /** Only a container of the image `host` that no behaviour matches can run one of the simulator's programs. */
  #isModelled(pod: Pod, container: Container): boolean {
    const { image, command = [], args = [] } = container;
    const isProgram = image === 'host' && this.hasProgram(command[0] ?? args[0] ?? '');
    return !isProgram || findBehaviour(this.#cluster.behaviours, pod, container) !== undefined;
  }

  #contextOf(entry: NodeContainer, running: RunningContainer): Omit<ModelContext, 'program'> {
    const cluster = this.#cluster;
    const { pod, container, behaviour: matched = {} } = running;
    const isGuest = cluster.guests?.ofContainer(pod, container) !== undefined;
    const { network } = cluster;
    const daemon = network.infers && daemonExit(pod, container, (one) => this.#settingsOf(pod, one));
    const usesHeap = matched.memory === undefined ? network.infers : matched.memory === 'heap';
    const heap = usesHeap && excessHeap(pod, container, entry.settings);
    const behaviour: Behaviour =
      container.image === pauseImage
        ? paused
        : {
            ...(daemon && { exit: daemon.exit }),
            ...(isGuest && { exit: 'never' }),
            // A user's program takes its own time to start.
            ...(isGuest ? matched : withDefaultStart(matched, cluster.startDefault?.())),
            ...(heap && { memory: [{ after: heapFillTime, use: heap.bytes }] }),
          };
    const command = commandOutcome(entry.plan.command, entry.plan.environment);
    const earlierExits = cluster.exitsOf(pod, container);
    const nowMillis = this.#world.now;
    return {
      pod,
      container,
      plan: planRun({ behaviour, pod, container, command, earlierExits, nowMillis, random: this.random }),
      load: running.load,
      dependencies: running.calls.filter((call) => call.for !== 'requests'),
      infers: network.infers,
      now: () => this.#world.now,
      addresses: () => this.#listenAddresses(running, entry.settings),
      responds: (dependency) => cluster.calls.check(running, dependency) === undefined,
      probeDelayMillis: () => network.state.podNetwork.delayMillis(undefined, pod.metadata.uid),
      sibling: (name) =>
        [...this.#containers.values()].find(
          (other) =>
            other.running !== undefined &&
            other.plan.pod.uid === pod.metadata.uid &&
            other.container.name === name,
        )?.running?.model,
      readyPeers: () =>
        cluster.ready.filter((peer) => sharedLoadOf(peer.behaviour) === sharedLoadOf(matched)).length,
      reportReadiness: (ready, failed) => {
        const name = failed && cluster.calls.failedService(running, failed);
        network.containerUpdates++;
        const { failedDependency, isDependencyAssumed: _, ...facts } = running.facts;
        if (facts.ready === ready && failedDependency === name) return;
        running.facts = {
          ...facts,
          ready,
          ...(name !== undefined && {
            failedDependency: name,
            ...(isCheckAssumed(container, failed!) && { isDependencyAssumed: true }),
          }),
        };
        cluster.report('readiness', running);
      },
      reportEvent: (event) => {
        if (typeof matched[event[0]] === 'object') cluster.effects.record(pod, container, event);
      },
      memoryGrew: () => {
        this.#enforcePodLimit(network.podOf(running));
        this.#killIfOutOfMemory();
      },
      exiting: (cause) => {
        if (cause !== 'memory') return cluster.countExit(pod, container);
        entry.isOutOfMemory = true;
        cluster.effects.recordMemoryKill(pod, container);
      },
    };
  }

  #listenAddresses(
    { pod, container, ip }: RunningContainer,
    settings: readonly Setting[],
  ): readonly Address[] {
    // The labels, and with them the pod's Services, may have changed since the container started.
    const { metadata } = this.#pods.get(pod.metadata.uid) ?? pod;
    const ports = servedPorts(
      { ...pod, metadata },
      container.name,
      this.#cluster.behaviours,
      this.#services.values(),
      (port) => !this.#cluster.network.infers || mayListenOn(container, settings, port),
    );
    const hostPorts = (container.ports ?? []).flatMap(({ containerPort, hostPort = 0 }) =>
      hostPort > 0 && ports.includes(containerPort) ? [{ host: this.#address(), port: hostPort }] : [],
    );
    return [...ports.map((port) => ({ host: ip, port })), ...hostPorts];
  }
}

/** Returns the container with the highest sum of its oom_score_adj and its thousandths of the memory that has run out. */
function victimOf(
  containers: readonly NodeContainer[],
  capacityBytes: number,
): ModelledContainer | undefined {
  const scoreOf = ({ plan, running }: NodeContainer): number =>
    (1000 * running!.model!.memoryBytes) / capacityBytes + (plan.config.resources?.oomScoreAdjust ?? 0);
  return containers.toSorted((a, b) => scoreOf(b) - scoreOf(a))[0]?.running?.model;
}
