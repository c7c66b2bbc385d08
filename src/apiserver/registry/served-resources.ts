import { apiVersionOf } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { builtinResources } from '../../api/meta/resources.ts';
import type { CheckCertificateRequest } from '../../platform/credentials.ts';
import { AddressRange } from '../services/address-range.ts';
import { withServiceFamilies } from '../services/service-families.ts';
import { withLoopbackEndpoints } from './loopback-endpoints.ts';
import { withoutPrivilegedPods } from './no-privileged-pods.ts';
import { withSignedRequests } from './signed-requests.ts';

export interface ServedResourcesOptions {
  /** The CIDRs that cluster IPs are allocated from: one, or one per IP family for dual-stack services. */
  readonly serviceCidrs: readonly string[];
  /** Group versions that are not served, such as `batch/v1`. Only those of `optionalGroups` may be listed. */
  readonly disabledGroupVersions?: ReadonlySet<string>;
  /** Validates the PEM request of a CertificateSigningRequest. If unset, it is accepted unchecked. */
  readonly checkCertificateRequest?: CheckCertificateRequest;
  /** Whether the whole cluster runs on this machine, with loopback addresses for pods. Defaults to false. */
  readonly isOnOneMachine?: boolean;
  /** Allows privileged containers. Defaults to true. */
  readonly allowPrivileged?: boolean;
}

/** The groups that the server itself does not depend on, and that can be disabled. */
export const optionalGroups: ReadonlySet<string> = new Set([
  'apps',
  'autoscaling',
  'batch',
  'events.k8s.io',
  'metrics.k8s.io',
  'policy',
  'resource.k8s.io',
]);

/** Returns the built-in resources, adapted to the cluster's configuration. */
export function servedResources(options: ServedResourcesOptions): readonly Resource[] {
  const { serviceCidrs, checkCertificateRequest, isOnOneMachine, allowPrivileged, disabledGroupVersions } =
    options;
  const families = serviceCidrs.map((cidr) => new AddressRange(cidr).family);
  let resources = withServiceFamilies(builtinResources, families);
  if (disabledGroupVersions !== undefined)
    resources = resources.filter((one) => !disabledGroupVersions.has(apiVersionOf(one)));
  if (checkCertificateRequest !== undefined)
    resources = withSignedRequests(resources, checkCertificateRequest);
  if (isOnOneMachine === true) resources = withLoopbackEndpoints(resources);
  return allowPrivileged === false ? withoutPrivilegedPods(resources) : resources;
}
