import { expect, it } from 'vitest';

import type { Node } from '../../../src/api/types/node.ts';
import { validateServingRequest } from '../../../src/controllers/certificates/serving-approving.ts';

const requested = {
  commonName: 'system:node:n1',
  organizations: ['system:nodes'],
  dnsNames: ['n1'],
  emailAddresses: [],
  uris: [],
  ipAddresses: ['10.0.0.1'],
};
const node = (name: string, address: string): Node =>
  ({
    metadata: { name },
    spec: {},
    status: { addresses: [{ type: 'InternalIP', address }] },
  }) as unknown as Node;

it.each([
  [requested, 'system:node:n1', [node('n1', '10.0.0.1'), node('n2', '10.0.0.2')], undefined],
  [requested, 'system:node:n2', [], /system:node:n2 requested a certificate for system:node:n1/],
  [
    { ...requested, dnsNames: ['n1', 'kubernetes'] },
    'system:node:n1',
    [],
    /kubernetes is not the node's name/,
  ],
  [requested, 'system:node:n1', [node('n2', '10.0.0.1')], /10.0.0.1 is the address of n2/],
  [
    { ...requested, commonName: 'system:node:kubernetes.default.svc', dnsNames: ['kubernetes.default.svc'] },
    'system:node:kubernetes.default.svc',
    [],
    /a name of the API server/,
  ],
])("approves only a node's own name and addresses", (request, username, nodes, problem) => {
  const found = validateServingRequest(request, username, nodes);
  if (problem === undefined) expect(found).toBeUndefined();
  else expect(found).toMatch(problem);
});
