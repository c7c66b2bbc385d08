/**
 * Reads the flags of a node autoscaler's pod.
 *
 * Invariant: a flag is simulated, or irrelevant, or returned as unread. So is a value that is not simulated.
 */

import type { Pod } from '../../../src/api/types/pod.ts';
import { parseDurationMillis } from '../../../src/base/duration.ts';
import { nodeAutoscalers } from './pod-rules.ts';
import type { AutoscalerSettings, Decision, Unread } from './settings.ts';
import { createGap } from '../../manifests/gap.ts';

type Changes = Partial<AutoscalerSettings>;
/** Returns undefined for a value that is not simulated. */
type Reader = (value: string) => Changes | undefined;
type KeyOf<T> = {
  [K in keyof AutoscalerSettings]-?: AutoscalerSettings[K] extends T | undefined ? K : never;
}[keyof AutoscalerSettings];

/** A shorter interval would only slow the simulation down. */
const scanMillisMin = 1000;

function reading<T>(parse: (text: string) => T | undefined) {
  return (key: KeyOf<T>, convert = (value: T): T | undefined => value): Reader =>
    (text) => {
      const parsed = parse(text);
      const value = parsed === undefined ? undefined : convert(parsed);
      return value === undefined ? undefined : { [key]: value };
    };
}

function parseBoolean(text: string): boolean | undefined {
  if (/^(?:1|t|true)?$/i.test(text)) return true;
  return /^(?:0|f|false)$/i.test(text) ? false : undefined;
}

const duration = reading(parseDurationMillis);
const number = reading((text) => (/^-?(?:\d+\.?\d*|\.\d+)$/.test(text) ? Number(text) : undefined));
const boolean = reading(parseBoolean);
/** For a flag of which only one value is simulated. */
const only =
  (simulated: string | boolean): Reader =>
  (text) =>
    (typeof simulated === 'string' ? text : parseBoolean(text)) === simulated ? {} : undefined;

/** The Cluster Autoscaler's flags that are simulated, apart from `--nodes`. */
const simulatedFlags: Readonly<Record<string, Reader>> = {
  'scan-interval': duration('scanMillis', (millis) => Math.max(scanMillisMin, millis)),
  'ok-total-unready-count': number('unreadyMax'),
  'max-total-unready-percentage': number('unreadyShareMax', (percent) => percent / 100),
  'expendable-pods-priority-cutoff': number('priorityMin'),
  'new-pod-scale-up-delay': duration('newPodMillis'),
  'max-nodes-total': number('nodesMax', (count) => count || Infinity),
  'max-node-provision-time': duration('provisionMillisMax'),
  'initial-node-group-backoff-duration': duration('backoffMillis'),
  'max-node-group-backoff-duration': duration('backoffMillisMax'),
  'scale-down-enabled': boolean('removesNodes'),
  'scale-down-unneeded-time': duration('statedIdleMillis'),
  'scale-down-unready-enabled': boolean('removesUnreadyNodes'),
  'scale-down-unready-time': duration('unreadyIdleMillis'),
  'scale-down-utilization-threshold': number('utilizationMax'),
  'scale-down-gpu-utilization-threshold': number('gpuUtilizationMax'),
  'ignore-daemonsets-utilization': boolean('ignoresDaemons'),
  'skip-nodes-with-custom-controller-pods': boolean('keepsCustomControllerPods'),
  'skip-nodes-with-local-storage': boolean('keepsLocalStorage'),
  'skip-nodes-with-system-pods': boolean('keepsSystemPods'),
  'blocking-system-pod-distruption-timeout': duration('systemPodMillis'),
  'scale-down-delay-after-add': duration('afterAddMillis'),
  'scale-down-delay-after-delete': duration('afterDeleteMillis'),
  'scale-down-delay-after-failure': duration('afterFailureMillis'),
  'max-scale-down-parallelism': number('emptyRemovalsMax'),
  'max-empty-bulk-delete': number('emptyRemovalsMax'),
  'max-drain-parallelism': number('drainsMax'),
  'max-graceful-termination-sec': number('graceMillisMax', (seconds) => 1000 * seconds),
  'max-pod-eviction-time': duration('evictionMillisMax'),
  'cordon-node-before-terminating': only(true),
  'enforce-node-group-min-size': only(true),
  'scale-up-from-zero': only(true),
  'min-replica-count': only('0'),
  estimator: only('binpacking'),
  expander: only('least-waste'),
  'balance-similar-node-groups': only(false),
};

/** The flags that change no decision, by the reason. */
const irrelevantFlags: Readonly<Record<string, RegExp>> = {
  'logs and metrics':
    /^(?:v|vmodule|(?:also)?logtostderr|stderrthreshold|log-.*|logging-format|add-dir-header|skip-(?:log-)?headers|one-output|address|profiling|debugging-snapshot-enabled|emit-per-nodegroup-metrics|record-duplicated-events|write-status-configmap|status-config-map-name|(?:metrics|health-probe)-port)$/,
  'its own process':
    /^(?:namespace|kubeconfig|kubernetes|kube-(?:client|api)-.*|user-agent|leader-elect.*|max-inactivity|max-failing-time)$/,
  'the provider, which `cluster.pools` describes':
    /^(?:cloud-provider.*|cloud-config|cluster-(?:name|endpoint)|clusterapi-.*|node-group-auto-discovery|regional|aws-use-static-instance-list|gce-.*|bulk-mig-instances-listing-enabled)$/,
  'the boot of a node, which `boot` describes': /^(?:startup-taint(?:-prefix)?|ignore-taint|status-taint)$/,
  'details of balancing, which is a gap itself':
    /^(?:balancing-(?:ignore-)?label|(?:max-allocatable|max-free|memory)-difference-ratio)$/,
};

/** A flag that is not simulated is a gap only for the decisions that it can change. */
function decisionsOf(name: string): readonly Decision[] {
  if (/expander|^balance-/.test(name)) return ['choice'];
  return /scale-down|drain|evict|delet|remov|terminat|replica/.test(name)
    ? ['removal']
    : ['growth', 'removal'];
}

export interface Flags {
  readonly settings: Changes;
  /** The limits of `--nodes`, by the name of a pool. */
  readonly sizes: ReadonlyMap<string, { readonly min: number; readonly max: number }>;
  readonly unread: readonly Unread[];
}

/** `owner` names the pod's workload. Karpenter has none of the simulated flags. */
export function readFlags(pod: Pod, owner: string, pools: readonly string[]): Flags {
  const settings: Changes = {};
  const sizes = new Map<string, { min: number; max: number }>();
  const unread: Unread[] = [];
  for (const [name, value] of flagsOf(pod)) {
    if (Object.values(irrelevantFlags).some((pattern) => pattern.test(name))) continue;
    const [, min, max, pool = ''] = name === 'nodes' ? (/^(\d+):(\d+):(.+)$/.exec(value) ?? []) : [];
    const changes = Object.hasOwn(simulatedFlags, name) ? simulatedFlags[name]!(value) : undefined;
    if (pools.includes(pool)) sizes.set(pool, { min: Number(min), max: Number(max) });
    else if (changes !== undefined) Object.assign(settings, changes);
    else
      unread.push({
        gap: createGap(
          name === 'nodes'
            ? {
                subject: `the flag --nodes of ${owner} names no pool`,
                remedy: 'give a pool the name of its group',
              }
            : {
                subject: `the flag --${name} of ${owner} is not simulated`,
                remedy: 'remove it with a patch, and state its effect in `cluster.pools` or in `pool` steps',
              },
        ),
        decisions: decisionsOf(name),
      });
  }
  return { settings, sizes, unread };
}

/** Returns each flag's name and value, also from the script of a shell. A flag without a value has an empty one. */
function flagsOf({ spec: { containers } }: Pod): readonly (readonly [string, string])[] {
  const { command = [], args = [] } =
    containers.find(({ name, image }) => nodeAutoscalers.test(`${name} ${image}`)) ?? containers[0]!;
  const words = [...command, ...args]
    .join(' ')
    .replaceAll(/["'\\]/g, '')
    .split(/\s+/);
  return words.flatMap((word, i) => {
    const [, name, value] = /^(?:--|-(?=v\b|[a-z][\w-]{4}))([a-z][\w-]*)(?:=(.*))?$/.exec(word) ?? [];
    const next = words[i + 1] ?? '';
    return name === undefined
      ? []
      : [[name.replaceAll('_', '-'), value ?? (/^--?[a-z]/.test(next) ? '' : next)] as const];
  });
}
