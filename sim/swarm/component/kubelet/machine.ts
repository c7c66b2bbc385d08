import { decodeUtf8, encodeUtf8 } from '../../../../src/base/bytes.ts';
import { Metrics } from '../../../../src/base/metrics.ts';
import { pods } from '../../../../src/client/resources.ts';
import { grpcCode } from '../../../../src/grpc/status.ts';
import { isExpectedFailure } from '../../../../src/kubelet/failures.ts';
import {
  type KubeletOptions,
  type KubeletTiming,
  defaultKubeletTiming,
} from '../../../../src/kubelet/kubelet-options.ts';
import { Kubelet } from '../../../../src/kubelet/kubelet.ts';
import { PluginError } from '../../../../src/kubelet/plugins/plugin-client.ts';
import { RuntimeError } from '../../../../src/kubelet/runtime/runtime.ts';
import { DiskError, ProcessError } from '../../../../src/platform/errors.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import type { Snapshot } from '../../../checks/checkers/cluster/convergence/snapshot.ts';
import type { Goal } from '../../../checks/rules/goal.ts';
import { adaptPod, probeProgram } from '../../../cluster/containers/adapt-pod.ts';
import type { ProbeKind } from '../../../cluster/containers/behaviour.ts';
import { mapReads } from '../../../cluster/containers/override-resource.ts';
import { openSimulatedRuntime } from '../../../cluster/containers/open-runtime.ts';
import type { Incarnation } from '../../../engine/core/incarnation.ts';
import type { ProcessTable } from '../../../engine/core/processes.ts';
import type { Host } from '../../../engine/host.ts';
import type { CallFault, ErrorOf } from '../call-faults.ts';
import type { Call, Instance } from '../instance.ts';
import type { Run } from '../run.ts';
import { ImageRegistry } from './image-registry.ts';
import { routeProbes } from './probe-routes.ts';
import { type Attempt, NodeProcesses, address, hookOutcome, nodeName } from './processes.ts';

export const rootDirectory = '/data/kubelet';
export const driver = 'disk.example.com';
const damagedRecord = '{"version":';
const podCidr = '127.20.0.0/24';

/** The periodic work is slow, because it would be most of a run's cost and would hide missed events. */
export const timing: KubeletTiming = {
  ...defaultKubeletTiming,
  leaseRenewMillis: 60_000,
  statusUpdateMillis: 60_000,
  syncMillis: 600_000,
  evictionPressureMillis: 20_000,
  restartBackoff: { initialMillis: 5000, maxMillis: 40_000, resetMillis: 600_000 },
  imagePullBackoffMaxMillis: 40_000,
};

const diskCalls = ['rename', 'remove', 'removeTree', 'syncDirectory'] as const;
const runtimeCalls = [
  'runPodSandbox',
  'stopPodSandbox',
  'removePodSandbox',
  'createContainer',
  'startContainer',
  'stopContainer',
  'removeContainer',
  'updateContainerResources',
  'pullImage',
  'listImages',
  'listPodSandbox',
  'containerStats',
] as const;

/** The calls that only a fault with their verb can hit, because intercepting them all would slow every run. */
export const rareCalls = Object.entries({
  disk: ['open', 'list', 'exists', 'makeDirectory'],
  files: ['describe', 'makeLink', 'resolve', 'setAccess', 'withPinned', 'usage', 'space'],
  processes: ['launch', 'signal'],
  runtime: ['listContainers', 'exec', 'removeImage', 'imageFsInfo', 'version'],
}).flatMap(([target, verbs]) => verbs.map((verb) => ({ target, verb })));

/** The runtime's calls that change no record of a pod. */
const harmlessVerbs = /^list|Stats$|[iI]mage|^version$/;
const localTimeoutMillis = 20_000;

/** Passes a call that a plugin has received through the run's faults. `key` identifies its object. */
export type PluginCall = <T>(verb: string, key: string, perform: () => T) => Promise<T>;

/** The host of a kubelet, which runs the real embedded runtime. */
export class Machine {
  readonly run: Run;
  readonly host: Host;
  readonly processes: NodeProcesses;
  readonly images = new ImageRegistry();
  diskFailsUntilMillis = -Infinity;
  pluginDownUntilMillis = 0;
  /** The pods that existed during node pressure or a shutdown, which the kubelet may therefore fail. */
  readonly evictable = new Set<string>();
  /** The first start of a kubelet after the latest power cut. */
  #boot = { powerCuts: 0, atMillis: -Infinity };

  constructor(run: Run) {
    this.run = run;
    this.host = run.hosts[0]!;
    this.processes = new NodeProcesses(run);
    this.host.processes.supervisor = this.processes;
  }

  /** Reports whether one kubelet process has run without any fault since the given time. */
  isCalmSince(millis: number): boolean {
    const { calls, instances } = this.run;
    const faultMillis = Math.max(
      calls.faultyUntilMillis,
      this.diskFailsUntilMillis,
      this.host.pausedUntilMillis,
    );
    return this.host.isUp && instances.at(-1)!.startedAtMillis <= millis && faultMillis <= millis;
  }

  /** Returns when a stand-in's fault ends. Deadlines pause until then, and for the longest backoff. */
  obstruct(length: string): number {
    const endMillis = this.run.faults.endOf(length);
    this.run.rules.excuseUntil(endMillis + timing.restartBackoff.maxMillis);
    return endMillis;
  }

  /** Adds a goal for the whole node. `extraMillis` covers the period with which the kubelet polls. */
  addGoal(
    rule: Omit<Goal, 'find'>,
    extraMillis: number,
    problemsOf: (snapshot: Snapshot) => Iterable<string>,
  ): void {
    const subject = { label: 'on the node,', namespace: undefined, extraMillis };
    const find = (snapshot: Snapshot) =>
      Array.from(problemsOf(snapshot), (problem) => ({ ...subject, uid: problem, problem }));
    this.run.rules.addGoal({ ...rule, find });
  }

  wasHit(matches: (call: Call) => boolean): boolean {
    return this.run.instances.some(({ calls }) => calls.some((call) => call.fault && matches(call)));
  }

  /** A hook also fails if the runtime cannot run its command. */
  hookHasFailed({ plan, container }: Attempt): boolean {
    if (hookOutcome(container, 'postStart').exitCode !== 0) return true;
    return this.wasHit(
      ({ verb, key, body }) =>
        verb === 'exec' && key === plan.id && !JSON.stringify(body).includes(probeProgram),
    );
  }

  /**
   * Reports whether a fault can have failed the start of one of a pod's containers, or have lost one of its records,
   * since a time. That defaults to the pod's creation.
   */
  hadLocalFault(uid: string, sinceMillis = this.processes.versionsOf(uid)[0]?.atMillis ?? 0): boolean {
    return (
      this.host.powerCuts > this.#boot.powerCuts ||
      this.#boot.atMillis >= sinceMillis ||
      this.hadDiskFault(uid, sinceMillis) ||
      this.#hadFailedCall(uid, sinceMillis, ['files', 'processes', 'runtime'])
    );
  }

  hadDiskFault(uid: string, sinceMillis: number): boolean {
    return this.diskFailsUntilMillis >= sinceMillis || this.#hadFailedCall(uid, sinceMillis, ['disk']);
  }

  /** A call counts for every pod, unless it names another pod or one of that pod's containers. */
  #hadFailedCall(uid: string, sinceMillis: number, targets: readonly string[]): boolean {
    return this.wasHit(
      ({ target, verb, key, fault, sentAtMillis, outcome }) =>
        fault !== 'kill' &&
        targets.includes(target) &&
        !(target === 'runtime' && harmlessVerbs.test(verb)) &&
        (outcome?.atMillis ?? sentAtMillis + localTimeoutMillis) >= sinceMillis &&
        !this.processes.attempts.some(
          (one) => one.uid !== uid && (key.split(/[/_.]/).includes(one.uid) || key === one.plan.id),
        ),
    );
  }

  /**
   * Replaces a record with invalid JSON, and kills the kubelet so that its next process reads that. Before the faults
   * end, `repair` acts as the operator. It receives the original text.
   */
  damageRecord(path: string, repair: (original: string) => void): void {
    const { run, host } = this;
    if (!host.isUp || !host.disk.fileSystem.exists(path)) return;
    host.kill();
    const file = host.disk.fileSystem.file(path);
    const original = decodeUtf8(file.read(0, file.sizeBytes));
    if (original === damagedRecord) return;
    this.writeFile(path, damagedRecord);
    run.after(this.obstruct('2m') - run.world.now, () => repair(original));
  }

  /** Durably replaces a file, or removes it if `text` is empty. */
  writeFile(path: string, text: string): void {
    const { fileSystem } = this.host.disk;
    const parents = [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index || 1));
    fileSystem.makeDirectory(parents.at(-1)!);
    fileSystem.removeTree(path);
    if (text !== '') {
      const file = fileSystem.create(path);
      file.write(0, encodeUtf8(text));
      file.sync();
    }
    for (const directory of parents) fileSystem.syncDirectory(directory);
  }

  async runKubelet(instance: Instance, signal: AbortSignal, options: Partial<KubeletOptions>): Promise<void> {
    const { powerCuts } = this.host;
    if (powerCuts > this.#boot.powerCuts) this.#boot = { powerCuts, atMillis: this.run.world.now };
    const diskError = new DiskError('EIO', '/data', 'injected fault');
    const runtimeError = new RuntimeError('Unavailable', 'injected fault');
    const processError = new ProcessError('EOTHER', 'injected fault');
    const disk = this.#withFaults(instance, 'disk', instance.platform.disk, diskCalls, diskError);
    const files = this.#withFaults(instance, 'files', instance.platform.files, [], diskError);
    const processes = this.#withFaults(instance, 'processes', instance.platform.processes, [], processError);
    const { route, ...probing } = routeProbes(this.processes, instance.platform.network);
    const network = { ...instance.platform.network, ...probing };
    const platform = { ...instance.platform, disk, files, processes, network, metrics: new Metrics() };
    const client = mapReads(instance.client, pods, (pod) =>
      adaptPod(pod, (container) => route(pod, container), options.openCsi && driver),
    );
    try {
      const node = { directory: '/data', podCidr, containers: this.processes, images: this.images };
      const embedded = await openSimulatedRuntime(platform, {
        ...node,
        cloud: undefined,
        logRoot: options.logRoot,
      });
      // The runtime rejects the probe of a container that has ended, so its process cannot record that.
      const exec = embedded.exec.bind(embedded);
      embedded.exec = (id, request) => {
        const [program, kind] = request.command;
        const attempt = this.processes.attempts.find(({ plan }) => plan.id === id);
        if (program === probeProgram) attempt?.probedAtMillis[kind as ProbeKind].add(this.run.world.now);
        return exec(id, request);
      };
      const runtime = this.#withFaults(instance, 'runtime', embedded, runtimeCalls, runtimeError);
      const kubelet = new Kubelet(platform, {
        nodeName,
        client,
        listen: address,
        advertise: address,
        tls: 'mutual',
        podCidr,
        dataDirectory: '/data',
        capacity: { cpu: '2', memory: '8Gi', pods: '20' },
        nodeInfo: { architecture: 'amd64', operatingSystem: 'linux' },
        serviceAddress: (ip) => ip,
        runtime,
        checkRuntime: () => runtime.version().then(() => ({ networkProblem: undefined })),
        timing,
        ...options,
      });
      await kubelet.run(signal);
      // The connections to plugins take a second to close.
      await platform.clock.sleep(1100);
    } catch (error) {
      // A kubelet that cannot read its state exits.
      if (this.isCalmSince(instance.startedAtMillis) || !isExpectedFailure(error)) throw error;
      await platform.clock.sleep(5000);
      this.host.kill();
    }
  }

  /** Cuts the power and erases the runtime's sandboxes, so that only the API records which containers ran. */
  loseSandboxes(): void {
    this.host.crash();
    const { fileSystem } = this.host.disk;
    if (!fileSystem.exists('/data/pods')) return;
    fileSystem.removeTree('/data/pods');
    fileSystem.syncDirectory('/data');
  }

  /** Keeps a plugin running in a process of its own. It restarts if `serve` fails. */
  runPlugin(serve: (platform: Platform, call: PluginCall) => Promise<void>): void {
    const { run, host } = this;
    let child: ReturnType<ProcessTable['start']> | undefined;
    this.processes.programs.set('plugin', ({ platform }) =>
      serve(platform, this.#pluginCall(child!.incarnation)).then(
        () => new Promise<never>(() => {}),
        (error: unknown) => (isExpectedFailure(error) ? 1 : Promise.reject(error)),
      ),
    );
    const spec = { command: ['plugin'], environment: {}, workingDirectory: '/' } as const;
    const supervise = (): void => {
      if (run.world.now < this.pluginDownUntilMillis) child?.kill();
      else if (host.hasPower && child?.incarnation.alive !== true)
        child = host.processes.start(spec, () => ({ output() {}, ended() {} }));
      run.after(2000, supervise);
    };
    supervise();
  }

  /** A call has no effect once it has failed, its plugin has ended, or the next one for its object has arrived. */
  #pluginCall(plugin: Incarnation): PluginCall {
    const { calls, instances } = this.run;
    const latest = new Map<string, unknown>();
    const errorOf: ErrorOf = (effect, random) =>
      new PluginError(
        'injected fault',
        effect === 'fail' && random.chance(0.5) ? grpcCode.failedPrecondition : grpcCode.internal,
      );
    return (verb, key, perform) => {
      latest.set(key, perform);
      const performIfCurrent = () => {
        if (plugin.alive && latest.get(key) === perform && calls.current?.fault !== 'late') return perform();
        throw new PluginError('the call was abandoned', grpcCode.aborted);
      };
      const request = { target: 'plugin', verb, key, isWrite: true };
      return calls.send(instances.at(-1)!, request, performIfCurrent, errorOf);
    };
  }

  /**
   * Intercepts calls if a fault names their target. A local call has no effect after it has failed, nor has a failed
   * unlink or rare call.
   */
  #withFaults<T extends object>(
    instance: Instance,
    target: string,
    dependency: T,
    common: readonly (keyof T)[],
    error: Error,
  ): T {
    const { calls, scenario } = this.run;
    const faults = scenario.timeline.map((step) => step['fault'] as CallFault | undefined);
    if (!faults.some((fault) => fault?.target === target)) return dependency;
    const rare = rareCalls
      .filter(
        (one) =>
          one.target === target &&
          faults.some((fault) => fault?.target === target && fault.verb === one.verb),
      )
      .map(({ verb }) => verb as keyof T);
    const writes = [...common, ...rare];
    const isAbandoned = (): boolean => !instance.incarnation.alive || calls.current?.fault === 'late';
    const local = new Proxy(dependency, {
      get(_, name) {
        const member: unknown = dependency[name as keyof T];
        if (typeof member !== 'function') return member;
        return (...args: unknown[]) => {
          const isAtomic = name === 'remove' || rare.includes(name as keyof T);
          if (isAtomic && calls.current?.fault === 'lose-response') return undefined;
          return isAbandoned() ? new Promise(() => {}) : member.apply(dependency, args);
        };
      },
    });
    return calls.wrap(instance, target, local, {
      writes,
      errorOf: () => error,
      timeoutMillis: localTimeoutMillis,
    });
  }
}
