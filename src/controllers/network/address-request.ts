/** Reads the address that a load balancer requests. Existing manifests use the annotations of other implementations. */

import type { Service } from '../../api/types/service.ts';

const metalLb = (name: string): readonly string[] => [`metallb.io/${name}`, `metallb.universe.tf/${name}`];
/** Each has a list of addresses, separated by commas. */
const addressAnnotations = [
  ...metalLb('loadBalancerIPs'),
  'kube-vip.io/loadbalancerIPs',
  'lbipam.cilium.io/ips',
  'io.cilium/lb-ipam-ips',
  'projectcalico.org/loadBalancerIPs',
];
const unsupported = [
  {
    keys: [...metalLb('allow-shared-ip'), 'lbipam.cilium.io/sharing-key', 'io.cilium/lb-ipam-sharing-key'],
    reason: 'Services share an address only if they request it',
  },
  {
    keys: ['lbipam.cilium.io/sharing-cross-namespace', 'io.cilium/lb-ipam-sharing-cross-namespace'],
    reason: "namespaces share only the API's virtual IP",
  },
  {
    keys: [...metalLb('address-pool'), 'projectcalico.org/ipv4pools'],
    reason: 'the cluster has at most one pool',
  },
];

export interface AddressRequest {
  /** Empty if the Service requests none. */
  readonly ip: string;
  /** The field or the annotation that has `ip`. */
  readonly source: string;
  /** What the Service requests in addition, and does not get. */
  readonly warnings: readonly string[];
}

export function addressRequestOf({ metadata: { annotations = {} }, spec }: Service): AddressRequest {
  const requests = [
    { source: 'loadBalancerIP', ip: spec.loadBalancerIP ?? '' },
    ...addressAnnotations.flatMap((key) =>
      (annotations[key]?.match(/[^\s,"[\]]+/g) ?? []).map((ip) => ({ source: `the annotation ${key}`, ip })),
    ),
  ].filter(({ ip }) => ip !== '');
  const { ip = '', source = '' } = requests.find((each) => !each.ip.includes(':')) ?? requests[0] ?? {};
  const other = requests.find((each) => each.ip !== ip);
  const warnings = [
    ...(other === undefined
      ? []
      : [`ignoring "${other.ip}" in ${other.source}, because a Service has one virtual IP`]),
    ...unsupported.flatMap(({ keys, reason }) =>
      keys
        .filter((key) => key in annotations)
        .map((key) => `ignoring the annotation ${key}, because ${reason}`),
    ),
  ];
  return { ip, source, warnings };
}
