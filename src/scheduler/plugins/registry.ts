import { fields, type Decoder } from '../config/decoders.ts';
import type { Plugin, PluginFactory, Profile } from '../framework.ts';
import { defaultBinder } from './default-binder.ts';
import { defaultPreemption, defaultPreemptionArgs } from './default-preemption.ts';
import { imageLocality } from './image-locality.ts';
import { interPodAffinity, interPodAffinityArgs } from './inter-pod-affinity.ts';
import { nodeAffinity, nodeAffinityArgs } from './node-affinity.ts';
import { nodeName } from './node-name.ts';
import { nodePorts } from './node-ports.ts';
import {
  nodeResourcesBalancedAllocation,
  nodeResourcesBalancedAllocationArgs,
} from './node-resources-balanced-allocation.ts';
import { nodeResourcesFit, nodeResourcesFitArgs } from './node-resources-fit.ts';
import { nodeVolumeLimits } from './node-volume-limits.ts';
import { nodeUnschedulable } from './node-unschedulable.ts';
import { podTopologySpread, podTopologySpreadArgs } from './pod-topology-spread.ts';
import { prioritySort } from './priority-sort.ts';
import { schedulingGates } from './scheduling-gates.ts';
import { taintToleration } from './taint-toleration.ts';
import { volumeBinding, volumeBindingArgs } from './volume-binding.ts';
import { volumeRestrictions } from './volume-restrictions.ts';
import { volumeZone } from './volume-zone.ts';

interface Registered<Args> {
  /** Creates the plugin. Without arguments, it has the defaults of kube-scheduler. */
  readonly make: (args?: Args) => Plugin;
  /** Creates the plugin from unvalidated configuration arguments. */
  readonly configure: PluginFactory;
  /** The default scoring weight. */
  readonly weight: number;
}

function plugin(weight: number, instance: Plugin): Registered<Record<string, never>> {
  return configurable(weight, () => instance, fields({}));
}

function configurable<Args>(
  weight: number,
  make: (args?: Args) => Plugin,
  decode: Decoder<Args>,
): Registered<Args> {
  return { make, configure: (args) => make(decode(args, '')), weight };
}

/** All plugins by their KubeSchedulerConfiguration name, in execution order. */
export const plugins = {
  SchedulingGates: plugin(1, schedulingGates),
  PrioritySort: plugin(1, prioritySort),
  NodeUnschedulable: plugin(1, nodeUnschedulable),
  NodeName: plugin(1, nodeName),
  TaintToleration: plugin(3, taintToleration),
  NodeAffinity: configurable(2, nodeAffinity, nodeAffinityArgs),
  NodePorts: plugin(1, nodePorts),
  NodeResourcesFit: configurable(1, nodeResourcesFit, nodeResourcesFitArgs),
  VolumeRestrictions: plugin(1, volumeRestrictions),
  NodeVolumeLimits: plugin(1, nodeVolumeLimits),
  VolumeBinding: configurable(1, volumeBinding, volumeBindingArgs),
  VolumeZone: plugin(1, volumeZone),
  PodTopologySpread: configurable(2, podTopologySpread, podTopologySpreadArgs),
  InterPodAffinity: configurable(2, interPodAffinity, interPodAffinityArgs),
  DefaultPreemption: configurable(1, defaultPreemption, defaultPreemptionArgs),
  NodeResourcesBalancedAllocation: configurable(
    1,
    nodeResourcesBalancedAllocation,
    nodeResourcesBalancedAllocationArgs,
  ),
  ImageLocality: plugin(1, imageLocality),
  DefaultBinder: plugin(1, defaultBinder),
} as const;

/** The default plugins of kube-scheduler, with their default weights. */
export const defaultPlugins: Profile['plugins'] = Object.values(plugins).map(({ make, weight }) => ({
  plugin: make(),
  weight,
}));
