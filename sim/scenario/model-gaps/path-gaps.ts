/**
 * Adds a gap for each field that simulated-fields.ts does not cover, and that is set on the path of a client's requests or
 * of a scaling decision.
 *
 * Invariant: every version of an object counts, whether the scenario starts with it, or a step or a program writes it.
 */

import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import type { ApiObject, LabelSelector } from '../../../src/api/types/meta.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { pods, services } from '../../../src/client/resources.ts';
import type { PathObserver } from '../../checks/availability/evidence.ts';
import { listWorkloads, templateOf } from '../../checks/availability/ingress-controllers.ts';
import { isOutside, type ServiceTarget } from '../../checks/availability/service-workload.ts';
import { isKind, objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import type { RunningContainer } from '../../cluster/containers/running-container.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { callKey } from '../../cluster/traffic/dependencies.ts';
import { serviceKey } from '../../cluster/traffic/endpoint-index.ts';
import { fieldAt } from '../../manifests/fields.ts';
import {
  changedAnnotations,
  changedAssumptions,
  unreadAnnotations,
  unreadFields,
} from './simulated-fields.ts';
import { createGap, GapSet, type Gap } from '../../manifests/gap.ts';

/** The kinds that are on a path through the Service or the pods to which they refer. The others are hops of a client. */
const referringKinds = new Set([
  'Service',
  'EndpointSlice',
  'NetworkPolicy',
  'HorizontalPodAutoscaler',
  'PodDisruptionBudget',
]);

export class PathGaps implements Checker {
  readonly name = 'path-gaps';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  /** The gaps of the objects that may be on a path, by their text, with the version that has each. */
  readonly #possible = new Map<string, readonly [Gap, ApiObject]>();
  readonly #certain = new GapSet();
  /** The hops of each client at its first response. */
  readonly #firstHops = new Map<ServiceTarget, readonly ApiObject[]>();
  /** A version of each hop that a client has used, by `objectLabel`. */
  readonly #used = new Map<string, ApiObject>();
  readonly #haveResponded: () => boolean;

  /** Until `haveResponded`, the objects are still being deployed. */
  constructor(haveResponded: () => boolean) {
    this.#haveResponded = haveResponded;
  }

  observe(observation: Observation): undefined {
    if (observation.type !== 'object-changed' || !referringKinds.has(observation.object.kind ?? '')) return;
    const { object, previous } = observation;
    // changed-fields.ts reports the changes of a Service, because any client can depend on its address.
    const changed =
      object.kind !== 'Service' && this.#haveResponded() ? changedAssumptions(previous, object) : [];
    for (const gap of gapsOf(object, unreadFields(object), changed))
      this.#possible.set(gap.text, [gap, object]);
  }

  readonly visit: PathObserver = (target, hops, hasAnswered) => {
    if (hasAnswered) this.#check(target, hops);
    else this.#firstHops.set(target, hops);
  };

  #check(target: ServiceTarget, hops: readonly ApiObject[]): void {
    const first = this.#firstHops.get(target) ?? [];
    for (const hop of hops) {
      const label = objectLabel(hop);
      this.#used.set(label, hop);
      if (!isOutside(target)) continue;
      const same = first.find((one) => objectLabel(one) === label);
      // Another class stands for another controller, which the client may not reach.
      const before =
        same ?? (hop.kind === 'IngressClass' ? first.find(({ kind }) => kind === hop.kind) : undefined);
      const isHop = !referringKinds.has(hop.kind ?? '');
      const unread = [...(isHop ? unreadFields(hop) : []), ...unreadAnnotations(hop)];
      const changed = [
        ...(isHop && before !== undefined ? changedAssumptions(before, hop) : []),
        ...(same === undefined ? [] : changedAnnotations(same, hop)),
      ];
      for (const gap of gapsOf(hop, unread, changed)) this.#certain.add(gap);
    }
  }

  /** Must be called at the end of the run. `containers` show which Services the clients' requests depend on. */
  report(state: ClusterState, containers: readonly RunningContainer[]): void {
    for (const [target, hops] of this.#firstHops) this.#check(target, hops);
    for (const gap of this.#certain) state.gaps.add(gap);
    if (this.#possible.size === 0) return;
    const used = [...this.#used.values()];
    const reached = withDependencies(
      used.filter((one): one is Service => isKind(one, services)),
      containers,
      state,
    );
    const workloads = [...listWorkloads(state), ...state.list(pods)].filter(
      (one) => this.#used.has(objectLabel(one)) || reached.some((service) => selects(service, podOf(one))),
    );
    for (const [gap, object] of this.#possible.values()) {
      // Without clients, the scenario's assertions can depend on any number of replicas.
      const isAsserted = this.#firstHops.size === 0 && object.kind === 'HorizontalPodAutoscaler';
      if (isAsserted || refersTo(object, reached, workloads)) state.gaps.add(gap);
    }
  }
}

function gapsOf(object: ApiObject, unread: readonly string[], changed: readonly string[]): readonly Gap[] {
  const { generateName, name } = object.metadata;
  const stable = {
    ...object,
    metadata: { ...object.metadata, name: generateName === undefined ? name! : `${generateName}*` },
  };
  return [...unread.map((field) => `sets ${field}`), ...changed.map((field) => `changed ${field}`)].map(
    (what) =>
      createGap({
        id: `${objectLabel(stable)} ${what}, which is not simulated`,
        subject: `${objectLabel(object)} ${what}, which is not simulated`,
        remedy: 'state its effect in `behaviours` and accept this gap, or run with `--real`',
      }),
  );
}

/** Adds the Services that the pods of `first` call, at any depth. */
function withDependencies(
  first: readonly Service[],
  containers: readonly RunningContainer[],
  state: ClusterState,
): readonly Service[] {
  const reached = new Map(first.map((service) => [serviceKey(service), service]));
  for (const service of reached.values())
    for (const { pod, calls } of containers.filter((one) => selects(service, one.pod)))
      for (const call of calls) {
        const called = state.get(services, call.namespace ?? pod.metadata.namespace, call.service);
        if (called !== undefined) reached.set(callKey(call, pod), called);
      }
  return [...reached.values()];
}

function refersTo(object: ApiObject, reached: readonly Service[], workloads: readonly ApiObject[]): boolean {
  const { namespace, name, labels } = object.metadata;
  if (object.kind === 'Service' || object.kind === 'EndpointSlice') {
    const key = `${namespace}/${object.kind === 'Service' ? name : labels?.['kubernetes.io/service-name']}`;
    return reached.some((service) => serviceKey(service) === key);
  }
  const near = workloads.filter(({ metadata }) => metadata.namespace === namespace);
  if (object.kind === 'HorizontalPodAutoscaler')
    return near.some(({ metadata }) => metadata.name === fieldAt(object, 'spec', 'scaleTargetRef', 'name'));
  const selector = fieldAt(object, 'spec', 'podSelector') ?? fieldAt(object, 'spec', 'selector') ?? {};
  return near.some((one) => matchesLabelSelector(selector as LabelSelector, podOf(one).metadata.labels));
}

function podOf(workload: ApiObject): ReturnType<typeof templateOf> {
  return workload.kind === 'Pod' ? workload : templateOf(workload);
}
