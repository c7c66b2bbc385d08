import {
  addQuantities,
  formatQuantity,
  mustParseQuantity,
  parseQuantity,
} from '../../../api/formats/quantity.ts';
import { suggestion } from '../../../base/nearest.ts';
import { usageError } from '../../../host/options.ts';
import { evictionSignals, type EvictionPolicy } from '../../../kubelet/eviction/eviction.ts';
import type { Reserved } from '../../../kubelet/node/allocatable.ts';
import { group, list, optional } from '../setting.ts';
import { duration, integer, time, type ValueType } from '../value-types.ts';

/** A name from `names` and a value, with `separator` between them. */
function pair<Name extends string, T>(
  placeholder: string,
  names: readonly Name[],
  separator: string,
  type: Pick<ValueType<T>, 'expected' | 'parse'>,
): ValueType<readonly [Name, T]> {
  const expected = `NAME${separator}VALUE, where NAME is one of ${names.join(', ')}, and VALUE is ${type.expected}`;
  return {
    placeholder,
    expected,
    parse(item) {
      const [left = '', right, ...rest] = item.split(separator).map((part) => part.trim());
      if (right === undefined || rest.length > 0) return undefined;
      const name = names.find((each) => each === left);
      if (name === undefined) throw usageError(`expected ${expected}${suggestion(left, names)}`);
      const value = type.parse(right);
      return value === undefined ? undefined : [name, value];
    },
  };
}

function parseAmount(amount: string): string | undefined {
  const quantity = parseQuantity(amount);
  return quantity.ok && /^[\d.]*\d/.test(amount) ? amount : undefined;
}

const reservation = pair('resource=quantity', ['cpu', 'memory', 'ephemeral-storage'], '=', {
  expected: 'a quantity such as 500m or 1Gi',
  parse: parseAmount,
});

/** Images are on the node's file system, so a threshold for `imagefs` applies to `nodefs`. */
const signals = [...evictionSignals, 'imagefs.available', 'imagefs.inodesFree'] as const;

const threshold = pair('signal<amount', signals, '<', {
  expected: 'a quantity such as 500Mi, or a percentage such as 10%',
  parse(amount) {
    if (!/^\d+(\.\d+)?%$/.test(amount)) return parseAmount(amount);
    const percent = Number.parseFloat(amount);
    if (percent > 100) return undefined;
    // As in the upstream kubelet, 100% disables the threshold.
    return percent === 100 ? '0%' : amount;
  },
});

/** Returns the values by signal. A value for `nodefs` takes precedence over one for `imagefs`. */
function bySignal<T>(pairs: readonly (readonly [string, T])[]): Readonly<Record<string, T>> {
  const ofImages = pairs.filter(([signal]) => signal.startsWith('imagefs.'));
  return Object.fromEntries([
    ...ofImages.map(([signal, value]) => [signal.replace('imagefs.', 'nodefs.'), value] as const),
    ...pairs.filter((each) => !ofImages.includes(each)),
  ]);
}

function sumOf(first: Reserved, second: Reserved): Reserved {
  const sum: Record<string, string> = { ...first };
  for (const [name, amount] of Object.entries<string>({ ...second }))
    sum[name] = formatQuantity(addQuantities(mustParseQuantity(amount), mustParseQuantity(sum[name] ?? '0')));
  return sum;
}

const settings = {
  'system-reserved': list(
    reservation,
    'resources that are kept for the operating system, such as memory=1Gi',
    {
      pairSeparator: '=',
    },
  ),
  'kube-reserved': list(
    reservation,
    'resources that are kept for drydock; added to --system-reserved (default: memory=256Mi, and more on a server, unless either flag sets memory)',
    {
      pairSeparator: '=',
    },
  ),
  'max-pods': optional(integer(1, 250), 'maximum number of pods on this node (default: 110)'),
  'eviction-hard': list(
    threshold,
    'threshold below which pods are evicted at once, such as memory.available<500Mi; other signals keep their defaults',
    { pairSeparator: '<' },
  ),
  'eviction-soft': list(threshold, 'threshold below which pods are evicted after a grace period', {
    pairSeparator: '<',
  }),
  'eviction-soft-grace-period': list(
    pair('signal=duration', signals, '=', duration),
    'how long a soft threshold must stay crossed, such as memory.available=2m; 90s for other signals',
    { pairSeparator: '=' },
  ),
  'eviction-max-pod-grace-period': optional(
    time('seconds', 1, 86_400),
    "maximum time in seconds for a pod to terminate in a soft eviction (default: the pod's own grace period)",
  ),
};

export const nodeResources = group('Node', settings, (values) => {
  const { maxPods, evictionMaxPodGracePeriod: maxPodGracePeriodSeconds } = values;
  const eviction: EvictionPolicy = {
    hard: bySignal(values.evictionHard),
    soft: bySignal(values.evictionSoft),
    softGraceMillis: bySignal(values.evictionSoftGracePeriod),
    ...(maxPodGracePeriodSeconds !== undefined && { maxPodGracePeriodSeconds }),
  };
  const reserved = sumOf(Object.fromEntries(values.systemReserved), Object.fromEntries(values.kubeReserved));
  return { reserved, eviction, ...(maxPods !== undefined && { maxPods }) };
});
