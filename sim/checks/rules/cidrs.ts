import { isSmallerCidr, parseCidr } from '../../../src/api/formats/ip.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { ServiceCidr } from '../../../src/api/types/networking.ts';
import type { Node } from '../../../src/api/types/node.ts';
import { keyOf } from '../../../src/client/informer.ts';
import { ipAddresses, nodes, serviceCidrs } from '../../../src/client/resources.ts';
import { objectLabel } from '../../cluster/cluster-state.ts';
import { discrepancy, mismatch } from '../checkers/cluster/convergence/snapshot.ts';
import { hasFinalizer, isSameObject, isTerminating } from '../checkers/workloads/objects.ts';
import { defineGoal } from './goal.ts';
import { defineWriteRule } from './write-rule.ts';

const rangeFinalizer = 'networking.k8s.io/service-cidr-finalizer';
const rangeGraceMillis = 10_000;

export const cidrRules = [
  defineWriteRule({
    name: 'allocates-free-cidrs',
    requires:
      "A node's new pod CIDRs, one from each pool, overlap none that the controller has allocated or seen.",
    of: ['node-ipam-controller'],
    ref: nodes,
    check({ object, previous, request, view, state }) {
      if (previous?.spec.podCIDR === object.spec.podCIDR) return undefined;
      if (state.model?.nodeCidrs?.some((pool, i) => !pool.includes(object.spec.podCIDRs![i]!)))
        return `gave ${objectLabel(object)} the CIDRs ${object.spec.podCIDRs}`;
      const collides = (one: Node) =>
        !isSameObject(one, object) && overlaps(one.spec.podCIDRs, object.spec.podCIDRs);
      const holder = state.list(nodes).find((one) => {
        const first = state.history
          .track<Node>(one.metadata.uid)!
          .find((version) => collides(version.object));
        return (
          first && (first.request?.user === request.user || first.revision <= view.oldestRevision(nodes))
        );
      });
      return holder && `gave ${objectLabel(object)} addresses of ${objectLabel(holder)}`;
    },
  }),
  defineGoal({
    name: 'nodes-initialized',
    requires: 'A node gets its TTL annotation, and a pod CIDR while one is free.',
    of: ['node-ipam-controller'],
    appliesTo: ({ kind }) => kind === 'Node',
    *find(snapshot) {
      const all = [...snapshot.nodes.values()];
      const used = all.flatMap(({ spec }) => spec.podCIDRs ?? []);
      const isFull = snapshot.model.nodeCidrs?.[0]!.every((cidr) => overlaps([cidr], used));
      for (const node of all) {
        // The controller polls a pool that was full.
        if (!node.spec.podCIDR && !isFull)
          yield discrepancy(node, 'has no pod CIDR', { extraMillis: 30_000 });
        if (snapshot.runs('ttl-controller') && all.length < 90)
          yield* mismatch(node, 'its TTL', node.metadata.annotations?.['node.alpha.kubernetes.io/ttl'], '0');
      }
    },
  }),
  defineWriteRule({
    name: 'keeps-used-ranges',
    requires: 'A ServiceCIDR is released only 10 s after its deletion, and if no address depends on it.',
    of: ['service-cidr-controller'],
    ref: serviceCidrs,
    check({ object, previous, view }) {
      if (!hasFinalizer(previous!, rangeFinalizer) || hasFinalizer(object, rangeFinalizer)) return undefined;
      const isFree = view
        .lists(ipAddresses)
        .some((ips) => view.lists(serviceCidrs).some((all) => !isNeeded(object, all, ips)));
      const isDue = view.mayBeAfter(Date.parse(object.metadata.deletionTimestamp!) + rangeGraceMillis);
      return isFree && isDue ? undefined : `released ${objectLabel(object)}`;
    },
  }),
  defineGoal({
    name: 'ranges-converge',
    requires: 'A ServiceCIDR is Ready and protected until it is deleted, and is released once it is unused.',
    of: ['service-cidr-controller'],
    appliesTo: ({ kind }) => kind === 'ServiceCIDR',
    *find({ state }) {
      for (const range of state.list(serviceCidrs)) {
        const ready = range.status?.conditions?.find(({ type }) => type === 'Ready')?.status;
        const isProtected = hasFinalizer(range, rangeFinalizer);
        if (!isTerminating(range))
          yield* mismatch(range, 'being protected and Ready', isProtected && ready, 'True');
        else if (isNeeded(range, state.list(serviceCidrs), state.list(ipAddresses)))
          yield* mismatch(range, 'Ready', ready, 'False');
        else if (isProtected) yield discrepancy(range, 'is still held', { withinMillis: rangeGraceMillis });
      }
    },
  }),
];

function overlaps(some: readonly string[] = [], others: readonly string[] = []): boolean {
  const isIn = (inner: string, outer: string) => isSmallerCidr(parseCidr(inner)!, parseCidr(outer)!);
  return some.some((a) => others.some((b) => a === b || isIn(a, b) || isIn(b, a)));
}

function isNeeded(range: ServiceCidr, all: readonly ServiceCidr[], addresses: readonly ApiObject[]): boolean {
  const others = all.flatMap((one) => (keyOf(one) === keyOf(range) ? [] : (one.spec?.cidrs ?? [])));
  const hosts = addresses.map(keyOf).map((ip) => [`${ip}/${ip.includes(':') ? 128 : 32}`]);
  return hosts.some((host) => overlaps(host, range.spec?.cidrs) && !overlaps(host, others));
}
