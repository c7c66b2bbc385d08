/**
 * What an extension's actions and workloads can do to the application: send requests, set probes and add to the chain.
 *
 * Invariants:
 * - A promise settles in an event of the extension's own process.
 */

import { decodeUtf8, encodeUtf8, readAllBytes } from '../../../src/base/bytes.ts';
import type { Clock } from '../../../src/platform/clock.ts';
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
  'method',
  'path',
  'headers',
  'body',
  'timeoutMillis',
];

export function clusterAccess(
  cluster: Cluster,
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
        method = 'GET',
        path = '/',
        headers = {},
        body = '',
        timeoutMillis = 1000,
        ...to
      } = options;
      const unknown = Object.keys(options).find((key) => !requestKeys.includes(key));
      if (unknown !== undefined || typeof to.service !== 'string' || !(timeoutMillis > 0))
        throw new Error(
          `invalid request ${JSON.stringify(options)}: expected a service, a positive timeout, and only the keys ${requestKeys.join(', ')}`,
        );
      const named = Object.entries({ host: to.service, ...headers }).map(([key, one]) => [
        key.toLowerCase(),
        one,
      ]);
      const sent = { method, path, headers: Object.fromEntries(named), body: encodeUtf8(body) };
      const pending = cluster.requests.fetch(from && find(from), to, sent);
      const response = await awaitResponse(pending, clock, { timeoutMillis });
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
