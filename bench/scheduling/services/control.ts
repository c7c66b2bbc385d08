/**
 * Runs the services of a replay: it divides each one's demand among its ready replicas, scales it, and rolls it out.
 *
 * Invariants:
 * - A service is examined only after its demand, its replicas or their nodes have changed, so an idle one costs nothing.
 * - Demand is unserved if no replica is ready, or as far as a limit or a full node denies the replicas CPU.
 * - A deleted replica frees its node at once.
 */

import { stepAt } from '../../../sim/cluster/load/demand.ts';
import { mustParseQuantity, quantityMilliValue } from '../../../src/api/formats/quantity.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { fnv1a32 } from '../../../src/base/hash.ts';
import type { ServiceScaler } from '../../../src/scheduler/jobs/pool-control.ts';
import type { ServiceInfo, ServiceState } from '../../../src/scheduler/jobs/queue-policy.ts';
import type { Gauge } from '../placement/meter.ts';
import type { PlacementTracker } from '../placement/tracker.ts';
import { TimeQueue, type Timed } from '../replay/time-queue.ts';
import type { Job } from '../replay/trace.ts';
import type { NodeLoads, RunningJob } from '../usage/node-loads.ts';
import { Autoscaler, syncMillis } from './autoscaler.ts';
import { responseMillis } from './latency.ts';
import { firstFreeOrdinal, nextStep } from './rollout.ts';
import type { Service } from './service.ts';

/** A policy's number of replicas takes this long, so that time advances if the policy keeps undoing it. */
const scaleMillis = 1000;

/** What the control needs from a replay. */
export interface ServiceHost<J extends RunningJob> {
  readonly loads: NodeLoads<J>;
  readonly tracker: PlacementTracker;
  /** If set, it receives the states of each service. */
  readonly history: Record<string, (ServiceState & { readonly fromMillis: number })[]> | undefined;
  /** Adds a job to the trace and submits it, which calls `added`. */
  submit(job: Job): void;
  delete(job: J): void;
}

interface Replica<J> {
  readonly job: J;
  readonly revision: number;
  readonly uid: number;
  readonly ordinal: number | undefined;
  isCurrent: boolean;
  isReady: boolean;
  node: string | undefined;
  readyAtMillis: number;
}

interface Running<J> {
  readonly service: Service;
  readonly index: number;
  readonly name: string;
  /** The replicas that a policy has set. */
  target?: number;
  /** As last measured. `latency` is its part of that gauge. */
  state: ServiceState;
  latency: Gauge;
  readonly autoscaler: Autoscaler | undefined;
  readonly replicas: Map<J, Replica<J>>;
  readonly limitMilliCpu: number;
  wanted: number;
  revision: number;
  created: number;
  /** The time of the next change of its demand or revision, and that of its autoscaler's next sync. */
  stepAtMillis: number;
  syncAtMillis: number;
  /** Its part of the gauge, in millicores. */
  demanded: number;
  unserved: number;
  /** What its autoscaler would last have seen. */
  inputs: string;
}

export class ServiceControl<J extends RunningJob> implements ServiceScaler {
  readonly #host: ServiceHost<J>;
  readonly #all: readonly Running<J>[];
  readonly #byJob = new Map<J, Running<J>>();
  readonly #wakes = new TimeQueue<Timed & { readonly running: Running<J> }>();
  /** The services to reconcile, and those whose CPU to divide again. */
  readonly #due = new Set<Running<J>>();
  readonly #changed = new Set<Running<J>>();
  readonly #unserved: Gauge;
  readonly #latency: Gauge;
  #sequence = 0;
  #nowMillis = 0;

  constructor(services: readonly Service[], host: ServiceHost<J>) {
    this.#host = host;
    this.#unserved = host.tracker.gauge('unserved');
    this.#latency = host.tracker.gauge('latency');
    this.#all = services.map((service, index) => ({
      service,
      index,
      name: service.namespace === 'default' ? service.name : `${service.namespace}/${service.name}`,
      state: { replicas: 0, readyReplicas: 0, demandCpus: 0, usedCpus: 0, latencyMillis: undefined },
      latency: { part: 0, whole: 0 },
      autoscaler: service.autoscaler && new Autoscaler(service.autoscaler, service.replicas),
      replicas: new Map(),
      limitMilliCpu: cpuLimitOf(service.revisions[0]!.pod),
      wanted: service.replicas,
      revision: 0,
      created: 0,
      stepAtMillis: -Infinity,
      syncAtMillis: Infinity,
      demanded: 0,
      unserved: 0,
      inputs: '',
    }));
  }

  get nextMillis(): number {
    return this.#wakes.peek()?.atMillis ?? Infinity;
  }

  list(): readonly ServiceInfo[] {
    return this.#all.map(({ name, service, state, replicas, target, wanted }) => ({
      ...state,
      name,
      labels: { ...service.revisions[0]!.pod.metadata.labels },
      jobs: Array.from(replicas.keys(), (job) => job.name),
      replicas: target ?? wanted,
      readyReplicas: [...replicas.values()].filter(({ isReady }) => isReady).length,
      demandCpus: demandAt(service, this.#nowMillis) / 1000,
    }));
  }

  scale(name: string, replicas: number): boolean {
    const running = this.#all.find((each) => each.name === name);
    if (running === undefined || running.target === replicas) return running !== undefined;
    // Without replicas, nothing else would mark the end of the service.
    if (running.target === undefined && this.#nowMillis < running.service.untilMillis)
      this.#wakes.push({ atMillis: running.service.untilMillis, sequence: this.#sequence++, running });
    running.target = replicas;
    running.syncAtMillis = Math.min(running.syncAtMillis, this.#nowMillis + scaleMillis);
    this.#wake(running, running.syncAtMillis);
    return true;
  }

  added(job: J, service: number): void {
    const running = this.#all[service]!;
    const owner = running.service.revisions[0]!.pod.metadata.ownerReferences?.[0];
    const replica = {
      job,
      revision: running.revision,
      // The suffix lets the hash mix the number at the end of the name.
      uid: fnv1a32(`${job.name} uid`),
      ordinal: owner?.kind === 'StatefulSet' ? firstFreeOrdinal(running.replicas.values()) : undefined,
      isCurrent: true,
      isReady: false,
      node: undefined,
      readyAtMillis: Infinity,
    };
    running.replicas.set(job, replica);
    this.#byJob.set(job, running);
    this.#due.add(running);
  }

  /** Must be called when a job has started, or has lost its node. */
  moved(job: J, nowMillis: number, pullMillis = 0): void {
    const running = this.#byJob.get(job);
    if (running === undefined) return;
    const replica = running.replicas.get(job)!;
    const { readyMillis, fromMillis } = running.service;
    replica.node = job.allocations?.[0]!.node.name;
    // The first replicas stand for an application that is already running.
    replica.readyAtMillis =
      replica.node === undefined
        ? Infinity
        : nowMillis + (nowMillis === fromMillis ? 0 : pullMillis + readyMillis);
    this.#due.add(running);
    if (replica.readyAtMillis > nowMillis) this.#wake(running, replica.readyAtMillis);
  }

  ended(job: J): void {
    const running = this.#byJob.get(job);
    if (running?.replicas.delete(job) !== true) return;
    this.#byJob.delete(job);
    this.#due.add(running);
  }

  /** Reports whether the job is a replica that is not ready yet. */
  isStarting(job: J, nowMillis: number): boolean {
    return (this.#byJob.get(job)?.replicas.get(job)?.readyAtMillis ?? nowMillis) > nowMillis;
  }

  /** Whether a replica has changed since `reconcile`. */
  get isDue(): boolean {
    return this.#due.size > 0;
  }

  /** Creates and deletes replicas. */
  reconcile(nowMillis: number): void {
    this.#nowMillis = nowMillis;
    while (this.nextMillis <= nowMillis) this.#due.add(this.#wakes.pop().running);
    for (const running of this.#due) {
      if (nowMillis < running.service.untilMillis) this.#reconcile(running, nowMillis);
      this.#changed.add(running);
      this.#due.delete(running);
    }
  }

  #reconcile(running: Running<J>, nowMillis: number): void {
    const { service, autoscaler, replicas } = running;
    if (nowMillis >= running.stepAtMillis) this.#step(running, nowMillis);
    if (nowMillis >= running.syncAtMillis) {
      running.syncAtMillis = Infinity;
      const measured = Array.from(replicas.values(), ({ job, isReady }) => ({
        name: job.name,
        requestedMilliCpu: job.pod.shape.requests.milliCpu,
        usedMilliCpu:
          isReady && job.allocations !== undefined ? this.#host.loads.usedMilliCpuOf(job) : undefined,
      }));
      running.wanted = running.target ?? autoscaler!.sync(running.wanted, measured, nowMillis);
      if (running.target === undefined && autoscaler!.isPending) this.#planSync(running, nowMillis);
    }
    for (const replica of replicas.values()) {
      replica.isReady = replica.readyAtMillis <= nowMillis;
      replica.isCurrent = replica.revision === running.revision;
    }
    for (;;) {
      const step = nextStep([...replicas.values()], running.wanted, service.strategy, nowMillis);
      if (step === undefined) return;
      for (const { job } of step.remove) this.#host.delete(job);
      for (let i = 0; i < step.create; i++) this.#create(running, nowMillis);
    }
  }

  /** Begins the rollouts that are due, and plans the next change. */
  #step(running: Running<J>, nowMillis: number): void {
    const { demand, revisions, fromMillis } = running.service;
    running.revision = revisions.findLastIndex(({ atMillis }) => fromMillis + atMillis <= nowMillis);
    const next = [
      demand[demandStepAt(running.service, nowMillis) + 1]?.fromMillis,
      revisions[running.revision + 1]?.atMillis,
    ];
    running.stepAtMillis = fromMillis + Math.min(...next.map((millis) => millis ?? Infinity));
    this.#wake(running, running.stepAtMillis);
  }

  #create(running: Running<J>, submitMillis: number): void {
    const { name, namespace, revisions, untilMillis } = running.service;
    this.#host.submit({
      name: `${name}-n${++running.created}`,
      tenant: namespace,
      submitMillis,
      podCount: 1,
      pod: revisions[running.revision]!.pod,
      runMillis: Infinity,
      estimateMillis: untilMillis - submitMillis,
      leavesAtMillis: untilMillis,
      service: running.index,
    });
  }

  /** Gives the replicas of the changed services their demand. Call it before the nodes divide their CPU. */
  divideDemand(nowMillis: number): void {
    for (const running of this.#changed) {
      const { service, replicas, limitMilliCpu } = running;
      if (service.demand.length === 0) continue;
      const demanded = demandAt(service, nowMillis);
      const ready = [...replicas.values()].filter(({ isReady }) => isReady).length;
      for (const { job, isReady, node } of replicas.values())
        if (node !== undefined)
          this.#host.loads.setMilliCpu(job, isReady ? Math.min(limitMilliCpu, demanded / ready) : 0);
      this.#host.tracker.advanceTo(nowMillis);
      this.#unserved.whole += demanded - running.demanded;
      running.demanded = demanded;
    }
  }

  /** Measures what the replicas get. `affected` are the jobs on nodes that are or were full. */
  measure(affected: Iterable<J>, nowMillis: number): void {
    for (const job of affected) if (this.#byJob.has(job)) this.#changed.add(this.#byJob.get(job)!);
    for (const running of this.#changed) {
      const ready = [...running.replicas.values()].filter(({ isReady }) => isReady);
      const used = ready.reduce((sum, { job }) => sum + this.#host.loads.usedMilliCpuOf(job), 0);
      // Whole millicores keep the sum of the gauge exact.
      const unserved = Math.max(0, Math.round(running.demanded - used));
      this.#unserved.part += 100 * (unserved - running.unserved);
      running.unserved = unserved;
      this.#record(running, ready, used, nowMillis);
      const inputs = `${running.replicas.size} ${ready.length} ${Math.round(used)}`;
      if (running.autoscaler && running.target === undefined && inputs !== running.inputs)
        this.#planSync(running, nowMillis);
      running.inputs = inputs;
    }
    this.#changed.clear();
  }

  #record(running: Running<J>, ready: readonly Replica<J>[], usedMilliCpu: number, nowMillis: number): void {
    const { loads, history } = this.#host;
    const { requestCpuMillis: cpuMillis } = running.service;
    const demandCpus = running.demanded / 1000;
    let latencyMillis: number | undefined;
    if (cpuMillis !== undefined) {
      for (const { job } of ready) {
        const cpus = Math.max(1, Math.min(running.limitMilliCpu, loads.usableMilliCpuOf(job))) / 1000;
        latencyMillis =
          (latencyMillis ?? 0) + responseMillis(cpuMillis, demandCpus / ready.length, cpus) / ready.length;
      }
      const requests = latencyMillis === undefined ? 0 : demandCpus / cpuMillis;
      const latency = { part: requests * (latencyMillis ?? 0), whole: requests };
      this.#latency.part += latency.part - running.latency.part;
      this.#latency.whole += latency.whole - running.latency.whole;
      running.latency = latency;
    }
    running.state = {
      replicas: running.wanted,
      readyReplicas: ready.length,
      demandCpus,
      usedCpus: usedMilliCpu / 1000,
      latencyMillis,
    };
    if (history !== undefined)
      (history[running.name] ??= []).push({ fromMillis: nowMillis, ...running.state });
  }

  #planSync(running: Running<J>, nowMillis: number): void {
    if (running.syncAtMillis < Infinity) return;
    running.syncAtMillis = (Math.floor(nowMillis / syncMillis) + 1) * syncMillis;
    this.#wake(running, running.syncAtMillis);
  }

  #wake(running: Running<J>, atMillis: number): void {
    if (atMillis < running.service.untilMillis)
      this.#wakes.push({ atMillis, sequence: this.#sequence++, running });
  }
}

/** Returns millicores. */
function demandAt(service: Service, nowMillis: number): number {
  if (service.demand.length === 0 || nowMillis >= service.untilMillis) return 0;
  return 1000 * service.demand[demandStepAt(service, nowMillis)]!.perSecond;
}

/** The microsecond covers the rounding of a start that is not a whole number. */
function demandStepAt({ demand, fromMillis }: Service, nowMillis: number): number {
  return stepAt(demand, nowMillis - fromMillis + 1e-3);
}

function cpuLimitOf({ spec }: Pod): number {
  return spec.containers.reduce((sum, { resources }) => {
    const limit = resources?.limits?.['cpu'];
    return sum + (limit === undefined ? Infinity : quantityMilliValue(mustParseQuantity(limit)));
  }, 0);
}
