import type { PodView } from '../state/pod-view.ts';

/** An effect that the driver must perform. */
export type Action =
  /** Bind the pod, then reply with `bound` or `binding-failed`. `pod.devices` are its assigned devices. */
  | { readonly type: 'bind'; readonly pod: PodView; readonly node: string }
  /** Requires no API call: a Permit plugin makes the pod wait, and the pod keeps its reserved node. */
  | { readonly type: 'hold'; readonly pod: PodView }
  /** Report why the pod is unschedulable. */
  | {
      readonly type: 'reject';
      readonly pod: PodView;
      readonly message: string;
      readonly nominatedNode: string | undefined;
    }
  | {
      readonly type: 'evict';
      readonly victims: readonly PodView[];
      readonly preemptor: PodView;
      readonly node: string;
    }
  /** Call the extenders, then reply with `extended`. No other cycle runs until then. */
  | { readonly type: 'ask'; readonly pod: PodView; readonly nodes: readonly string[] };
