/**
 * Finds the workloads that may be a client's ingress controller although none was recognized, and whose state would then
 * have affected its requests.
 *
 * Invariant: names and images do not matter. A workload is ruled out only if a route or a simulated request reaches it.
 */

import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { networkPolicies, services } from '../../../src/client/resources.ts';
import { workloadId } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import type { RunningContainer } from '../../cluster/containers/running-container.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { portsOf } from '../../cluster/traffic/request-failures.ts';
import { fieldAt } from '../../manifests/fields.ts';
import type { Evidence } from './evidence.ts';
import { isExposed, listWorkloads, templateOf } from './ingress-controllers.ts';

interface Candidate {
  /** Its ready containers on nodes without a fault. */
  readonly working: readonly RunningContainer[];
  /** The Services that expose it, as JSON, or undefined if clients outside the cluster cannot reach its pods. */
  readonly exposure: string | undefined;
}

export class ControllerCandidates {
  readonly #evidence: Evidence;
  /** These three are by `workloadId`. */
  #candidates = new Map<string, Candidate>();
  readonly #affected = new Set<string>();
  readonly #ruledOut = new Set<string>();

  constructor(evidence: Evidence) {
    this.#evidence = evidence;
  }

  /** The `workloadId` of each workload that would have affected the client. */
  get affected(): readonly string[] {
    const idle = [...this.#candidates].filter(
      ([, one]) => one.exposure !== undefined && one.working.length === 0,
    );
    const all = new Set([...this.#affected, ...idle.map(([id]) => id)]);
    return [...all].filter((id) => !this.#ruledOut.has(id));
  }

  /** `backends` are the Services to which routes lead. */
  refresh(backends: readonly Service[], hasAnswered: boolean): void {
    const { state, network, faults } = this.#evidence;
    const working = new Map<string, RunningContainer[]>();
    for (const container of network.containers()) {
      if (!container.facts.ready || faults.since(container.facts.node, network.world.now)) continue;
      const id = workloadId(workloadOf(container.pod, state));
      working.getOrInsert(id, []).push(container);
    }
    const previous = this.#candidates;
    this.#candidates = new Map();
    for (const workload of listWorkloads(state)) {
      const id = workloadId(workload);
      if (backends.some((one) => selects(one, templateOf(workload)))) this.#ruledOut.add(id);
      const candidate = this.#ruledOut.has(id)
        ? undefined
        : this.#candidateOf(workload, working.get(id) ?? []);
      if (candidate !== undefined) this.#candidates.set(id, candidate);
    }
    for (const [id, before] of previous) {
      if (before.working.some(({ hasClients }) => hasClients === true)) this.#ruledOut.add(id);
      if (hasAnswered && this.#isAffected(before, this.#candidates.get(id))) this.#affected.add(id);
    }
  }

  #candidateOf(workload: ApiObject, working: readonly RunningContainer[]): Candidate | undefined {
    const { spec } = fieldAt(workload, 'spec', 'template') as Pod;
    const own = this.#evidence.state.list(services).filter((one) => selects(one, templateOf(workload)));
    const exposing = own.filter((one) => isExposed(one) || one.spec.externalIPs !== undefined);
    const usesHost =
      spec.hostNetwork === true ||
      spec.containers.some(({ ports = [] }) => ports.some(({ hostPort }) => hostPort !== undefined));
    if (exposing.length > 0 || usesHost)
      return { working, exposure: JSON.stringify(exposing.map((one) => one.spec)) };
    return own.length + portsOf({ spec }).length > 0 ? { working, exposure: undefined } : undefined;
  }

  /** The input has no hop to a workload that is not exposed, so only the loss of all its pods counts. */
  #isAffected(before: Candidate, now: Candidate | undefined): boolean {
    const { state } = this.#evidence;
    if (now === undefined) return true;
    if (before.exposure === undefined) return before.working.length > 0 && now.working.length === 0;
    return (
      before.exposure !== now.exposure ||
      before.working.some((one) => !now.working.includes(one) || one.load?.pool !== undefined) ||
      state.list(networkPolicies).length + state.podNetwork.active.size > 0
    );
  }
}
