/**
 * What an extension's actions and workloads can do to the application: send requests, set probes and add to the chain.
 *
 * Invariants:
 * - A promise settles in an event of the extension's own process.
 */

import { decodeUtf8, encodeUtf8, readAllBytes } from '../../../src/base/bytes.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { ServiceClient } from '../../checks/availability/service-client.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { probeKinds } from '../../cluster/containers/behaviour.ts';
import type { RunningContainer } from '../../cluster/containers/running-container.ts';
import { awaitResponse } from '../../cluster/guests/await-response.ts';
import type { ClusterAccess, ContainerName } from './extension.ts';

/** Returns the access of one action or workload, which runs on `clock`. */
export type OpenAccess = (subject: string, clock: Clock) => ClusterAccess;

const requestKeys = [
  'service',
  'namespace',
  'port',
  'from',
  'via',
  'method',
  'path',
  'headers',
  'body',
  'timeoutMillis',
];

export function clusterAccess(
  cluster: Cluster,
  clients: Pick<ServiceClient, 'fetch'>,
  chain: { explained(subject: string, text: string): void } | undefined,
): OpenAccess {
  const find = ({ pod, namespace = 'default', container }: ContainerName): RunningContainer => {
    const found = cluster.network
      .containers()
      .filter(({ facts }) => facts.pod === pod && facts.namespace === namespace)
      .find((one) => one.container.name === (container ?? one.pod.spec.containers[0]!.name));
    if (found !== undefined) return found;
    throw new Error(
      `Pod ${namespace}/${pod} has no running container${container ? ` ${container}` : ''}; choose one of state.containers()`,
    );
  };
  return (subject, clock) => ({
    async request(options) {
      const {
        from,
        via,
        method = 'GET',
        path,
        headers = {},
        body = '',
        // The default of a `service` client.
        timeoutMillis = 1000,
        ...to
      } = options;
      const unknown = Object.keys(options).find((key) => !requestKeys.includes(key));
      if (unknown !== undefined || typeof to.service !== 'string' || !(timeoutMillis > 0))
        throw new Error(
          `invalid request ${JSON.stringify(options)}: expected a service, a positive timeout, and only the keys ${requestKeys.join(', ')}`,
        );
      if (via !== undefined && (from ?? options.timeoutMillis) !== undefined)
        throw new Error(
          `invalid request ${JSON.stringify(options)}: with \`via\`, the client in workload.service is the sender and sets the timeout; remove \`from\` and \`timeoutMillis\``,
        );
      const named = Object.entries(headers).map(([key, one]) => [key.toLowerCase(), one] as const);
      const sent = { method, path, headers: Object.fromEntries(named), body: encodeUtf8(body) };
      const pending =
        via === undefined
          ? cluster.requests.fetch(from && find(from), to, {
              ...sent,
              path: path ?? '/',
              headers: { host: to.service, ...sent.headers },
            })
          : clients.fetch({ ...to, name: to.service, via }, sent);
      if (pending === undefined) {
        const { service: name, namespace, port } = to;
        const client = JSON.stringify({ name, namespace, port, via, host: sent.headers['host'], path });
        throw new Error(
          `no client has the Service and the route of a request with \`via\`; add ${client} to workload.service`,
        );
      }
      const response = await awaitResponse(pending, clock, via === undefined ? { timeoutMillis } : {});
      return { ...response, body: decodeUtf8(await readAllBytes(response.body, Infinity)) };
    },
    setProbe(name, probe, passes) {
      if (!probeKinds.includes(probe) || !['boolean', 'undefined'].includes(typeof passes))
        throw new Error(
          `invalid probe result: expected one of ${probeKinds.join(', ')}, and a boolean or undefined`,
        );
      const { model, container, facts } = find(name);
      if (model === undefined || container[`${probe}Probe`] === undefined)
        throw new Error(`container ${container.name} of Pod ${facts.pod} has no ${probe} probe; add one`);
      if (passes === false && probe !== 'readiness') cluster.network.state.failedByUser.add(facts.podUid);
      model.setProbe(probe, passes);
    },
    explain: (text) => chain?.explained(subject, String(text)),
  });
}
