/** A Service with a pod on each node, and clients that keep connecting to an address. */

import { isPodReady } from '../../src/api/pods/state.ts';
import type { Pod, PodSpec } from '../../src/api/types/pod.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { deployments, endpointSlices, pods, services } from '../../src/client/resources.ts';
import { embedFile } from '../../src/embed/embed-file.ts';
import type { HostProcess } from './host-process.ts';
import type { TestHost } from './test-host.ts';

export const webPort = 8080;
/** Perl that needs the module IO::Socket::INET. */
export const webProgram = `$s = IO::Socket::INET->new(LocalPort => ${webPort}, Listen => 1024) or die; $s->accept while 1`;
const namespace = 'default';

/** Its timeout is below TCP's first retransmission, so one lost packet fails a call, but a busy process does not. */
const callerProgram = embedFile(import.meta, 'service-caller.cjs');

/** The times are those of `Date.now()`, which all test hosts share. */
export interface Call {
  readonly startedAt: number;
  readonly endedAt: number;
  readonly isOk: boolean;
}

/** Opens ten TCP connections per second from a host, or from the network namespace of one of its pods. */
export class Caller {
  readonly calls: Call[] = [];
  readonly process: HostProcess;

  constructor(host: TestHost, address: string, port: number, pod?: Pod) {
    const enter = pod === undefined ? [] : ['nsenter', `--net=/run/netns/drydock0-${pod.metadata.uid}`];
    const command = [...enter, process.execPath, '-e', callerProgram, address, String(port)];
    let partial = '';
    this.process = host.start('env', command, (text) => {
      const lines = (partial + text).split('\n');
      partial = lines.pop()!;
      this.calls.push(
        ...lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as Call),
      );
    });
  }

  /** Whether the last 30 calls have succeeded, and have all started after `time`. */
  isSteadySince(time: number): boolean {
    return this.calls.slice(-30).filter(({ isOk, startedAt }) => isOk && startedAt > time).length === 30;
  }

  failuresSince(time: number): readonly Call[] {
    return this.calls.filter(({ isOk, endedAt }) => !isOk && endedAt > time);
  }
}

/** Returns the spec of a Deployment with three pods, which prefer different nodes. */
export function spreadDeployment(app: string, command: readonly string[]) {
  const selector = { matchLabels: { app } };
  const apart = {
    weight: 100,
    podAffinityTerm: { labelSelector: selector, topologyKey: 'kubernetes.io/hostname' },
  };
  const spec = {
    containers: [{ name: 'main', image: 'host', command }],
    affinity: { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [apart] } },
    terminationGracePeriodSeconds: 0,
  };
  return { replicas: 3, selector, template: { metadata: { labels: { app } }, spec } };
}

/** Creates the Deployment and the load balancer `web`, and returns its cluster IP. Three nodes must be ready. */
export async function createWebService(client: ApiClient, pod?: PodSpec): Promise<string> {
  const metadata = { name: 'web', namespace };
  const spread = spreadDeployment('web', ['perl', '-MIO::Socket::INET', '-e', webProgram]);
  const spec = { ...spread, template: { ...spread.template, spec: pod ?? spread.template.spec } };
  await client.resource(deployments).create({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec });
  const service = await client.resource(services).create({
    apiVersion: 'v1',
    kind: 'Service',
    metadata,
    spec: { type: 'LoadBalancer', selector: { app: 'web' }, ports: [{ port: webPort }] },
  });
  return service.spec.clusterIP!;
}

/** Returns the ready pods to which the Service `web` sends calls, by node. */
export async function servingWebPods(client: ApiClient): Promise<ReadonlyMap<string, Pod>> {
  const slices = await client.resource(endpointSlices).list({ namespace });
  const serving = slices.items
    .flatMap(({ endpoints }) => endpoints ?? [])
    .filter(({ conditions }) => conditions?.ready);
  const { items } = await client.resource(pods).list({ namespace, labelSelector: 'app=web' });
  const isServing = (pod: Pod): boolean =>
    serving.some(({ addresses }) => addresses[0] === pod.status?.podIP);
  return new Map(
    items.filter((pod) => isPodReady(pod) && isServing(pod)).map((pod) => [pod.spec.nodeName!, pod]),
  );
}
