/** The route by which the pods of `drydock up` reach the API: the Service `kubernetes`, through their agent's relay. */

import type { ApiClient } from '../../client/api-client.ts';
import { httpGet } from '../../client/http-get.ts';
import { services } from '../../client/resources.ts';
import { formatAddress } from '../../cluster/address.ts';
import type { Platform } from '../../platform/platform.ts';
import { mapServiceAddress } from '../../proxy/service-address.ts';
import { tryBind } from '../ports.ts';
import type { ClusterPlan } from './cluster-plan.ts';
import type { Deadline } from './deadline.ts';

const httpsPort = 443;

/**
 * Gives the Service a port that the agents can bind: 443, or the cluster's base port if that needs root or another
 * program has it. Call it before the agents start. Rejects with ApiError or NetworkError.
 */
export async function chooseApiServicePort(client: ApiClient, { basePort }: ClusterPlan): Promise<void> {
  const service = await client.resource(services).get('kubernetes', 'default');
  const { clusterIP, ports: [current, ...others] = [] } = service.spec;
  const failure = await tryBind({ host: clusterIP!, port: httpsPort });
  const port = failure === undefined ? httpsPort : basePort;
  if (current?.port === port) return;
  const ports = [{ ...current, port }, ...others];
  await client.resource(services).update({ ...service, spec: { ...service.spec, ports } });
}

/** Waits until the API responds, with a valid certificate, at the address that each agent gives to its pods. */
export async function waitForApiService(
  platform: Platform,
  client: ApiClient,
  { agents }: ClusterPlan,
  deadline: Deadline,
  detail: (text: string) => void,
): Promise<void> {
  for (const { nodeName, serviceCidr, serviceBlock } of agents) {
    await deadline.until(`the Service kubernetes to respond through ${nodeName}`, detail, async () => {
      const { spec } = await client.resource(services).get('kubernetes', 'default');
      const host = mapServiceAddress(spec.clusterIP!, serviceCidr, serviceBlock);
      const address = { host, port: spec.ports![0]!.port };
      const { status } = await httpGet(platform, address, '/api', { tls: 'mutual', timeoutMillis: 2000 });
      detail(`${nodeName}: ${formatAddress(address)}`);
      return status === 200;
    });
  }
}
