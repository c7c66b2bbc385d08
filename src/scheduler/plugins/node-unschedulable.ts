import type { Taint } from '../../api/types/node.ts';
import { unresolvable, type Plugin, type Rejection } from '../framework.ts';
import { isTolerated } from '../../api/nodes/toleration.ts';

const cordon: Taint = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };
const cordoned = unresolvable('node(s) were unschedulable');
export const suspected: Rejection = unresolvable('node(s) were suspect');

/** Rejects suspect nodes, and cordoned nodes unless the pod tolerates the unschedulable taint. */
export const nodeUnschedulable: Plugin = {
  name: 'NodeUnschedulable',
  reads: 'node-spec',
  filter(pod, node) {
    if (node.unschedulable && !isTolerated(cordon, pod.tolerations)) return cordoned;
    return node.isSuspect === true ? suspected : undefined;
  },
};
