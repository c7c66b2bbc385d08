/**
 * sim/live/measure observes an application's real images, and describes them as behaviours. This file is its view of
 * the running application.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { isPodActive, isPodReady } from '../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Container, Pod, Probe } from '../../../src/api/types/pod.ts';
import { must } from '../../../src/base/assert.ts';
import { pods, services } from '../../../src/client/resources.ts';
import { RuntimeError } from '../../../src/kubelet/runtime/runtime.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import {
  testedPort,
  timeoutMillisOf,
  type ServiceTarget,
} from '../../checks/availability/service-workload.ts';
import { whyUnsettled } from '../../checks/operations/settled.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { mainContainerOf, workloadId } from '../../cluster/containers/behaviour.ts';
import { declaredPorts, handlerPorts, selects, targetPorts } from '../../cluster/containers/pod-ports.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { commandAccessOf, type ContainerExec } from '../data/container-exec.ts';
import type { LiveAccess } from '../live-access.ts';
import { sendRequest } from '../services/http-request.ts';
import type { TestHost } from '../../test-hosts/test-host.ts';

/** A workload whose pods keep running. */
export interface Subject {
  /** `Kind/namespace/name`. */
  readonly id: string;
  readonly object: ApiObject;
  /** One of its pods at the start. It may be gone. */
  readonly sample: Pod;
  readonly main: Container;
}

const recoveryMillisMax = 180_000;
const pollMillis = 50;
const connectMillisMax = 500;
/** A check is repeated this often, so that it reaches several pods and one slow response does not decide. */
export const repetitions = 4;

/** Polls a condition, and reports whether it held within `millis`. */
export async function holdsWithin(millis: number, holds: () => boolean | Promise<boolean>): Promise<boolean> {
  const until = performance.now() + millis;
  while (!(await holds())) {
    if (performance.now() > until) return false;
    await sleep(pollMillis);
  }
  return true;
}

export class Application {
  readonly live: LiveAccess;
  readonly state: ClusterState;
  /** The scenario's clients whose requests succeed while nothing is blocked. */
  clients: readonly ServiceTarget[] = [];
  readonly #exec: ContainerExec;

  constructor(live: LiveAccess) {
    this.live = live;
    this.state = live.bus.state;
    this.#exec = commandAccessOf(live).exec;
  }

  get nodes(): readonly TestHost[] {
    const { cluster } = this.live;
    return cluster.agents.map((agent) => cluster.machineOf(agent));
  }

  nodeOf({ spec }: Pod): TestHost {
    return this.live.cluster.machineOf({ name: spec.nodeName ?? '' });
  }

  idOf(pod: Pod): string {
    return workloadId(workloadOf(pod, this.state));
  }

  listSubjects(): readonly Subject[] {
    const lasting = this.state
      .list(pods)
      .filter((pod) => isPodActive(pod) && pod.spec.restartPolicy === 'Always');
    return [...Map.groupBy(lasting, (pod) => this.idOf(pod))].map(([id, [sample]]) => ({
      id,
      object: workloadOf(sample!, this.state),
      sample: sample!,
      main: must(mainContainerOf(sample!)),
    }));
  }

  podsOf({ id }: Subject): readonly Pod[] {
    return this.state.list(pods).filter((pod) => isPodActive(pod) && this.idOf(pod) === id);
  }

  /** Returns the first port of the main container that accepts connections now. */
  async findPort(pod: Pod, main: Container): Promise<number | undefined> {
    const targeted = this.state.list(services).flatMap((one) => (selects(one, pod) ? targetPorts(one) : []));
    for (const port of new Set([...declaredPorts(main), ...handlerPorts(main), ...targeted]))
      if (await this.accepts(pod, port)) return port;
    return undefined;
  }

  async accepts(pod: Pod, port: number): Promise<boolean> {
    const ignore = (): void => {};
    const events = { data: ignore, drained: ignore, ended: ignore, closed: ignore };
    try {
      const address = { host: pod.status?.podIP ?? '', port };
      (
        await this.nodeOf(pod).sockets.connect(address, events, { timeoutMillis: connectMillisMax })
      ).destroy();
      return true;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return false;
    }
  }

  /** Runs a probe once, so that the result does not wait for its period. For HTTPS and gRPC, the pod's status decides. */
  async passes(pod: Pod, container: Container, probe: Probe): Promise<boolean> {
    const { httpGet, tcpSocket, exec, timeoutSeconds = 1 } = probe;
    const timeoutMillis = 1000 * timeoutSeconds;
    const portOf = (port: number | string): number =>
      container.ports?.find(({ name }) => name === port)?.containerPort ?? Number(port);
    if (tcpSocket !== undefined) return await this.accepts(pod, portOf(tcpSocket.port));
    if (exec !== undefined) return await this.#succeeds(pod, container, exec.command ?? [], timeoutMillis);
    if (httpGet === undefined || !canRun(probe))
      return this.state.list(pods).some((one) => one.metadata.uid === pod.metadata.uid && isPodReady(one));
    const headers = Object.fromEntries(
      (httpGet.httpHeaders ?? []).map(({ name, value }) => [name.toLowerCase(), value]),
    );
    const address = { host: pod.status?.podIP ?? '', port: portOf(httpGet.port) };
    const request = { path: httpGet.path ?? '/', headers, timeoutMillis, failingStatus: 400 };
    return (await sendRequest(this.nodeOf(pod).sockets, address, request)) === undefined;
  }

  /** Sends a client's request from a node to its Service. Returns why it failed, or undefined. */
  async request(client: ServiceTarget, timeoutMillis = timeoutMillisOf(client)): Promise<string | undefined> {
    const service = this.state.get(services, client.namespace ?? 'default', client.name);
    const port = service && testedPort(service, client.port);
    if (service === undefined || port?.ok !== true) return 'the Service or its port does not exist';
    const { clusterIP = 'None' } = service.spec;
    const { port: number, targetPort } = port.value;
    const member = this.state.list(pods).find((pod) => selects(service, pod) && isPodReady(pod));
    const address =
      clusterIP === 'None'
        ? { host: member?.status?.podIP ?? '', port: Number(targetPort) || number }
        : { host: clusterIP, port: number };
    if (address.host === '') return 'the Service has no ready pod';
    const headers = client.host === undefined ? {} : { host: client.host };
    const request = { path: client.path ?? '/', headers, timeoutMillis, failingStatus: 500 };
    return await sendRequest(must(this.nodes[0]).sockets, address, request);
  }

  /** Returns how many of `repetitions` requests of a client fail. */
  async countFailures(client: ServiceTarget): Promise<number> {
    const results = await Promise.all(Array.from({ length: repetitions }, () => this.request(client)));
    return results.filter((failure) => failure !== undefined).length;
  }

  /** Waits until the application has settled and serves its clients. @throws ScenarioError */
  async recover(from: string): Promise<void> {
    const problem = async (): Promise<string | undefined> => {
      const unmet = whyUnsettled(this.state);
      if (unmet !== undefined) return unmet.message;
      for (const client of this.clients)
        if ((await this.countFailures(client)) > 0) return `requests to Service ${client.name} fail`;
      return undefined;
    };
    if (!(await holdsWithin(recoveryMillisMax, async () => (await problem()) === undefined)))
      throw new ScenarioError(
        `the application did not recover from ${from} within ${recoveryMillisMax / 1000} s: ${await problem()}; examine that with --real, or write its behaviours yourself`,
      );
  }

  async #succeeds(
    pod: Pod,
    { name }: Container,
    command: readonly string[],
    millis: number,
  ): Promise<boolean> {
    try {
      const process = await this.#exec({ pod, container: name, command, hasInput: false, output: () => {} });
      const exit = await Promise.race([process.exited, sleep(millis, undefined, { ref: false })]);
      if (exit === undefined) process.signal('SIGKILL');
      return exit?.exitCode === 0;
    } catch (error) {
      if (!(error instanceof RuntimeError)) throw error;
      return false;
    }
  }
}

/** Reports whether `passes` runs a probe itself. */
export function canRun({ grpc, httpGet }: Probe): boolean {
  return grpc === undefined && httpGet?.scheme !== 'HTTPS';
}
