import { isPodActive, isPodReady } from '../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { daemonSets, deployments, pods, services, statefulSets } from '../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../cluster/cluster-state.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { Behaviour } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { distinctCauses, type ApplicationReport, type Cause } from '../../cluster/service-report.ts';
import { serviceKey } from '../../cluster/traffic/endpoint-index.ts';
import { CapacityWatcher } from './capacity-watcher.ts';
import type { ClientDemand } from './client-rate.ts';
import { ContainerIncidents } from './container-incidents.ts';
import { unroutableBackends } from './ingress-backends.ts';
import { JobHealth } from './job-health.ts';
import { NodeFaults } from './node-faults.ts';
import { ObjectHealth } from './object-health.ts';
import { PodHistory } from './pod-history.ts';
import { ServiceClient } from './service-client.ts';
import { isOutside, outsideHost, targetLabel, testedPort, type ServiceTarget } from './service-workload.ts';
import { blockedCalls, stallCauses } from './stall-causes.ts';
import { WorkloadWatcher } from './workload-watcher.ts';
import type { Evidence, PathObserver } from './evidence.ts';
import { routeKinds } from '../../manifests/gateway-api.ts';
import { unattachedRoutes } from './unattached-routes.ts';

interface Workloads {
  readonly service?: readonly ServiceTarget[];
  readonly health?: boolean;
  /** By the index of a `service` client. */
  readonly rates: readonly (ClientDemand | undefined)[] | undefined;
  readonly behaviours: readonly Behaviour[];
}

type Sampler = ServiceClient | WorkloadWatcher | CapacityWatcher;

/** The kinds whose changes can affect the result of a request. */
const routingKinds = new Set([
  'Pod',
  'Service',
  'EndpointSlice',
  'NetworkPolicy',
  'Namespace',
  'Ingress',
  'IngressClass',
  'Secret',
  'Gateway',
  'ReferenceGrant',
  ...routeKinds,
]);

/** Runs the `service` and `health` workloads, and passes the run's changes on to the cluster's traffic model. */
export class ApplicationMonitor implements Checker {
  readonly name = 'application';
  readonly factTypes: readonly FactType[] = ['object-changed', 'container-changed', 'proxy-changed'];
  /** Set by `report`. */
  notices: readonly string[] = [];
  readonly #workloads: Workloads;
  readonly #cluster: () => Cluster;
  readonly #onPath: PathObserver | undefined;
  /** By their interval, because those with the same one share a timer. */
  readonly #samplers = new Map<number, Sampler[]>();
  readonly #watchers: WorkloadWatcher[] = [];
  readonly #disrupted = new Set<string>();
  readonly #ran = new Set<string>();
  #clients: readonly ServiceClient[] = [];
  /** Set while the workloads run. */
  #context: Evidence | undefined;
  #health:
    | {
        readonly incidents: ContainerIncidents;
        readonly jobs: JobHealth;
        readonly objects: ObjectHealth;
        readonly capacity: CapacityWatcher;
      }
    | undefined;
  #changes = 0;

  constructor(workloads: Workloads, cluster: () => Cluster, onPath?: PathObserver) {
    this.#onPath = onPath;
    this.#workloads = workloads;
    this.#cluster = cluster;
  }

  start(): void {
    const { service = [], health = false, rates = [], behaviours } = this.#workloads;
    if (service.length === 0 && !health) return;
    const { network, calls, requests, agents } = this.#cluster();
    const { world, state } = network;
    const context = {
      network,
      calls,
      requests,
      state,
      behaviours,
      faults: new NodeFaults(world, agents),
      history: new PodHistory(),
      onPath: this.#onPath,
    };
    this.#context = context;
    if (service.some(isOutside)) world.addHost(outsideHost);
    if (health)
      this.#health = {
        incidents: new ContainerIncidents(context),
        jobs: new JobHealth(context),
        objects: new ObjectHealth(context),
        capacity: new CapacityWatcher(context),
      };
    this.#clients = service.map((target, i) => new ServiceClient(target, context, rates[i]));
    for (const client of this.#clients) this.#schedule(client, context);
    if (this.#health !== undefined) this.#schedule(this.#health.capacity, context);
  }

  observe(observation: Observation): undefined {
    const { network, webhooks } = this.#cluster();
    if (observation.type === 'object-changed') {
      network.objectChanged(observation.object, observation.change === 'DELETED');
      webhooks.objectChanged(observation.object);
    } else webhooks.backendsChanged();
    const context = this.#context;
    if (context === undefined) return;
    if (observation.type !== 'object-changed' || routingKinds.has(observation.object.kind ?? ''))
      this.#changes++;
    context.history.observe(observation);
    if (this.#health === undefined) return;
    this.#health.objects.observe(observation);
    this.#health.jobs.observe(observation);
    this.#health.capacity.observe(observation);
    this.#health.incidents.observe(observation);
    if (observation.type !== 'object-changed') return;
    const { change, object, previous = object } = observation;
    if (isKind(object, pods) && ['Running', 'Succeeded'].includes(object.status?.phase ?? '')) {
      const {
        kind,
        metadata: { namespace, name, generateName },
      } = workloadOf(object, context.state);
      this.#ran.add(`${kind}/${namespace}/${generateName === undefined ? name : `${generateName}*`}`);
    }
    if (change === 'ADDED') this.#watch(object, context);
    else if (isReadyPod(previous) && (change === 'DELETED' || !isReadyPod(object)))
      this.#disrupted.add(objectLabel(workloadOf(object, context.state)));
  }

  finish(): undefined {
    return undefined;
  }

  /** Sends a request as one of the first client that matches it. Returns undefined if none does. */
  readonly fetch: ServiceClient['fetch'] = (target, request) => {
    for (const client of this.#clients) {
      const pending = client.fetch(target, request);
      if (pending !== undefined) return pending;
    }
    return undefined;
  };

  /** Called when the run continues only to wait for the cluster's reaction. */
  extend(): void {
    for (const client of this.#clients) client.extend();
  }

  /** When the oldest request without a result was sent. */
  get pendingSinceMillis(): number {
    return Math.min(...this.#clients.map(({ sender }) => sender?.pendingSinceMillis ?? Infinity));
  }

  /** When the rate of a client last changes. */
  get lastRateStepMillis(): number {
    return Math.max(0, ...this.#clients.map(({ sender }) => sender?.lastStepMillis ?? 0));
  }

  /** Whether each Service and each watched workload has responded once, which starts its measurement. */
  get haveResponded(): boolean {
    return [...this.#clients, ...this.#watchers].every(({ tracker }) => tracker.hasAnswer);
  }

  /** Whether each client has begun its measurement, which with a rate is later than its first response. */
  get haveStarted(): boolean {
    return this.#clients.every(({ hasStarted }) => hasStarted);
  }

  /** When the latest of the outages began that have not ended. */
  get outageSinceMillis(): number | undefined {
    const times = [...this.#clients, ...this.#watchers].flatMap(
      ({ tracker }) => tracker.outageSinceMillis ?? [],
    );
    return times.length === 0 ? undefined : Math.max(...times);
  }

  /** Ends the measurements. `isStalled` is set if a wait or a final expectation has failed. */
  report(isStalled: boolean): ApplicationReport {
    const context = this.#context;
    this.#context = undefined;
    const resources = this.#cluster().containers.load.log.reports();
    const used = resources.length > 0 && { resources };
    if (context === undefined) return { ...used };
    const health = this.#health;
    this.notices = this.#clients.flatMap(({ path }) => path?.assumptions() ?? []);
    const errors = [
      ...(isStalled ? stallCauses(context) : []),
      ...(health === undefined
        ? []
        : [
            ...blockedCalls(context),
            ...context.calls.abandonedWaits(),
            ...unroutableBackends(context.state),
            ...unattachedRoutes(context.state),
          ]),
    ].map((diagnosis): Cause => ({ ...diagnosis, severity: 'error' }));
    return {
      ...used,
      ...(this.#clients.length > 0 && { services: this.#clients.map((client) => client.finish()) }),
      ...(health && {
        workloads: this.#watchers.flatMap((watcher) => watcher.finish() ?? []),
        cronJobs: health.jobs.cronJobs(),
        disrupted: [...this.#disrupted],
        ran: [...this.#ran],
      }),
      causes: distinctCauses([
        ...errors,
        ...(health?.incidents.causes() ?? []),
        ...(health?.jobs.causes() ?? []),
        // The cause of a stall also explains the replicas that are missing.
        ...(isStalled ? [] : (health?.capacity.causes() ?? [])),
        ...(health?.objects.causes(errors) ?? []),
      ]),
    };
  }

  #watch(object: ApiObject, context: Evidence): void {
    if (!isKind(object, deployments) && !isKind(object, statefulSets) && !isKind(object, daemonSets)) return;
    const labels = object.spec.template.metadata?.labels ?? {};
    const pod = { metadata: { ...object.metadata, labels } };
    const scraped = new Set(
      (this.#workloads.service ?? []).filter(({ role }) => role === 'metrics').map(targetLabel),
    );
    const targets = new Set(
      this.#workloads.service?.map(({ name, namespace = 'default' }) => `${namespace}/${name}`),
    );
    const hasClients = context.state
      .list(services)
      .filter((service) => service.spec.clusterIP !== 'None' || targets.has(serviceKey(service)))
      .some(
        (service) => selects(service, pod) && testedPort(service).ok && !scraped.has(serviceKey(service)),
      );
    if (hasClients) return;
    const watcher = new WorkloadWatcher(object, object.spec.selector.matchLabels ?? labels, context);
    this.#watchers.push(watcher);
    this.#schedule(watcher, context);
  }

  #schedule(sampler: Sampler, { network, faults }: Evidence): void {
    const { world } = network;
    const { everyMillis } = sampler;
    const group = this.#samplers.getOrInsert(everyMillis, []);
    if (group.push(sampler) > 1) return;
    const tick = (): void => {
      if (this.#context === undefined) return;
      if (network.isRandom) this.#changes++;
      const version = this.#changes + faults.changes + network.containerUpdates;
      for (const each of group) each.sample(world.now, version);
      world.schedule(everyMillis, 'service request', tick);
    };
    world.schedule(everyMillis - (world.now % everyMillis), 'service request', tick);
  }
}

function isReadyPod(object: ApiObject): boolean {
  return isKind(object, pods) && isPodActive(object) && isPodReady(object);
}
