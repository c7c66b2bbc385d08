/** Runs the phases of a measurement on an application that has settled. */

import { sum } from '../../../src/base/lists.ts';
import type { Container } from '../../../src/api/types/pod.ts';
import { pods, services } from '../../../src/client/resources.ts';
import { preStopMillisOf } from '../../checks/availability/container-incidents.ts';
import type { ServiceTarget } from '../../checks/availability/service-workload.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import type { Behaviour, ServiceDependency } from '../../cluster/containers/behaviour.ts';
import { lastingContainers, selects } from '../../cluster/containers/pod-ports.ts';
import { containersOf } from '../../cluster/containers/validate-behaviours.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import type { LiveAccess, LivePart, PartResult } from '../live-access.ts';
import { Application, holdsWithin, type Subject } from './application.ts';
import { CallGraph, type Edge, type PodOwner } from './call-graph.ts';
import { concludeLoss, concludeStart, concludeStop, rangeText } from './conclusions.ts';
import { observeLoss } from './dependency-loss.ts';
import { startRecording, takeConnections } from './pod-traffic.ts';
import { Replacement, startMillisMax, type Start, type Stop } from './replacement.ts';
import { containerKey, measureResources, type ResourceUse } from './resource-use.ts';

export interface Measurement {
  readonly behaviours: readonly Behaviour[];
  /** What the behaviours lack or only approximate, each as `SUBJECT: CLAUSE`. */
  readonly unmeasured: readonly string[];
}

export interface MeasureOptions {
  readonly clients: readonly ServiceTarget[];
  /** How often a pod of each workload is replaced. */
  readonly repeats: number;
  readonly onProgress: (line: string) => void;
}

/** What is known about a workload so far. */
interface Findings {
  readonly subject: Subject;
  readonly starts: Start[];
  readonly stops: Stop[];
  port?: number | undefined;
}

const firstResponseMillisMax = 15_000;
const mebibyte = 1024 ** 2;

export class ApplicationMeasurement implements LivePart {
  /** Set when all phases are complete. */
  result: Measurement | undefined;
  readonly #application: Application;
  readonly #options: MeasureOptions;
  readonly #graph = new CallGraph();
  readonly #owners = new Map<string, PodOwner>();
  readonly #dependencies = new Map<Edge, ServiceDependency>();
  readonly #unmeasured = new Set<string>();
  readonly #recording: Promise<void>;

  constructor(live: LiveAccess, options: MeasureOptions) {
    const application = (this.#application = new Application(live));
    this.#options = options;
    live.bus.add([
      {
        name: 'addresses',
        factTypes: ['object-changed'],
        observe: (observation): undefined => {
          if (observation.type !== 'object-changed' || !isKind(observation.object, pods)) return;
          const pod = observation.object;
          // The last changes of a pod can follow the first of the next one with its address.
          if (pod.status?.podIP !== undefined && pod.metadata.deletionTimestamp === undefined)
            this.#owners.set(pod.status.podIP, { pod, id: application.idOf(pod) });
        },
      },
    ]);
    this.#recording = startRecording(application.nodes);
    // `conclude` reports the failure.
    this.#recording.catch(() => {});
  }

  async conclude(): Promise<void> {
    const application = this.#application;
    const { onProgress } = this.#options;
    await this.#recording;
    const all = this.#listSubjects().map((subject): Findings => ({ subject, starts: [], stops: [] }));
    await this.#findClients();
    onProgress('measuring CPU time and memory');
    const resources = await measureResources(application);
    for (const findings of all) await this.#measureLifecycle(findings);
    await this.#updateGraph();
    for (const edge of this.#graph.edges) {
      const findings = all.find(({ subject }) => subject.id === edge.caller);
      if (findings !== undefined) await this.#measureLoss(findings, edge);
    }
    const behaviours = all.flatMap((findings) => this.#behavioursOf(findings, resources));
    this.result = { behaviours, unmeasured: [...this.#unmeasured].toSorted() };
  }

  close(): PartResult {
    return {};
  }

  /** Returns the running workloads of the scenario's own objects, and notes the others. */
  #listSubjects(): readonly Subject[] {
    const { live } = this.#application;
    const running = this.#application.listSubjects();
    const written = new Set(live.scenario.manifests.flatMap(containersOf).map(({ pod }) => pod.workload!));
    for (const id of written)
      if (!running.some((one) => one.id === id)) this.#note(id, 'it has no pod that keeps running');
    return running
      .filter(({ id, main, sample }) => {
        const problem = !written.has(id)
          ? 'it is not among the objects of the scenario'
          : this.#imageOf(main) === undefined
            ? 'it runs no image of its own'
            : sample.spec.hostNetwork === true && 'it uses the network of its node';
        if (problem !== false) this.#note(id, problem);
        return problem === false;
      })
      .toSorted((a, b) => a.id.localeCompare(b.id));
  }

  /** @throws ScenarioError if a client gets no response */
  async #findClients(): Promise<void> {
    const application = this.#application;
    for (const client of this.#options.clients) {
      if (client.protocol === 'tcp') continue;
      if (
        !(await holdsWithin(
          firstResponseMillisMax,
          async () => (await application.countFailures(client)) === 0,
        ))
      )
        throw new ScenarioError(
          `requests to Service ${client.name} fail without any fault: ${await application.request(client)}; correct the client's \`path\` or \`port\``,
        );
      application.clients = [...application.clients, client];
    }
  }

  async #measureLifecycle(findings: Findings): Promise<void> {
    const application = this.#application;
    const { subject, starts, stops } = findings;
    findings.port = await application.findPort(application.podsOf(subject)[0]!, subject.main);
    if (subject.object.kind === 'Pod')
      return this.#note(subject.id, 'its start and stop, because no controller would replace it');
    if (findings.port === undefined)
      this.#note(subject.id, 'when it listens, because none of its ports accepts connections');
    this.#options.onProgress(`measuring the start and stop of ${subject.id}`);
    for (let i = 0; i < this.#options.repeats; i++) {
      await this.#updateGraph();
      const replacement = new Replacement(application, subject, findings.port);
      const isHurried = stops.some(({ wasCutShort }) => wasCutShort);
      const [stop, start] = await Promise.all([
        replacement.stop(isHurried),
        replacement.start(startMillisMax),
      ]);
      if (start === undefined)
        throw new ScenarioError(
          `a new pod of ${subject.id} was not ready within ${startMillisMax / 1000} s; examine that with --real`,
        );
      if (!isHurried) stops.push(stop);
      starts.push(start);
      await application.recover(`the replacement of a pod of ${subject.id}`);
    }
  }

  async #measureLoss({ subject, starts, port }: Findings, edge: Edge): Promise<void> {
    const { name, namespace } = edge.service.metadata;
    this.#options.onProgress(`measuring ${subject.id} without Service ${name}`);
    const times = starts.map((one) =>
      one.initMillis.values().reduce((a, b) => a + b, one.listenMillis + one.readyMillis),
    );
    const loss = await observeLoss(this.#application, subject, {
      edge,
      port,
      clients: this.#clientsOf(subject),
      startMillis: times.length === 0 ? undefined : Math.max(...times),
    });
    const { keys, unmeasured } = concludeLoss(`Service ${name}`, loss, subject.main);
    for (const text of unmeasured) this.#note(subject.id, text);
    this.#dependencies.set(edge, {
      service: name,
      ...(namespace !== subject.sample.metadata.namespace && { namespace: namespace! }),
      ...(edge.port !== undefined && edge.service.spec.ports?.length !== 1 && { port: edge.port }),
      ...keys,
    });
  }

  #behavioursOf(findings: Findings, resources: ReadonlyMap<string, ResourceUse>): readonly Behaviour[] {
    const { subject, starts } = findings;
    const { id, main, sample } = subject;
    for (const text of this.#graph.others.get(id) ?? []) this.#note(id, `it connects to ${text}`);
    const entry = (container: Container, keys: Behaviour): readonly Behaviour[] => {
      const measured = this.#imageOf(container);
      return measured === undefined ? [] : [{ workload: id, container: container.name, ...keys, measured }];
    };
    const lasting = lastingContainers(sample).flatMap((container) => {
      const use = resources.get(containerKey(id, container.name));
      if (use === undefined)
        this.#note(id, `the CPU time and memory of container ${container.name}, which was not running`);
      if (container.name !== main.name)
        this.#note(
          id,
          `the start and stop of container ${container.name}, whose connections count as those of ${main.name}`,
        );
      return entry(container, {
        ...(use && {
          cpu: `${Math.max(1, Math.round(1000 * use.idleCpus))}m`,
          memory: `${Math.max(1, Math.ceil(use.memoryBytes / mebibyte))}Mi`,
        }),
        ...(container.name === main.name && this.#mainKeysOf(findings, use)),
      });
    });
    const inits = (sample.spec.initContainers ?? []).flatMap((container) => {
      const times = starts.flatMap(({ initMillis }) => initMillis.get(container.name) ?? []);
      return times.length === 0 ? [] : entry(container, { exit: { after: rangeText(times), code: 0 } });
    });
    return [...lasting, ...inits];
  }

  #mainKeysOf({ subject, starts, stops }: Findings, use: ResourceUse | undefined): Behaviour {
    const { id, main, sample } = subject;
    const graceMillis = 1000 * (sample.spec.terminationGracePeriodSeconds ?? 30) - preStopMillisOf(main);
    const stop = stops.length === 0 ? undefined : concludeStop(stops, graceMillis);
    for (const text of stop?.unmeasured ?? []) this.#note(id, text);
    const clients = this.#clientsOf(subject);
    if (clients.length === 0)
      this.#note(id, 'its requests, because no HTTP client in `workload.service` reaches it');
    const costs = clients.flatMap((client) => use?.requestMillis.get(client) ?? []);
    const mean = sum(costs) / costs.length;
    return {
      ...(starts.length > 0 && concludeStart(starts)),
      ...stop?.keys,
      ...(mean >= 0.005 && { serve: { cpu: `${Number(mean.toFixed(2))}ms` } }),
      'depends-on': [...this.#dependencies].flatMap(([{ caller }, dependency]) =>
        caller === id ? dependency : [],
      ),
    };
  }

  /** Returns the clients whose requests can reach a workload. */
  #clientsOf({ id }: Subject): readonly ServiceTarget[] {
    const application = this.#application;
    return application.clients.filter(({ name, namespace = 'default' }) => {
      const service = application.state.get(services, namespace, name);
      const first = application.state
        .list(pods)
        .filter((pod) => service !== undefined && selects(service, pod));
      return this.#graph.reach(first.map((pod) => application.idOf(pod))).has(id);
    });
  }

  async #updateGraph(): Promise<void> {
    const { nodes, state } = this.#application;
    this.#graph.add(await takeConnections(nodes), this.#owners, state.list(services));
  }

  #imageOf({ image = '' }: Container): Behaviour['measured'] {
    const found = this.#application.live.images.find((one) => one.image === image);
    return found === undefined || found.source === 'stand-in' ? undefined : { image, digest: found.digest };
  }

  #note(id: string, text: string): void {
    this.#unmeasured.add(`${id}: ${text}`);
  }
}
