import { ownerKinds } from '../../../sim/manifests/dumps/scheduler-inputs.ts';
import type { PodShape } from '../../../src/scheduler/state/pod-view.ts';
import { addCount, type Gauge, type Meter, type MeterContext } from './meter.ts';

/** Identifies the application of which the pod is a replica: its workload, or else its label `app`. */
function applicationOf({ namespace, labels, owner }: PodShape): string | undefined {
  if (owner === undefined || !ownerKinds.has(owner.kind)) {
    const name = labels['app'] ?? labels['app.kubernetes.io/name'];
    return name && `${namespace}/${name}`;
  }
  // The ReplicaSets of one Deployment differ in this suffix.
  const suffix = `-${labels['pod-template-hash'] ?? ''}`;
  return `${owner.kind}/${namespace}/${owner.name.endsWith(suffix) ? owner.name.slice(0, -suffix.length) : owner.name}`;
}

/** Measures the replicas in each application's fullest node and zone, for those with several running replicas. */
export function lossMeter({ shapes, gauge }: MeterContext): Meter | undefined {
  if (![...shapes].some(applicationOf)) return undefined;
  const [nodes, zones] = [new Loss(gauge('node-loss')), new Loss(gauge('zone-loss'))];
  return {
    jobMoved(groups, by) {
      for (const { node, shape, podCount } of groups) {
        const application = applicationOf(shape);
        if (!application) continue;
        nodes.add(application, node.name, by * podCount);
        if (node.zone !== undefined) zones.add(application, node.zone, by * podCount);
      }
    },
  };
}

interface Replicas {
  total: number;
  /** The greatest count of a domain. */
  most: number;
  readonly byDomain: Map<string, number>;
  /** The number of domains with each count, so that finding the greatest needs no scan of the domains. */
  readonly histogram: Map<number, number>;
}

class Loss {
  readonly #gauge: Gauge;
  readonly #applications = new Map<string, Replicas>();

  constructor(gauge: Gauge) {
    this.#gauge = gauge;
  }

  add(application: string, domain: string, pods: number): void {
    const replicas: Replicas = this.#applications.get(application) ?? {
      total: 0,
      most: 0,
      byDomain: new Map(),
      histogram: new Map(),
    };
    const { byDomain, histogram } = replicas;
    const before = byDomain.get(domain) ?? 0;
    this.#count(replicas, -1);
    addCount(byDomain, domain, pods);
    addCount(histogram, before, -1);
    addCount(histogram, before + pods, 1);
    replicas.total += pods;
    replicas.most = Math.max(0, ...histogram.keys());
    this.#count(replicas, 1);
    if (replicas.total === 0) this.#applications.delete(application);
    else this.#applications.set(application, replicas);
  }

  #count({ total, most }: Replicas, by: 1 | -1): void {
    if (total < 2) return;
    this.#gauge.part += by * 100 * most;
    this.#gauge.whole += by * total;
  }
}
