import { withCondition } from '../../api/meta/conditions.ts';
import { isSmallerCidr, parseCidr } from '../../api/formats/ip.ts';
import { equalJson } from '../../api/formats/json.ts';
import { formatTime, parseTime } from '../../api/formats/time.ts';
import type { IpAddress, ServiceCidr } from '../../api/types/networking.ts';
import { keyOf } from '../../client/informer.ts';
import { ipAddresses, serviceCidrs } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { addFinalizer, removeFinalizer } from '../finalizers.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { writeStatus } from '../status.ts';
import { enqueueFrom } from '../triggers.ts';

const workers = 5;
const finalizer = 'networking.k8s.io/service-cidr-finalizer';
/** Time after deletion by which all API servers have stopped allocating from the range. */
const graceMillis = 10_000;

/** Marks ServiceCIDRs as ready, and blocks their deletion while an allocated address depends on them. */
export const serviceCidr: Controller = reconcilingController(
  'service-cidr-controller',
  workers,
  ({ client, informers, platform: { clock } }, queue) => {
    const informer = informers.get(serviceCidrs);
    // Any change to ranges or addresses may allow a terminating range to be deleted.
    const terminatingKeys = (): readonly string[] =>
      informer.lister.list().flatMap((range) => (range.metadata.deletionTimestamp ? [keyOf(range)] : []));
    const ranges = enqueueFrom(informer, queue, (range) => [keyOf(range), ...terminatingKeys()]);
    const addresses = enqueueFrom(informers.get(ipAddresses), queue, terminatingKeys);
    const resource = client.resource(serviceCidrs);
    const setReady = (range: ServiceCidr, status: 'True' | 'False', reason: string, message: string) =>
      writeStatus(resource, range, (current) => {
        const condition = { type: 'Ready', status, reason, message };
        const before = current.status ?? {};
        const next = withCondition(before, condition, formatTime(clock.wallMillis()));
        return equalJson(before, next) ? undefined : { ...current, status: next as typeof before };
      });
    return async (name) => {
      const range = ranges.get(name);
      if (range === undefined) return;
      const { deletionTimestamp, finalizers = [] } = range.metadata;
      if (deletionTimestamp === undefined) {
        // The update requeues the range.
        if (!finalizers.includes(finalizer)) return addFinalizer(resource, range, finalizer);
        return setReady(range, 'True', '', 'Kubernetes Service CIDR is ready');
      }
      if (isNeeded(range, ranges.list(), addresses.list())) {
        const message =
          'There are still IPAddresses referencing the ServiceCIDR, please remove them or create a new ServiceCIDR';
        return setReady(range, 'False', 'Terminating', message);
      }
      const remainingMillis = (parseTime(deletionTimestamp) ?? 0) + graceMillis - clock.wallMillis();
      if (remainingMillis > 0) return queue.addAfter(name, remainingMillis);
      await removeFinalizer(resource, range, finalizer);
    };
  },
  'service-cidrs-controller',
);

/** Reports whether some address is covered only by this range. */
export function isNeeded(
  range: ServiceCidr,
  all: readonly ServiceCidr[],
  addresses: readonly IpAddress[],
): boolean {
  const others = all.filter(({ metadata }) => metadata.name !== range.metadata.name);
  return addresses.some(({ metadata: { name } }) => {
    const isIn = ({ spec }: ServiceCidr): boolean => (spec?.cidrs ?? []).some((cidr) => hasIp(cidr, name));
    return isIn(range) && !others.some(isIn);
  });
}

function hasIp(cidr: string, ip: string): boolean {
  const [outer, inner] = [parseCidr(cidr), parseCidr(`${ip}/${ip.includes(':') ? 128 : 32}`)];
  return outer !== undefined && inner !== undefined && isSmallerCidr(inner, outer);
}
