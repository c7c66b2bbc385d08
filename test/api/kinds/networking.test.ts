import { describe } from 'vitest';

import { ingressClasses } from '../../../src/api/kinds/ingressclasses.ts';
import { ingresses } from '../../../src/api/kinds/ingresses.ts';
import { ipAddresses } from '../../../src/api/kinds/ipaddresses.ts';
import { networkPolicies } from '../../../src/api/kinds/networkpolicies.ts';
import { serviceCidrs } from '../../../src/api/kinds/servicecidrs.ts';
import { testKind } from './kind-cases.ts';
import type { Snippet } from './kind-cases.ts';

const service = { name: 's', port: { number: 80 } };

describe('ingresses', () => {
  const withPath = (path: Snippet): Snippet => ({
    spec: { rules: [{ http: { paths: [{ pathType: 'Exact', path: '/', backend: { service }, ...path }] } }] },
  });
  const at = 'spec.rules[0].http.paths[0]';
  testKind(ingresses, {
    accepts: [
      { spec: { defaultBackend: { resource: { kind: 'Bucket', name: 'b' } } } },
      withPath({ pathType: 'ImplementationSpecific', path: '' }),
      { spec: { defaultBackend: { service }, rules: [{ host: '*.a.com' }], tls: [{ hosts: ['*.a.com'] }] } },
    ],
    rejects: [
      [{ spec: {} }, 'spec: Invalid value: null: either `defaultBackend` or `rules` must be specified'],
      [withPath({ pathType: undefined }), `${at}.pathType: Required value: pathType must be specified`],
      [
        withPath({ path: 'a//b/..' }),
        `${at}.path: Invalid value: "a//b/..": must be an absolute path`,
        `${at}.path: Invalid value: "a//b/..": must not contain '//'`,
        `${at}.path: Invalid value: "a//b/..": cannot end with '/..'`,
      ],
      [
        withPath({ pathType: 'Regex', backend: { service: { name: '' } } }),
        `${at}.pathType: Unsupported value: "Regex": supported values: "Exact", "ImplementationSpecific", "Prefix"`,
        `${at}.backend.service.name: Required value`,
        `${at}.backend: Required value: port name or number is required`,
      ],
      [
        { spec: { rules: [{ host: '10.0.0.1' }, { host: 'a.*' }] } },
        'spec.rules[0].host: Invalid value: "10.0.0.1": must be a DNS name, not an IP address',
        'spec.rules[1].host: Invalid value: "a.*": a wildcard DNS-1123 subdomain must start with ...',
      ],
      [
        {
          metadata: { annotations: { 'kubernetes.io/ingress.class': 'a' } },
          spec: { ingressClassName: 'b', defaultBackend: { service } },
        },
        'annotations.kubernetes.io/ingress.class: Invalid value: "a": must match `ingressClassName` when both are specified',
      ],
    ],
    defaults: [[withPath({}), { metadata: { generation: 1 }, status: { loadBalancer: {} } }]],
    rows: [
      [withPath({}), ['x', '<none>', '*', '', '80', '60s']],
      [
        { spec: { rules: ['a', 'b', 'c', 'd', 'e'].map((host) => ({ host })), tls: [{}] } },
        ['x', '<none>', 'a,b,c + 2 more...', '', '80, 443', '60s'],
      ],
    ],
  });

  const parameters = { kind: 'X', name: 'y' };
  testKind(ingressClasses, {
    accepts: [
      { spec: { controller: 'ex.io/c', parameters } },
      { spec: { controller: 'ex.io/c', parameters: { ...parameters, scope: 'Namespace', namespace: 'n' } } },
    ],
    rejects: [
      [
        { spec: { controller: 'ex.io/ ', parameters: { kind: 'X', name: '', namespace: 'n' } } },
        'spec.controller: Invalid value: " ": Invalid path (regex used ...',
        'spec.parameters.name: Required value',
        "spec.parameters.namespace: Forbidden: `parameters.scope` is set to 'Cluster'",
      ],
    ],
    changes: [
      [
        { spec: { controller: 'a/b' } },
        { spec: { controller: 'a/c' } },
        'spec.controller: Invalid value: "a/c": field is immutable',
      ],
    ],
    rows: [[{ spec: { controller: 'a/b', parameters } }, ['x', 'a/b', 'X/y', '60s']]],
  });
});

describe('network policies', () => {
  const from = (peer: Snippet): Snippet => ({ spec: { ingress: [{ from: [peer] }] } });
  const block = 'spec.ingress[0].from[0].ipBlock';
  testKind(networkPolicies, {
    accepts: [from({ podSelector: {} }), from({ ipBlock: { cidr: '10.0.0.0/8', except: ['10.1.0.0/16'] } })],
    rejects: [
      [from({}), 'spec.ingress[0].from[0]: Required value: must specify a peer'],
      [
        from({
          ipBlock: { cidr: '10.0.0.0/8', except: ['11.0.0.0/16', '10.0.0.0/8', 'x'] },
          podSelector: {},
        }),
        `${block}.except[0]: Invalid value: "11.0.0.0/16": must be a strict subset of \`cidr\``,
        `${block}.except[1]: Invalid value: "10.0.0.0/8": must be a strict subset of \`cidr\``,
        `${block}.except[2]: Invalid value: "x": must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)`,
        'spec.ingress[0].from[0]: Forbidden: may not specify both ipBlock and another peer',
      ],
      [
        { spec: { egress: [{ ports: [{ port: 80, endPort: 70 }, { endPort: 1 }, { protocol: 'X' }] }] } },
        'spec.egress[0].ports[0].endPort: Invalid value: 80: must be greater than or equal to `port`',
        'spec.egress[0].ports[1].endPort: Invalid value: 1: may not be specified when `port` is not specified',
        'spec.egress[0].ports[2].protocol: Unsupported value: "X": supported values: "TCP", "UDP", "SCTP"',
      ],
    ],
    defaults: [
      [{ spec: { egress: [{ ports: [{ port: 1 }] }] } }, { spec: { policyTypes: ['Ingress', 'Egress'] } }],
      [{ spec: { ingress: [{ ports: [{ port: 1 }] }] } }, { spec: { policyTypes: ['Ingress'] } }],
    ],
    rows: [
      [{ spec: {} }, ['x', '<none>', '60s']],
      [{ spec: { podSelector: { matchLabels: { a: 'b' } } } }, ['x', 'a=b', '60s']],
    ],
  });
});

describe('addresses', () => {
  const parentRef = { resource: 'services', namespace: 'default', name: 'web' };
  testKind(ipAddresses, {
    accepts: [{ metadata: { name: '10.0.0.1' }, spec: { parentRef } }],
    rejects: [
      [
        { metadata: { name: '2001:DB8::1' }, spec: {} },
        'metadata.name: Invalid value: "2001:DB8::1": must be in canonical form ("2001:db8::1")',
        'spec.parentRef: Required value',
      ],
    ],
    rows: [[{ spec: { parentRef } }, ['x', 'services/default/web', '60s']]],
  });
  const cidrs = (...blocks: readonly string[]): Snippet => ({ spec: { cidrs: blocks } });
  testKind(serviceCidrs, {
    accepts: [cidrs('10.0.0.0/16', '2001:db8::/64')],
    rejects: [
      [cidrs(), 'spec.cidrs: Required value: at least one CIDR required'],
      [
        cidrs('10.0.0.0/16', '10.1.0.0/16'),
        'spec.cidrs: Invalid value: ["10.0.0.0/16","10.1.0.0/16"]: may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64',
      ],
    ],
    changes: [
      [cidrs('10.0.0.0/16'), cidrs('10.0.0.0/16', '2001:db8::/64')],
      [
        cidrs('10.0.0.0/16'),
        cidrs('10.1.0.0/16'),
        'spec.cidrs[0]: Invalid value: "10.1.0.0/16": field is immutable',
      ],
    ],
    rows: [[cidrs('10.0.0.0/16', '2001:db8::/64'), ['x', '10.0.0.0/16,2001:db8::/64', '60s']]],
  });
});
