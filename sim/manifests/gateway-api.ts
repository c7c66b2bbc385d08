/** Applications have objects of the Gateway API, and expect the cluster to have its definitions. */

import { splitGroupVersion } from '../../src/api/meta/resource.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';

export const gatewayGroup = 'gateway.networking.k8s.io';
export const routeKinds = ['HTTPRoute', 'GRPCRoute', 'TLSRoute', 'TCPRoute', 'UDPRoute'];
const versions = ['v1', 'v1beta1', 'v1alpha3', 'v1alpha2'];

export function isGatewayObject({ apiVersion = '' }: Pick<ApiObject, 'apiVersion'>): boolean {
  return splitGroupVersion(apiVersion).group === gatewayGroup;
}

/** Returns a definition that accepts any fields. */
export function gatewayDefinitionOf(kind: string): NewObject<ApiObject> & { readonly spec: object } {
  const plural = `${kind.toLowerCase().replace(/cy$/, 'cie').replace(/s$/, 'se')}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: {
      name: `${plural}.${gatewayGroup}`,
      annotations: { 'api-approved.kubernetes.io': 'unapproved' },
    },
    spec: {
      group: gatewayGroup,
      scope: kind === 'GatewayClass' ? 'Cluster' : 'Namespaced',
      names: { kind, plural },
      versions: versions.map((name) => ({ name, served: true, storage: name === 'v1', schema })),
    },
  };
}
