import type { Node, ResourceList, Taint } from '../../src/api/types/node.ts';
import type { Pod, PodSpec } from '../../src/api/types/pod.ts';
import { SchedulerCache } from '../../src/scheduler/state/cache.ts';
import { gpuAnnotations, nodeWithGpus, type GpuRequest } from '../../src/scheduler/state/gpus.ts';
import { NodeInfo } from '../../src/scheduler/state/node-view.ts';
import { PodViews, type PodView } from '../../src/scheduler/state/pod-view.ts';
import type { NodeSnapshot } from '../../src/scheduler/state/node-snapshot.ts';

/** Builders for objects and views. A test specifies only the fields that it cares about. */

export interface NodeOptions {
  readonly labels?: Readonly<Record<string, string>>;
  readonly taints?: readonly Taint[];
  readonly unschedulable?: boolean;
  readonly allocatable?: ResourceList;
  readonly gpus?: { readonly count: number; readonly model: string };
}

export function node(name: string, options: NodeOptions = {}): Node {
  const { taints = [], unschedulable = false, gpus = { count: 0, model: '' } } = options;
  const withGpus = nodeWithGpus(gpus.count, gpus.model);
  const labels = { ...options.labels, ...withGpus.labels };
  const allocatable = { ...options.allocatable, ...withGpus.allocatable };
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels, uid: name, resourceVersion: '1', creationTimestamp: '2026-11-23T00:00:00Z' },
    spec: { taints, unschedulable },
    status: { allocatable: { cpu: '4', memory: '8Gi', pods: '110', ...allocatable } },
  };
}

export interface PodOptions extends Partial<Omit<PodSpec, 'containers'>> {
  readonly requests?: ResourceList;
  readonly gpu?: GpuRequest;
}

export function pod(name: string, { requests = {}, gpu, ...spec }: PodOptions = {}): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace: 'default',
      uid: `uid-of-${name}`,
      resourceVersion: '1',
      creationTimestamp: '2026-11-23T00:00:00Z',
      annotations: gpu === undefined ? {} : gpuAnnotations(gpu),
    },
    spec: { containers: [{ name: 'main', image: 'web', resources: { requests } }], ...spec },
  };
}

const views = new PodViews();

export function view(name: string, options: PodOptions = {}): PodView {
  return views.of(pod(name, options));
}

/** Returns a NodeInfo with the given pods on it. */
export function nodeInfo(name: string, options: NodeOptions = {}, pods: readonly PodView[] = []): NodeInfo {
  const info = new NodeInfo(name, 0);
  info.setNode(node(name, options));
  for (const each of pods) info.addPod(each, []);
  return info;
}

export function snapshotOf(...nodes: readonly Node[]): NodeSnapshot {
  const cache = new SchedulerCache();
  for (const each of nodes) cache.setNode(each);
  return cache.snapshot();
}
