/** Explains why a container of `drydock up` cannot bind a port that would be its own in a pod network. */

import { ApiError } from '../../api/meta/status.ts';
import { allContainers, allContainerStatuses } from '../../api/pods/all-containers.ts';
import type { Container, ContainerStatus, Pod } from '../../api/types/pod.ts';
import type { Service } from '../../api/types/service.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { EventRecorder } from '../../client/event-recorder.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import { keyOf } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import { createInformer } from '../../client/shared-informer.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ClusterPlan } from './cluster-plan.ts';
import { deleteExampleArguments } from './example.ts';

/** EADDRINUSE in the words of glibc, musl, Go, Node.js and Spring. */
const bindFailure = /address (already )?in use|EADDRINUSE|port \d+ \w+ already in use/i;
const logLinesMax = 50;
const logBytesMax = 64 * 1024;
/** A failure beyond this number is examined when its container fails again. */
const concurrentReadsMax = 16;

interface Cluster {
  readonly platform: Platform;
  readonly client: ApiClient;
  readonly plan: ClusterPlan;
}

/**
 * Prints a line and records an Event whenever a container fails with a busy port, until `signal` aborts. Only the
 * container's log shows that, because a program need not declare its ports.
 */
export async function reportPortConflicts(
  cluster: Cluster,
  signal: AbortSignal,
  print: (line: string) => void,
): Promise<void> {
  const { platform, client } = cluster;
  const events = new EventRecorder(platform, client, { component: 'drydock-up' });
  const pods = createInformer(client, platform, resources.pods);
  let reads = 0;
  pods.addHandler({
    updated(before, pod) {
      const known = new Set(allContainerStatuses(before.status).map(failureIdOf));
      for (const status of allContainerStatuses(pod.status)) {
        const id = failureIdOf(status);
        if (id === undefined || known.has(id) || reads >= concurrentReadsMax) continue;
        reads++;
        void findPortConflict(cluster, pod, status).then((message) => {
          reads--;
          if (message === undefined) return;
          events.record(pod, 'Warning', 'PortConflict', message);
          print(`pod ${keyOf(pod)}: ${message}`);
        });
      }
    },
  });
  await Promise.all([pods.run(signal), events.run(signal)]);
}

/** Returns the ID of the container that terminated last, if it failed. */
function failureIdOf({ state, lastState }: ContainerStatus): string | undefined {
  const terminated = state?.terminated ?? lastState?.terminated;
  return terminated?.exitCode === 0 ? undefined : terminated?.containerID;
}

async function findPortConflict(
  cluster: Cluster,
  pod: Pod,
  status: ContainerStatus,
): Promise<string | undefined> {
  const log = await readLogTail(cluster, pod, status);
  const container = allContainers(pod.spec).find(({ name }) => name === status.name);
  if (!bindFailure.test(log) || container === undefined) return undefined;
  try {
    return describePortConflict(
      container,
      log,
      (await cluster.client.resource(resources.services).list()).items,
    );
  } catch (error) {
    if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
    return describePortConflict(container, log, []);
  }
}

async function readLogTail(
  { platform, plan }: Cluster,
  { metadata }: Pod,
  { name, state }: ContainerStatus,
): Promise<string> {
  const previous = state?.terminated === undefined;
  const query = `container=${name}&previous=${previous}&tailLines=${logLinesMax}&limitBytes=${logBytesMax}`;
  const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}/log?${query}`;
  for (const { apiListen } of plan.servers) {
    const response = await tryHttpGet(platform, apiListen, path, { tls: 'mutual', timeoutMillis: 5000 });
    if (response?.status === 200) return response.text;
  }
  return '';
}

/** Returns the cause and the remedy. If the error in `log` names no port, the container's declared ports are the candidates. */
export function describePortConflict(
  { name, ports = [] }: Container,
  log: string,
  services: readonly Service[],
): string {
  const errorLines = log.split('\n').filter((line) => bindFailure.test(line));
  const withoutTimes = errorLines.join('\n').replaceAll(/\d\d:\d\d:\d\d/g, '');
  const logged = [...withoutTimes.matchAll(/(?::|port )(\d+)\b/gi)].map(([, port]) => Number(port));
  const candidates = logged.length > 0 ? logged : ports.map(({ containerPort }) => containerPort);
  const advice =
    `container ${name} failed to bind a port, because all pods and Services of \`drydock up\` share this machine's ports: ` +
    'make it listen on $POD_IP only, or on another port';
  for (const service of services) {
    const port = service.spec.ports?.find((each) => candidates.includes(each.port))?.port;
    if (port === undefined || (service.spec.clusterIP ?? 'None') === 'None') continue;
    const remedy =
      keyOf(service) === 'default/hello' ? `; \`kubectl ${deleteExampleArguments}\` frees it` : '';
    return `${advice}. The Service ${keyOf(service)} has port ${port}${remedy}`;
  }
  return advice;
}
