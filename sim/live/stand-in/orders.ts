/**
 * Writes a file with its order for each stand-in, as soon as its pod has a node.
 *
 * Invariants:
 * - A container whose behaviour a stand-in cannot follow gets no order, and fails the run.
 * - A stand-in never reads a part of a file.
 */

import { chmodSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Container, Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { pods, services } from '../../../src/client/resources.ts';
import { milliOf } from '../../../src/kubelet/container/resources.ts';
import { isService, testedPort } from '../../checks/availability/service-workload.ts';
import { isKind, type ClusterState } from '../../cluster/cluster-state.ts';
import {
  withDefaultStart,
  findBehaviour,
  probeKinds,
  type Behaviour,
} from '../../cluster/containers/behaviour.ts';
import { lastingContainers, servedPorts } from '../../cluster/containers/pod-ports.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { planServe } from '../../cluster/load/serve.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import { keysBeyondStandIns } from '../../scenario/validate-real-mode.ts';
import { divideCpus } from '../node-cpus.ts';
import { replacedImageOf, withOwnImages } from './admission-policy.ts';
import { epochFile, type Order } from './protocol.ts';

export class Orders implements Checker {
  readonly name = 'stand-ins';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  readonly refusal = Promise.withResolvers<never>();
  readonly #scenario: Scenario;
  readonly #directory: string;
  readonly #seed: number;

  /** `directory` must exist if the scenario has stand-ins. */
  constructor(scenario: Scenario, directory: string, seed: number) {
    this.#scenario = scenario;
    this.#directory = directory;
    this.#seed = seed;
    // A stand-in may run as any user.
    if (scenario.images.standIns.length > 0) chmodSync(directory, 0o755);
  }

  /** Notifies the stand-ins that the run's clock has started. */
  begin(): void {
    if (this.#scenario.images.standIns.length === 0) return;
    this.#write(epochFile, Date.now());
  }

  #write(name: string, content: unknown): void {
    const path = join(this.#directory, name);
    writeFileSync(`${path}.new`, JSON.stringify(content));
    chmodSync(`${path}.new`, 0o644);
    renameSync(`${path}.new`, path);
  }

  observe(observation: Observation, state: ClusterState): undefined {
    if (observation.type !== 'object-changed' || !isKind(observation.object, pods)) return;
    const { object, previous } = observation;
    const { initContainers = [], containers } = object.spec;
    if (![...initContainers, ...containers].some(replacedImageOf)) return;
    if (object.spec.nodeName === undefined || (previous as Pod | undefined)?.spec.nodeName !== undefined)
      return;
    try {
      this.#writeOrders(object, state);
    } catch (error) {
      this.refusal.reject(error);
    }
  }

  #writeOrders(admitted: Pod, state: ClusterState): void {
    const { cluster, manifests, file, lineAt } = this.#scenario;
    const pod = withOwnImages(admitted);
    // The Services of the objects may be created after the pod.
    const planned = manifests
      .map(({ object }) => ({ ...object, metadata: { namespace: 'default', ...object.metadata } }))
      .filter(isService) as Service[];
    const known = [...state.list(services), ...planned];
    const node = divideCpus(this.#scenario).get(pod.spec.nodeName!);
    for (const container of [...pod.spec.initContainers!, ...pod.spec.containers]) {
      if (replacedImageOf(container) === undefined) continue;
      const refuse = (problem: string): never => {
        const subject = `container ${container.name} of pod ${pod.metadata.name}`;
        throw new ScenarioError(
          `${file}:${lineAt(['modes'])}: cannot run ${subject} with --real: ${problem}`,
        );
      };
      const behaviour = findBehaviour(cluster.behaviours, pod, container);
      const problem = findProblem(pod, container, behaviour, node?.millis);
      if (problem !== undefined) refuse(problem);
      const calls = (behaviour?.['depends-on'] ?? []).flatMap((call) => {
        if (!('service' in call) || call.for === 'nothing') return [];
        const { service: name, namespace = pod.metadata.namespace } = call;
        const service = known.find(
          ({ metadata }) => metadata.name === name && metadata.namespace === namespace,
        );
        const tested = service && testedPort(service, call.port);
        if (tested?.ok !== true || service!.spec.clusterIP === 'None')
          return refuse(
            `its dependency ${name} needs a cluster IP and a TCP port; add such a Service to \`objects\``,
          );
        return { ...call, service: `${name}.${namespace}.svc.cluster.local.`, port: tested.value.port };
      });
      const ports = servedPorts(pod, container.name, [], known);
      const place = { cores: node?.cores, seed: this.#seed };
      const order: Order = {
        pod,
        containerName: container.name,
        behaviour: withDefaultStart(behaviour ?? {}, cluster.startDefault),
        ports,
        calls,
        ...place,
      };
      this.#write(`${pod.metadata.uid}-${container.name}.json`, order);
    }
  }
}

/** Returns why a stand-in cannot follow a behaviour, with a remedy. `nodeMillis` is the node's capacity, in millicores. */
export function findProblem(
  pod: Pod,
  container: Container,
  behaviour: Behaviour | undefined,
  nodeMillis = Infinity,
): string | undefined {
  const limitOf = ({ resources }: Container): number => milliOf(resources?.limits?.['cpu']) ?? 0;
  // cgroup v1 rejects a quota above that of the parent.
  if (lastingContainers(pod).reduce((sum, one) => sum + limitOf(one), 0) > nodeMillis)
    return "the CPU limits of its pod exceed its node's capacity; lower them";
  if (behaviour === undefined) return undefined;
  const [unsupported] = keysBeyondStandIns(behaviour);
  if (unsupported !== undefined)
    return `a stand-in cannot follow \`${unsupported.join('.')}\` of its behaviour; remove that, or run its image`;
  const { cpu = 0, serve } = behaviour;
  const steps = typeof cpu === 'object' ? cpu.map(({ use }) => use) : [cpu];
  const { cpuMillis, workers } = planServe(serve ?? {});
  const wanted =
    Math.max(0, ...steps.map((use) => milliOf(String(use))!)) + (cpuMillis[1] > 0 ? 1000 * workers : 0);
  if (Math.min(wanted, limitOf(container) || Infinity, nodeMillis) > 1000)
    return 'it could use more than one CPU, but a stand-in has one thread; give it a CPU limit of at most 1';
  const probe = probeKinds.find((kind) => container[`${kind}Probe`]?.exec !== undefined);
  return probe && `its ${probe} probe would always pass; use plain HTTP or TCP`;
}
