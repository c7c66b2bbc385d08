/**
 * Runs the `service` workload on test hosts. It gives the simulator's diagnosis the evidence that a real run
 * has: the store's history, and the faults that the run has injected. The state of a container is what its
 * pod's status reports.
 *
 * Invariant: `stop` waits for every request that was sent, so the reports lack no result.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { endpointSlices } from '../../../src/client/resources.ts';
import { NodeFaults } from '../../checks/availability/node-faults.ts';
import { PodHistory } from '../../checks/availability/pod-history.ts';
import {
  everyMillisOf,
  targetLabel,
  type ServiceTarget,
} from '../../checks/availability/service-workload.ts';
import type { ObservedClient } from '../../checks/evidence/observations.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, ObservationBus } from '../../cluster/observations.ts';
import type { ServiceReport } from '../../cluster/service-report.ts';
import { EndpointIndex } from '../../cluster/traffic/endpoint-index.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { TestHostCluster } from '../test-host-cluster.ts';
import { LiveServiceClient } from './live-service-client.ts';

export class LiveServices implements Checker {
  readonly name = 'application';
  readonly factTypes: readonly FactType[] = ['object-changed', 'container-changed'];
  readonly #targets: readonly ServiceTarget[];
  readonly #cluster: TestHostCluster;
  readonly #history = new PodHistory();
  readonly #endpoints: EndpointIndex;
  readonly #clients: readonly LiveServiceClient[];
  /** When each client has sent requests, from the first response of its Service. */
  readonly #sentMillis = new Map<LiveServiceClient, number[]>();
  #running: Promise<unknown> | undefined;
  #isStopped = false;

  /** `bus` delivers the changes of the store while the run goes on. */
  constructor(scenario: Scenario, cluster: TestHostCluster, bus: ObservationBus) {
    const targets = (this.#targets = scenario.workload.service ?? []);
    this.#cluster = cluster;
    this.#endpoints = new EndpointIndex(bus.state);
    const faults = new NodeFaults(cluster, cluster.agents);
    const network = { world: cluster, containers: () => [], containersAt: () => [] };
    const evidence = {
      state: bus.state,
      history: this.#history,
      faults,
      behaviours: scenario.cluster.behaviours,
      network,
      calls: { check: () => undefined },
    };
    const surroundings = {
      evidence,
      endpoints: this.#endpoints,
      clientNodes: () => faults.clientNodes(),
      outside: cluster.outside,
      random: cluster.random,
      hasCost: scenario.cluster.behaviours.some(({ serve }) => serve !== undefined),
    };
    this.#clients = targets.map(
      (target, i) => new LiveServiceClient(target, surroundings, scenario.rates?.[i]),
    );
    bus.add([this]);
  }

  observe(observation: Observation): undefined {
    this.#history.observe(observation);
    if (observation.type !== 'object-changed') return;
    const { object, change } = observation;
    if (isKind(object, endpointSlices)) this.#endpoints.update(object, change === 'DELETED');
  }

  /** Sends requests until `stop` is called. Rejects only because of a bug. */
  async run(): Promise<void> {
    const targets = this.#targets;
    this.#running = Promise.all(
      this.#clients.map((client, i) => this.#runClient(client, everyMillisOf(targets[i]!))),
    );
    await this.#running;
  }

  /** Called when the run continues only to wait for the cluster's reaction. */
  extend(): void {
    for (const client of this.#clients) client.extend();
  }

  get haveResponded(): boolean {
    return this.#clients.every(({ tracker }) => tracker.hasAnswer);
  }

  get hasOutage(): boolean {
    return this.#clients.some(({ tracker }) => tracker.outageSinceMillis !== undefined);
  }

  get observedClients(): readonly ObservedClient[] {
    return this.#clients.map((client, i) => ({
      workload: `service ${this.#targets[i]!.name}`,
      name: `the client of ${targetLabel(this.#targets[i]!)}`,
      commands: (this.#sentMillis.get(client) ?? []).map((at) => ({
        invokedMillis: at,
        completedMillis: at,
      })),
    }));
  }

  /** Waits for the pending requests, and ends the measurements. */
  async stop(): Promise<readonly ServiceReport[]> {
    this.#isStopped = true;
    await Promise.allSettled([this.#running]);
    return Promise.all(this.#clients.map((client) => client.finish()));
  }

  async #runClient(client: LiveServiceClient, everyMillis: number): Promise<void> {
    const sentMillis: number[] = [];
    this.#sentMillis.set(client, sentMillis);
    while (!this.#isStopped) {
      if (client.tracker.hasAnswer) sentMillis.push(this.#cluster.now);
      client.sample(this.#cluster.now);
      await sleep(everyMillis - (this.#cluster.now % everyMillis) + 1);
    }
  }
}
