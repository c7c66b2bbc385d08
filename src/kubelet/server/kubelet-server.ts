import type { ResourceList } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import { dictionary } from '../../base/dictionary.ts';
import { Metrics } from '../../base/metrics.ts';
import { percentDecoded } from '../../base/percent.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { Lister } from '../../client/informer.ts';
import { addContainmentMetrics } from '../../platform/containment.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import { metricsResponse, serveMetricsPage, type Collector } from '../../platform/metrics-page.ts';
import type { Address, Listener } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { runInContainer } from '../container/command.ts';
import { containFailure } from '../failures.ts';
import type { ActivityMeter } from '../node/activity.ts';
import { podUsages } from '../node/usage.ts';
import type { MachineUsage } from '../node/usage.ts';
import { measureEmptyDirs } from '../pod/storage.ts';
import type { EmptyDir } from '../pod/storage.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { KubeletAccess, type KubeletRevocations } from './access.ts';
import { jsonResponse, textResponse } from './responses.ts';
import { containerLogs } from './container-logs.ts';
import { activityMetrics } from './activity-metrics.ts';
import { containerMetrics } from './container-metrics.ts';
import { serveNodeLogs } from './node-logs.ts';
import { probeMetrics, type ProbedPod } from './probe-metrics.ts';
import { resourceMetrics } from './resource-metrics.ts';
import { stateMetrics, type PodWithVolumes } from './state-metrics.ts';
import { statsSummary } from './stats-summary.ts';
import { StreamServer } from './stream-server.ts';
import { UsedDirectories } from '../volumes/used-directories.ts';

export interface KubeletServerOptions {
  readonly nodeName: string;
  readonly client: ApiClient;
  readonly listen: Address;
  readonly tls: 'mutual' | 'none';
  readonly runtime: Runtime;
  readonly pods: Lister<Pod>;
  /** Absent if the runtime uses no cgroups. */
  readonly activity?: ActivityMeter | undefined;
  readonly machineUsage: (() => MachineUsage) | undefined;
  /** The node's capacity. */
  readonly capacity: ResourceList;
  /** The kubelet's data directory. `/stats/summary` reports the usage of its file system. */
  readonly directory: string;
  /** The directory that `/logs` serves. */
  readonly logRoot?: string | undefined;
  /** The KubeletConfiguration that `/configz` serves. */
  readonly configuration: object;
  /** The metrics of the other components in this process, which `/metrics` serves too. */
  readonly componentMetrics?: ReadonlyMap<string, Collector> | undefined;
  readonly revocations?: KubeletRevocations | undefined;
}

/** The timeout of a command run through `/run`. */
const runMillisMax = 60_000;

/** A request with its parsed path and query. */
interface RouteRequest {
  readonly request: HttpServerRequest;
  /** The path segments after the first. */
  readonly segments: readonly string[];
  readonly query: URLSearchParams;
}

type Route = (routeRequest: RouteRequest) => HttpResponse | Promise<HttpResponse>;

/**
 * The kubelet's HTTP API, with upstream's paths and formats. It serves logs, exec, attach and port forwarding
 * to the API server, and metrics to scrapers. With mutual TLS, every path except `/healthz` requires
 * authorization (access.ts).
 */
export class KubeletServer {
  /** Returns the pods with their probe counts and volumes. There are none until the pods have workers. */
  workers: () => readonly (ProbedPod & PodWithVolumes)[] = () => [];
  /** Returns the emptyDirs of a pod. There are none until the pods have workers. */
  emptyDirsOf: (podUid: string) => readonly EmptyDir[] = () => [];
  readonly #platform: Platform;
  readonly #options: KubeletServerOptions;
  readonly #streams: StreamServer;
  readonly #access: KubeletAccess;
  readonly #metrics = new Metrics();
  /** GET handlers, by the first path segment. */
  readonly #routes: Readonly<Record<string, Route>>;

  constructor(platform: Platform, options: KubeletServerOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#streams = new StreamServer(platform, options);
    this.#access = new KubeletAccess(platform, options.client, options.nodeName, options.revocations?.gate);
    addContainmentMetrics(this.#metrics, platform.containment);
    const { runtime, pods, configuration, revocations } = options;
    const usedDirectories = new UsedDirectories(platform, `${options.directory}/used-volumes`);
    this.#routes = dictionary<Route>({
      pods: () => jsonResponse(podList(pods.list())),
      runningpods: () => this.#runningPods(),
      errors: () => jsonResponse(platform.lastingErrors?.list() ?? []),
      localvolumes: async () => jsonResponse(await usedDirectories.listProvisioned()),
      configz: () => jsonResponse({ kubeletconfig: configuration }),
      revocations: ({ query }) =>
        revocations === undefined
          ? notFound
          : jsonResponse({ digest: revocations.confirm(query.get('digest') ?? '') }),
      stats: ({ segments: [which] }) => (which === 'summary' ? this.#summary() : notFound),
      metrics: ({ segments: [which], query }) => this.#serveMetrics(which, query),
      logs: ({ segments, query }) => serveNodeLogs(platform, options.logRoot, segments, query),
      containerLogs: ({ segments, query }) =>
        segments.length === 3
          ? containerLogs({ runtime, pods, nowMillis: platform.clock.wallMillis() }, segments, query)
          : notFound,
    });
  }

  /** Starts listening. Rejects with a NetworkError if the address cannot be bound. */
  async listen(): Promise<Listener> {
    const { listen, tls } = this.#options;
    return await this.#platform.network.http.serve(listen, (request) => this.handle(request), {
      tls,
      upgrades: true,
    });
  }

  async handle(request: HttpServerRequest): Promise<HttpResponse> {
    try {
      return await this.#route(request);
    } catch (error) {
      const fields = { method: request.method, path: request.path.split('?', 1)[0]! };
      return textResponse(500, `${containFailure(this.#platform, 'request', error, fields)}\n`);
    }
  }

  async #route(request: HttpServerRequest): Promise<HttpResponse> {
    const [path = '', text = ''] = request.path.split('?', 2);
    const [root = '', ...rest] = path.slice(1).split('/').map(percentDecoded);
    const segments = rest.at(-1) === '' ? rest.slice(0, -1) : rest;
    const query = new URLSearchParams(text);
    if (root === 'healthz') return textResponse(200, 'ok');
    const caller = this.#options.tls === 'mutual' ? await this.#access.authorize(request, root) : undefined;
    if (caller !== undefined && 'status' in caller) return caller;
    const response = await this.#serve(root, { request, segments, query });
    return caller === undefined ? response : this.#access.guard(caller, request, response);
  }

  async #serve(root: string, { request, segments, query }: RouteRequest): Promise<HttpResponse> {
    const stream = await this.#streams.handle(request, [root, ...segments], query);
    if (stream !== undefined) return stream;
    if (root === 'run' && request.method === 'POST') return await this.#run({ request, segments, query });
    if (request.method !== 'GET') return textResponse(405, 'method not allowed: expected GET\n');
    return (await this.#routes[root]?.({ request, segments, query })) ?? notFound;
  }

  /**
   * Serves the pods that are running according to the runtime, including any that were deleted from the API.
   */
  async #runningPods(): Promise<HttpResponse> {
    const { runtime } = this.#options;
    const containers = (await runtime.listContainers()).filter(({ state }) => state === 'Running');
    const running = (await runtime.listPodSandbox()).flatMap(({ id, config: { name, namespace, uid } }) => {
      const own = containers.filter(({ sandboxId }) => sandboxId === id);
      if (own.length === 0) return [];
      const spec = { containers: own.map(({ name: container, image }) => ({ name: container, image })) };
      return { metadata: { name, namespace, uid }, spec, status: {} };
    });
    return jsonResponse(podList(running));
  }

  async #summary(): Promise<HttpResponse> {
    const { nodeName, runtime, pods, machineUsage, directory } = this.#options;
    const { clock, files } = this.#platform;
    const usages = [];
    for (const usage of await podUsages(runtime, pods)) {
      const emptyDirs = await measureEmptyDirs(files, this.emptyDirsOf(usage.pod.metadata.uid));
      const worker = this.workers().find(({ pod }) => pod.metadata.uid === usage.pod.metadata.uid);
      usages.push({ ...usage, emptyDirs, volumes: worker?.volumeStates() ?? [] });
    }
    const diskSpace = await files.space(directory);
    return jsonResponse(statsSummary(nodeName, machineUsage?.(), diskSpace, usages, clock.wallMillis()));
  }

  async #serveMetrics(which: string | undefined, query: URLSearchParams): Promise<HttpResponse> {
    const { runtime, pods, machineUsage, capacity } = this.#options;
    if (which === 'resource') {
      const usages = await podUsages(runtime, pods);
      return metricsResponse(resourceMetrics(machineUsage?.(), usages, this.#platform.clock.wallMillis()));
    }
    if (which === 'cadvisor') {
      const usages = await podUsages(runtime, pods);
      const { activity, directory } = this.#options;
      return metricsResponse([
        ...containerMetrics(capacity, machineUsage?.(), usages, this.#platform.clock.wallMillis()),
        ...(activity === undefined
          ? []
          : activityMetrics(await activity.measure(pods.list()), await activity.measureNode(directory))),
      ]);
    }
    if (which === 'probes') return metricsResponse(probeMetrics(this.workers()));
    if (which !== undefined) return notFound;
    const collect: Collector = async () => [
      ...this.#metrics.collect(),
      ...(await stateMetrics(this.#platform.files, this.#options, this.workers())),
    ];
    const page = { name: 'kubelet', collect, host: this.#platform.metrics };
    return await serveMetricsPage({ ...page, others: this.#options.componentMetrics }, query);
  }

  /** Serves `POST /run/NS/POD/CONTAINER?cmd=ls`, which returns a command's output without streaming. */
  async #run({ segments, query }: RouteRequest): Promise<HttpResponse> {
    const { runtime, pods } = this.#options;
    const [namespace = '', name = '', container = ''] = segments;
    const pod = pods.get(`${namespace}/${name}`);
    const sandboxes = await runtime.listPodSandbox();
    const sandbox = sandboxes.find(({ config }) => config.uid === pod?.metadata.uid);
    const running = (await runtime.listContainers()).find(
      (each) => each.sandboxId === sandbox?.id && each.name === container && each.state === 'Running',
    );
    if (sandbox === undefined || running === undefined)
      return textResponse(404, `container not found ("${container}")\n`);
    const [program = '', ...args] = (query.get('cmd') ?? '').split(' ');
    if (program === '') return textResponse(400, 'missing command: specify one as in ?cmd=ls\n');
    const command = [program, ...args] as const;
    const { clock } = this.#platform;
    const { exitCode, output } = await runInContainer(clock, runtime, running.id, command, runMillisMax);
    return textResponse(exitCode === 0 ? 200 : 500, output);
  }
}

const notFound = textResponse(404, '404 page not found\n');

function podList(items: readonly object[]): object {
  return { kind: 'PodList', apiVersion: 'v1', metadata: {}, items };
}
