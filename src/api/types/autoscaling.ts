import type { ApiObject, Condition, LabelSelector } from './meta.ts';
import type { ResourceList } from './node.ts';

/** The autoscaling/v2 and metrics kinds, limited to the fields that drydock's components use. */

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

/** A reference to an object in the namespace of the autoscaler. */
export interface ObjectName {
  readonly apiVersion?: string;
  readonly kind: string;
  readonly name: string;
}

/** A metric to scale on. `type` names the one source that is set. */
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

/** The target of a metric. Exactly one field is set. */
export interface MetricTarget {
  readonly value?: string;
  readonly averageValue?: string;
  /** A percentage of the resource requests of the pods. */
  readonly averageUtilization?: number;
}

export interface ScalingRules {
  readonly stabilizationWindowSeconds?: number;
  /** Defaults to Max, which selects the policy that allows the largest change. */
  readonly selectPolicy?: 'Max' | 'Min' | 'Disabled';
  readonly policies?: readonly ScalingPolicy[];
  /** The relative deviation from the target that does not cause scaling, as a quantity such as `0.1`. */
  readonly tolerance?: string;
}

export interface ScalingPolicy {
  readonly type: 'Pods' | 'Percent';
  readonly value: number;
  readonly periodSeconds: number;
}

/** The PodMetrics kind of metrics.k8s.io/v1beta1. */
export interface PodMetrics extends ApiObject {
  readonly timestamp: string;
  /** The measurement interval, such as `15s`. */
  readonly window: string;
  readonly containers: readonly { readonly name: string; readonly usage: ResourceList }[];
}
