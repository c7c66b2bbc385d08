import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import { nodes } from '../../../src/client/resources.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import {
  durationMillis,
  durationSchema,
  labelsSchema,
  objectSchema,
  type Schema,
} from '../../cluster/input/schema.ts';
import { policyKeys, type RawPolicy } from '../../cluster/load/request-policy.ts';
import { rateSchema, type Rate } from './client-rate.ts';
import { clientBoundsSchema, type Bounds } from '../metrics/bounds.ts';
import { serviceRoles, type ServiceRole } from '../../cluster/service-report.ts';
import { routes, type Route } from '../../cluster/traffic/network-policies.ts';
import { defaults } from '../../cluster/defaults.ts';

/** One entry of `workload.service`: a client that sends requests to a Service. */
export interface ServiceTarget extends RawPolicy {
  readonly name: string;
  /** Defaults to `default`. */
  readonly namespace?: string;
  /** The number or name of a port of the Service. Defaults to its first TCP port. */
  readonly port?: number | string;
  /** With `tcp`, a request of a real run only opens a connection. A simulation does not distinguish the two. */
  readonly protocol?: 'http' | 'tcp';
  /** The interval between requests. Defaults to 100 ms. */
  readonly every?: string;
  /** Instead of `every`, the requests per second of many independent clients. */
  readonly rate?: Rate;
  /** What selects the endpoint. Defaults to the proxy of the client's node. */
  readonly via?: Route;
  /** The URL that the client requests. Each part defaults to that of the first rule that leads to the Service. */
  readonly host?: string;
  readonly path?: string;
  /** The `workloadId` of the ingress controller, or `none`. By default, it is recognized by its name. */
  readonly controller?: string;
  /** How long a removed endpoint still receives requests. Its default depends on the route (route-delays.ts). */
  readonly delay?: string;
  /** How long an ingress or load balancer takes to use a new endpoint. Defaults to a stated `delay`. */
  readonly registration?: string;
  /** How long the load balancer keeps using a node that has failed. Defaults to 0. */
  readonly 'health-check'?: string;
  /** The labels of the nodes on which the callers run. Defaults to all nodes. */
  readonly nodes?: Readonly<Record<string, string>>;
  /** The number of pods that must be up for any of them to respond. */
  readonly quorum?: number;
  /** Each of them replaces the bound with the same name in `expect.bounds`. */
  readonly bounds?: Bounds;
  /** Exempts the Service from `expect.bounds`. */
  readonly role?: ServiceRole;
  /** The port to use if neither `port` nor a route names one. It is not part of the target's label. */
  readonly 'main-port'?: number;
}

/** The host of the clients that use an ingress controller or a load balancer. */
export const outsideHost = 'outside';

export function isOutside({ via = 'proxy' }: ServiceTarget): boolean {
  return via !== 'proxy';
}

/** Returns those of the `hosts` that have the labels of the client's `nodes`. */
export function callerNodes<H extends { readonly name: string }>(
  { nodes: matchLabels }: ServiceTarget,
  hosts: readonly H[],
  state: ClusterState,
): readonly H[] {
  if (matchLabels === undefined) return hosts;
  return hosts.filter(({ name }) =>
    matchesLabelSelector({ matchLabels }, state.get(nodes, undefined, name)?.metadata.labels),
  );
}

const targetsMax = 200;

export const serviceWorkloadSchema: Schema = {
  type: 'array',
  minItems: 1,
  maxItems: targetsMax,
  description: `a list of 1 to ${targetsMax} Services, such as \`[{name: web}]\``,
  items: objectSchema(
    {
      name: { type: 'string', minLength: 1 },
      namespace: { type: 'string', minLength: 1 },
      port: { type: ['integer', 'string'], description: 'the number or name of a port of the Service' },
      protocol: { enum: ['http', 'tcp'] },
      every: durationSchema,
      rate: rateSchema,
      ...policyKeys,
      via: { enum: routes },
      host: { type: 'string', minLength: 1 },
      path: { type: 'string', pattern: '^/', description: 'a path such as /cart' },
      controller: {
        type: 'string',
        pattern: '^(none|[^/]+/[^/]+/[^/]+)$',
        description: 'KIND/NAMESPACE/NAME, such as Deployment/edge/proxy, or `none`',
      },
      delay: durationSchema,
      registration: durationSchema,
      'health-check': durationSchema,
      nodes: labelsSchema,
      quorum: { type: 'integer', minimum: 1 },
      bounds: clientBoundsSchema,
      role: { enum: serviceRoles },
      'main-port': { type: 'integer', minimum: 1 },
    },
    ['name'],
  ),
};

export function everyMillisOf({ every = defaults.every }: ServiceTarget): number {
  return durationMillis(every);
}

export function timeoutMillisOf({ timeout = defaults.timeout }: ServiceTarget): number {
  return durationMillis(timeout);
}

/** Returns the name of a target in reports. */
export function targetLabel({
  name,
  namespace = 'default',
  port,
  host = '',
  path = '',
}: ServiceTarget): string {
  const url = host + path;
  return `${namespace}/${name}${port === undefined ? '' : `:${port}`}${url && ` (${url})`}`;
}

export function isService(object: NewObject<ApiObject>): object is NewObject<Service> {
  return object.apiVersion === 'v1' && object.kind === 'Service';
}

/** Returns the port to which the client sends its requests, or the reason why it cannot test the Service. */
export function testedPort(
  { spec }: Pick<Service, 'spec'>,
  wanted?: number | string,
): Result<ServicePort, string> {
  if (spec.type === 'ExternalName') return err('it is an ExternalName, which points outside the cluster');
  if (Object.keys(spec.selector ?? {}).length === 0) return err('it has no selector, so no pods serve it');
  const ports = (spec.ports ?? []).filter((port) => wanted === undefined || isPort(port, wanted));
  if (ports.length === 0) return err(wanted === undefined ? 'it has no ports' : `it has no port ${wanted}`);
  const tcp = ports.find(({ protocol }) => (protocol ?? 'TCP') === 'TCP');
  return tcp === undefined ? err('it has no TCP port, and only TCP is simulated') : ok(tcp);
}

export function isPort({ port, name }: ServicePort, wanted: number | string): boolean {
  return port === wanted || name === wanted;
}
