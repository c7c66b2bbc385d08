import type { ApiObject, Condition, LabelSelector } from './meta.ts';

/** The NetworkPolicy kind of networking.k8s.io/v1. */
export interface NetworkPolicy extends ApiObject {
  readonly spec?: {
    readonly podSelector?: LabelSelector;
    readonly policyTypes?: readonly ('Ingress' | 'Egress')[];
    readonly ingress?: readonly {
      readonly from?: readonly PolicyPeer[];
      readonly ports?: readonly PolicyPort[];
    }[];
    readonly egress?: readonly {
      readonly to?: readonly PolicyPeer[];
      readonly ports?: readonly PolicyPort[];
    }[];
  };
}

export interface PolicyPeer {
  readonly podSelector?: LabelSelector;
  readonly namespaceSelector?: LabelSelector;
  readonly ipBlock?: { readonly cidr: string; readonly except?: readonly string[] };
}

export interface PolicyPort {
  readonly protocol?: 'TCP' | 'UDP' | 'SCTP';
  /** A port number or the name of a container port. If absent, all ports match. */
  readonly port?: number | string;
  readonly endPort?: number;
}

/** The CIDRs from which Service addresses are allocated, at most one per IP family. */
export interface ServiceCidr extends ApiObject {
  readonly spec?: { readonly cidrs?: readonly string[] };
  readonly status?: { readonly conditions?: readonly Condition[] };
}

/** Records that an address is allocated to a Service. The name of the object is the address. */
export interface IpAddress extends ApiObject {
  readonly spec?: { readonly parentRef?: { readonly resource: string; readonly name: string } };
}
