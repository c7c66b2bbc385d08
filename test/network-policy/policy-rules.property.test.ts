import { deepStrictEqual } from 'node:assert';

import * as fc from 'fast-check';
import { it } from 'vitest';

import { policyObjects, replyObjects } from '../../src/network-policy/policy-rules.ts';
import { PolicyTable } from '../../src/network-policy/policy-table.ts';
import { isInCidr, NftModel } from '../linux/nft-model.ts';
import { propertyRuns } from '../thorough.ts';

const optional = (fields) => fc.record(fields, { requiredKeys: [] });
const few = (item, maxLength = 2) => fc.array(item, { maxLength });
const names = fc.constantFrom('a', 'a', 'b');
const namespaces = ['a', 'b'].map((name) => ({ metadata: { name, labels: { name } } }));
const selectors = fc.oneof(
  fc.constant({}),
  names.map((name) => ({ matchLabels: { name } })),
);
const protocols = fc.constantFrom(undefined, 'TCP', 'UDP');
const blocks = fc
  .constantFrom(
    { cidr: '0.0.0.0/0' },
    { cidr: '10.0.0.0/30', except: ['10.0.0.1/32'] },
    { cidr: '10.0.0.0/8', except: ['10.0.0.2/31', '10.0.0.3/32'] },
    { cidr: 'fd00::/64', except: ['fd00::2/128'] },
  )
  .map((ipBlock) => ({ ipBlock }));
const peers = fc.oneof(
  blocks,
  fc.record({ podSelector: selectors }),
  fc.record(
    { namespaceSelector: selectors, podSelector: selectors },
    { requiredKeys: ['namespaceSelector'] },
  ),
);
const ports = fc
  .tuple(
    protocols,
    fc.constantFrom({}, { port: 80 }, { port: 81, endPort: 82 }, { port: 'web' }, { port: 'web' }),
  )
  .map(([protocol, port]) => ({ protocol, ...port }));
/** With this many ports, a rule gets a chain of its own. */
const padding = Array.from({ length: 65 }, (_, i) => ({ port: 1000 + i }));
const portLists = fc.oneof(
  { weight: 20, arbitrary: few(ports) },
  few(ports).map((list) => [...list, ...padding]),
);
const specs = optional({
  podSelector: selectors,
  policyTypes: fc.subarray(['Ingress', 'Egress'], { minLength: 1 }),
  ingress: few(optional({ from: few(peers), ports: portLists })),
  egress: few(optional({ to: few(peers), ports: portLists })),
});
const podDrafts = fc.record({
  namespace: names,
  name: names,
  nodeName: fc.constantFrom('here', 'here', 'there'),
  state: fc.constantFrom(
    'Running',
    'Running',
    'Running',
    'Running',
    'Pending',
    'Succeeded',
    'Failed',
    'hostNetwork',
  ),
  port: fc.record({ name: fc.constant('web'), containerPort: fc.constantFrom(80, 82), protocol: protocols }),
  listener: fc.constantFrom('container', 'sidecar', 'init'),
});
const clusters = fc.record({
  pods: fc.tuple(podDrafts, podDrafts, podDrafts),
  policies: fc.array(fc.record({ namespace: names, spec: specs }), { minLength: 1, maxLength: 2 }),
});
const addressesOf = (i) => [`10.0.0.${i + 1}`, `fd00::${i + 1}`];

function inputsOf({ pods, policies }) {
  return {
    namespaces,
    policies: policies.map(({ namespace, spec }, i) => ({ metadata: { namespace, name: `p${i}` }, spec })),
    pods: pods.map(({ namespace, name, nodeName, state, port, listener }, i) => {
      const portsOf = (kind) => (kind === listener ? { ports: [port] } : {});
      const hostNetwork = state === 'hostNetwork';
      const initContainers = [portsOf('init'), { ...portsOf('sidecar'), restartPolicy: 'Always' }];
      return {
        metadata: { namespace, name: `pod-${i}`, labels: { name } },
        spec: { nodeName, hostNetwork, containers: [portsOf('container')], initContainers },
        status: { phase: hostNetwork ? 'Running' : state, podIPs: addressesOf(i).map((ip) => ({ ip })) },
      };
    }),
  };
}

const selects = (selector, name) => (selector?.matchLabels?.name ?? name) === name;
const anyOrEmpty = (list, test) => !list?.length || list.some(test);

/** The meaning of NetworkPolicies, for the ends of a connection that are on this node. */
function isAllowed({ pods, policies }, { saddr, daddr, dport, l4proto }) {
  const podAt = (ip) =>
    pods.find(({ state }, i) => addressesOf(i).includes(ip) && ['Running', 'Pending'].includes(state));
  const hasProtocol = ({ protocol = 'TCP' }) => protocol.toLowerCase() === l4proto;
  const server = podAt(daddr);
  const hasPort = ({ port = dport, endPort = port }) =>
    port === 'web'
      ? server?.port.containerPort === dport && hasProtocol(server.port) && server.listener !== 'init'
      : port <= dport && dport <= endPort;
  const isPeer = ({ ipBlock, podSelector, namespaceSelector }, ip, namespace) => {
    if (ipBlock) return isInCidr(ip, ipBlock.cidr) && !ipBlock.except?.some((cidr) => isInCidr(ip, cidr));
    const pod = podAt(ip);
    return (
      pod &&
      selects(podSelector, pod.name) &&
      (namespaceSelector ? selects(namespaceSelector, pod.namespace) : pod.namespace === namespace)
    );
  };
  const permits = (type, pod, other) =>
    pod?.nodeName !== 'here' ||
    anyOrEmpty(
      policies.filter(
        ({ namespace, spec }) =>
          namespace === pod.namespace &&
          selects(spec.podSelector, pod.name) &&
          (spec.policyTypes?.includes(type) ?? (type === 'Ingress' || spec.egress?.length > 0)),
      ),
      ({ namespace, spec }) =>
        spec[type.toLowerCase()]?.some(
          (rule) =>
            anyOrEmpty(rule.from ?? rule.to, (peer) => isPeer(peer, other, namespace)) &&
            anyOrEmpty(rule.ports, (port) => hasProtocol(port) && hasPort(port)),
        ),
    );
  return permits('Egress', podAt(saddr), daddr) && permits('Ingress', server, saddr);
}

/** Returns the kernel after a PolicyTable has applied each state. */
async function enforce(states, checksEveryPacket) {
  const scripts = [];
  const table = new PolicyTable(
    { clock: { setTimer() {} } },
    { nft: async (script) => scripts.push(script), run: async () => 'chain forward-reply-ingress' },
  );
  if (checksEveryPacket) await table.resume();
  for (const inputs of states.map(inputsOf))
    await table.apply(policyObjects(inputs, 'here'), () => replyObjects(inputs, 'here'));
  return new NftModel().apply(scripts.join('\n'));
}

/** The fourth address belongs to no pod. */
const ends = [
  [0, 1],
  [1, 2],
  [2, 0],
  [0, 3],
  [3, 1],
];

it('passes exactly the connections that the policies allow, and after a repair only their replies', async () => {
  const property = fc.property(
    clusters,
    fc.constantFrom(0, 0, 1),
    fc.boolean(),
    async (cluster, family, isRepaired) => {
      const kernel = await enforce([cluster], isRepaired);
      for (const [saddr, daddr] of ends.map((pair) => pair.map((i) => addressesOf(i)[family]))) {
        for (const [l4proto, dport] of [
          ['tcp', 80],
          ['tcp', 82],
          ['udp', 80],
        ]) {
          const packet = { saddr, daddr, l4proto, dport };
          const reply = {
            saddr: daddr,
            daddr: saddr,
            l4proto,
            sport: dport,
            state: 'established',
            direction: 'reply',
          };
          const expected = isAllowed(cluster, packet) ? 'accept' : 'drop';
          deepStrictEqual(
            [packet, kernel.send(packet).verdict, kernel.send(reply).verdict],
            [packet, expected, isRepaired ? expected : 'accept'],
          );
        }
      }
    },
  );
  // Few generated cases depend on a named port behind an IP block.
  const pod = {
    namespace: 'a',
    nodeName: 'here',
    state: 'Running',
    port: { name: 'web', containerPort: 80 },
    listener: 'container',
  };
  const spec = {
    policyTypes: ['Egress'],
    egress: [{ to: [{ ipBlock: { cidr: '10.0.0.2/32' } }], ports: [{ port: 'web' }] }],
  };
  const examples = [[{ pods: [pod, pod, pod], policies: [{ namespace: 'a', spec }] }, 0, true]];
  await fc.assert(property, { numRuns: propertyRuns(250), examples });
});

it('writes changes that the kernel accepts, and that give the same table as a full sync', async () => {
  const property = fc.property(
    fc.tuple(clusters, clusters, clusters),
    fc.boolean(),
    async (states, isRepaired) => {
      deepStrictEqual(
        (await enforce(states, isRepaired)).objects,
        (await enforce(states.slice(-1), isRepaired)).objects,
      );
    },
  );
  await fc.assert(property, { numRuns: propertyRuns(25) });
});
