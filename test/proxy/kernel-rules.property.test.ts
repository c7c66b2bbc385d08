import { deepStrictEqual, ok } from 'node:assert';

import * as fc from 'fast-check';
import { it } from 'vitest';

import { NftablesTable } from '../../src/proxy/nftables-table.ts';
import { buildProxyTable, diffProxyTables } from '../../src/proxy/proxy-table.ts';
import { staleHandshakes } from '../../src/proxy/stale-handshakes.ts';
import { staleUdpFlows } from '../../src/proxy/udp-flows.ts';
import { isInCidr, NftModel } from '../linux/nft-model.ts';
import { propertyRuns } from '../thorough.ts';
import { ruleOf, serviceOf, sliceOf } from './objects.ts';

/** The third part of an address. Both families have the same networks. */
const [localPods, remotePods, clusterIps, nodes, external, office, internet] = [1, 2, 3, 4, 5, 6, 7];
const families = [
  { addressType: 'IPv4', ip: (net, host) => `10.0.${net}.${host}`, cidr: (net) => `10.0.${net}.0/24` },
  { addressType: 'IPv6', ip: (net, host) => `fd00::${net}:${host}`, cidr: (net) => `fd00::${net}:0/112` },
];
const cidrs = {
  podCidrs: families.map(({ cidr }) => cidr(localPods)),
  serviceCidrs: families.map(({ cidr }) => cidr(clusterIps)),
};
const conditions = {
  ready: { ready: true },
  terminating: { ready: false, serving: true, terminating: true },
  unready: { ready: false },
};
const policies = fc.constantFrom('Cluster', 'Local');
const serviceFields = {
  protocol: fc.constantFrom('UDP', 'UDP', 'TCP', 'SCTP'),
  targetPort: fc.constantFrom(8080, 8081),
  nodePort: fc.constantFrom(undefined, 30_001, 30_002),
  externalIps: fc.subarray([1, 2]),
  balancers: fc.subarray([3]),
  sourceRanges: fc.subarray([office, localPods]),
  timeoutSeconds: fc.constantFrom(undefined, 60, 90),
  internalTrafficPolicy: policies,
  externalTrafficPolicy: policies,
  endpoints: fc.array(fc.constantFrom('ready', ...Object.keys(conditions)), { maxLength: 5 }),
};
const services = fc.array(fc.record(serviceFields), { minLength: 1, maxLength: 2 });
/** The successive states of up to two Services. A step deletes one, or changes some of its fields. */
const histories = fc
  .tuple(
    services,
    fc.array(
      fc.tuple(
        fc.nat(1),
        fc.option(fc.record(serviceFields)),
        fc.subarray(Object.keys(serviceFields), { minLength: 1, maxLength: 3 }),
      ),
      { minLength: 1, maxLength: 6 },
    ),
  )
  .map(([first, steps]) => {
    const states = [first];
    for (const [i, other, names] of steps) {
      const next = [...states.at(-1)];
      next[i] = other && {
        ...other,
        ...next[i],
        ...Object.fromEntries(names.map((name) => [name, other[name]])),
      };
      states.push(next);
    }
    return states;
  });
const anyFamily = fc.constantFrom(...families);

const endpointsOf = ({ ip }, { endpoints }) =>
  endpoints.map((state, i) => ({
    state,
    isLocal: i % 2 === 0,
    address: ip(i % 2 === 0 ? localPods : remotePods, i + 1),
  }));

function rulesOf(family, drafts) {
  const { ip, cidr, addressType } = family;
  const objects = drafts.flatMap((draft, i) => {
    if (!draft) return [];
    const { protocol, nodePort, timeoutSeconds, internalTrafficPolicy, externalTrafficPolicy } = draft;
    const spec = {
      type: 'LoadBalancer',
      clusterIP: ip(clusterIps, i + 1),
      ports: [{ port: 80, protocol, nodePort }],
      externalIPs: draft.externalIps.map((host) => ip(external, host)),
      loadBalancerSourceRanges: draft.sourceRanges.map(cidr),
      internalTrafficPolicy,
      externalTrafficPolicy,
      ...(timeoutSeconds && {
        sessionAffinity: 'ClientIP',
        sessionAffinityConfig: { clientIP: { timeoutSeconds } },
      }),
    };
    const ingress = draft.balancers.map((host) => ({ ip: ip(external, host) }));
    const endpoints = endpointsOf(family, draft).map(({ state, isLocal, address }) => ({
      addresses: [address],
      conditions: conditions[state],
      nodeName: isLocal ? 'here' : 'there',
    }));
    return {
      service: { ...serviceOf(spec, `s${i}`), status: { loadBalancer: { ingress } } },
      slice: { ...sliceOf([], [{ port: draft.targetPort, protocol }], `s${i}`), addressType, endpoints },
    };
  });
  return buildProxyTable(
    objects.map(({ service }) => service),
    objects.map(({ slice }) => slice),
    { nodeName: 'here' },
  );
}

const clients = [localPods, nodes, office, internet];
const destinations = [
  ...[1, 2, 3].flatMap((host) => [
    [clusterIps, host, 80],
    [external, host, 80],
  ]),
  [clusterIps, 1, 81],
  [nodes, 1, 30_001],
  [nodes, 1, 30_002],
  [nodes, 2, 30_001],
];

/** If several Services have one external address, the first gets it. */
function ownerOf(drafts, protocol, [net, host, port]) {
  return drafts.find((draft, i) => {
    if (draft?.protocol !== protocol) return false;
    if (net === nodes) return host === 1 && draft.nodePort === port;
    return (
      port === 80 &&
      (net === clusterIps ? host === i + 1 : [...draft.externalIps, ...draft.balancers].includes(host))
    );
  });
}

/** Returns the equally likely outcomes of a new connection, by the meaning of the Service's fields. */
function expectedOutcomes(family, drafts, protocol, client, destination) {
  const [net, host, port] = destination;
  const draft = ownerOf(drafts, protocol, destination);
  if (draft === undefined && net === clusterIps) return [drafts[host - 1] ? 'reject' : 'drop'];
  if (draft === undefined) return [`${family.ip(net, host)} ${port}`];
  const isRestricted = net === external && draft.balancers.includes(host) && draft.sourceRanges.length > 0;
  if (isRestricted && client !== nodes && !draft.sourceRanges.includes(client)) return ['drop'];
  const serving = endpointsOf(family, draft).filter(({ state }) => state !== 'unready');
  if (serving.length === 0) return ['reject'];
  const [staysLocal, isMasqueraded] =
    net === clusterIps
      ? [draft.internalTrafficPolicy === 'Local', client !== localPods]
      : [
          draft.externalTrafficPolicy === 'Local' && client >= office,
          draft.externalTrafficPolicy === 'Cluster' || client === nodes,
        ];
  const eligible = serving.filter(({ isLocal }) => isLocal || !staysLocal);
  if (eligible.length === 0) return ['drop'];
  const ready = eligible.filter(({ state }) => state === 'ready');
  return (ready.length > 0 ? ready : eligible).map(
    ({ address }) =>
      `${address} ${draft.targetPort}${isMasqueraded || address === family.ip(client, 1) ? ' masqueraded' : ''}`,
  );
}

const outcomeOf = ({ verdict, daddr, dport, isMasqueraded }) =>
  verdict === 'accept' ? `${daddr} ${dport}${isMasqueraded ? ' masqueraded' : ''}` : verdict;

it('sends each connection where its Service says, evenly, and again there with session affinity', async () => {
  const property = fc.property(anyFamily, services, (family, drafts) => {
    const table = new NftablesTable(cidrs);
    table.change({ set: rulesOf(family, drafts), removed: [] });
    const kernel = new NftModel([family.ip(nodes, 1)]).apply(table.script());
    const { protocol } = drafts.at(-1);
    for (const client of clients) {
      for (const destination of destinations) {
        const [net, host, dport] = destination;
        const packet = {
          saddr: family.ip(client, 1),
          daddr: family.ip(net, host),
          dport,
          l4proto: protocol.toLowerCase(),
        };
        const expected = expectedOutcomes(family, drafts, protocol, client, destination);
        const sent = expected.map((_, misses) => kernel.send({ ...packet, misses }));
        deepStrictEqual([packet, sent.map(outcomeOf).toSorted()], [packet, expected.toSorted()]);
        ok(
          sent.every(({ chance }) => Math.abs(chance * sent.length - 1) < 1e-9),
          'uneven shares',
        );
        if (sent.length === 1) continue;
        const again = kernel.send({ ...packet, remembered: sent.at(-1).remembered });
        deepStrictEqual(
          again.daddr,
          sent.at(ownerOf(drafts, protocol, destination).timeoutSeconds ? -1 : 0).daddr,
        );
      }
    }
  });
  await fc.assert(property, { numRuns: propertyRuns(60) });
});

it('writes changes that the kernel accepts, and that give the same table as a new proxy writes', async () => {
  const property = fc.property(anyFamily, histories, fc.nat(8), (family, states, resyncAt) => {
    const [table, fresh] = [new NftablesTable(cidrs), new NftablesTable(cidrs)];
    const kernel = new NftModel().apply(table.script());
    // The last, empty change deletes the chains whose removal was deferred.
    const tables = [...states, states.at(-1)].map((drafts) => rulesOf(family, drafts));
    for (const [i, rules] of tables.entries()) {
      kernel.apply(table.change(diffProxyTables(tables[i - 1] ?? [], rules)));
      if (i === resyncAt) kernel.apply(table.script());
    }
    fresh.change({ set: tables.at(-1), removed: [] });
    deepStrictEqual(kernel.objects, new NftModel().apply(fresh.script()).objects);
  });
  await fc.assert(property, { numRuns: propertyRuns(60) });
});

/** Reports whether `conntrack --delete` removes a flow, whose fields have the names of the flags. */
function isDeleted(flow, searches) {
  return searches.some((search) =>
    [...search.join(' ').matchAll(/--(\S+)(?: ([^-]\S*))?/g)].every(
      ([, name, value = 'true']) => String(flow[name]) === value,
    ),
  );
}

/** Returns every UDP flow that can start, with or without a Service. */
function flowsOf(family, drafts, destination) {
  const [net, host, port] = destination;
  const outcomes = clients.flatMap((client) => expectedOutcomes(family, drafts, 'UDP', client, destination));
  return [...new Set(outcomes)].flatMap((outcome) => {
    const [address, target] = outcome.split(' ');
    const original = { 'orig-dst': family.ip(net, host), 'orig-port-dst': port };
    return target === undefined
      ? []
      : {
          ...original,
          'reply-src': address,
          'reply-port-src': Number(target),
          'dst-nat': !isInCidr(address, family.cidr(net)),
        };
  });
}

it('deletes the UDP flows that miss the serving endpoints of their Service, and keeps those that are right', async () => {
  const property = fc.property(anyFamily, histories, (family, states) => {
    const tables = states.map((drafts) => new Map(rulesOf(family, drafts).map((rule) => [rule.key, rule])));
    for (let i = 1; i < states.length; i++) {
      const keys = new Set([...tables[i - 1].keys(), ...tables[i].keys()]);
      const searches = staleUdpFlows(
        [...keys].map((key) => ({ before: tables[i - 1].get(key), after: tables[i].get(key) })),
      );
      for (const destination of destinations) {
        const [before, after] = [states[i - 1], states[i]].map((drafts) =>
          ownerOf(drafts, 'UDP', destination),
        );
        const isSameService = after && states[i - 1].indexOf(before) === states[i].indexOf(after);
        const current = new Set(flowsOf(family, states[i], destination).map((flow) => JSON.stringify(flow)));
        for (const flow of flowsOf(family, states[i - 1], destination)) {
          const text = JSON.stringify(flow);
          const isServed =
            after?.targetPort === flow['reply-port-src'] &&
            endpointsOf(family, after).some(
              ({ address, state }) => address === flow['reply-src'] && state !== 'unready',
            );
          if ((before ?? after) && !isServed) ok(isDeleted(flow, searches), `step ${i} keeps ${text}`);
          if (isSameService && current.has(text)) ok(!isDeleted(flow, searches), `step ${i} deletes ${text}`);
        }
      }
    }
  });
  await fc.assert(property, { numRuns: propertyRuns(100) });
});

it('restarts the handshakes with newly suspect endpoints, and no established or untranslated connection', async () => {
  const ips = Array.from({ length: 14 }, (_, i) => `10.0.2.${i}`);
  const rules = fc.option(
    fc.subarray(ips).map((suspectIps) => ruleOf([], { suspectIps })),
    { nil: undefined },
  );
  const property = fc.property(rules, rules, (before, after) => {
    const searches = staleHandshakes([{ before, after }]);
    const added = ips.filter((ip) => after?.suspectIps.includes(ip) && !before?.suspectIps.includes(ip));
    const deleted = (state, isNat) =>
      ips.filter((ip) => isDeleted({ state, 'dst-nat': isNat, 'reply-src': ip }, searches));
    deepStrictEqual(deleted('SYN_SENT', true), added.length > 8 ? ips : added);
    deepStrictEqual([deleted('ESTABLISHED', true), deleted('SYN_SENT', false)], [[], []]);
  });
  await fc.assert(property, { numRuns: propertyRuns(40) });
});
