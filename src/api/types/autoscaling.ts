import type { ApiObject, Condition, LabelSelector } from './meta.ts';
import type { ResourceList } from './node.ts';

/** autoscaling/v2 and the metrics that it scales by, as far as drydock's own parts read them. */

export interface HorizontalPodAutoscaler extends ApiObject {
  readonly spec: {
    readonly scaleTargetRef: ObjectName;
    readonly minReplicas?: number;
    readonly maxReplicas: number;
    readonly metrics?: readonly MetricSpec[];
    readonly behavior?: { readonly scaleUp?: ScalingRules; readonly scaleDown?: ScalingRules };
  };
  readonly status?: {
    readonly currentReplicas?: number;
    readonly desiredReplicas: number;
    readonly lastScaleTime?: string;
    readonly currentMetrics?: readonly unknown[];
    readonly conditions?: readonly Condition[];
  };
}

/** An object of the autoscaler's namespace. */
export interface ObjectName {
  readonly apiVersion?: string;
  readonly kind: string;
  readonly name: string;
}

/** One of the sources, which `type` names. */
export interface MetricSpec {
  readonly type: 'Resource' | 'ContainerResource' | 'Pods' | 'Object' | 'External';
  readonly resource?: { readonly name: string; readonly target: MetricTarget };
  readonly containerResource?: {
    readonly name: string;
    readonly container: string;
    readonly target: MetricTarget;
  };
  readonly pods?: { readonly metric: MetricName; readonly target: MetricTarget };
  readonly object?: {
    readonly describedObject: ObjectName;
    readonly metric: MetricName;
    readonly target: MetricTarget;
  };
  readonly external?: { readonly metric: MetricName; readonly target: MetricTarget };
}

export interface MetricName {
  readonly name: string;
  readonly selector?: LabelSelector;
}

/** One of these. */
export interface MetricTarget {
  readonly value?: string;
  readonly averageValue?: string;
  /** Percent of what the pods request. */
  readonly averageUtilization?: number;
}

export interface ScalingRules {
  readonly stabilizationWindowSeconds?: number;
  /** Default Max: what changes most. */
  readonly selectPolicy?: 'Max' | 'Min' | 'Disabled';
  readonly policies?: readonly ScalingPolicy[];
  /** How far from the target is near enough, as a quantity: `0.1`. */
  readonly tolerance?: string;
}

export interface ScalingPolicy {
  readonly type: 'Pods' | 'Percent';
  readonly value: number;
  readonly periodSeconds: number;
}

/** metrics.k8s.io/v1beta1. */
export interface PodMetrics extends ApiObject {
  readonly timestamp: string;
  /** Over how long it was measured: `15s`. */
  readonly window: string;
  readonly containers: readonly { readonly name: string; readonly usage: ResourceList }[];
}
