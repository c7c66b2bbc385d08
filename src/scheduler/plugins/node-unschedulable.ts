import type { Taint } from '../../api/types/node.ts';
import { unresolvable, type Plugin } from '../framework.ts';
import { isTolerated } from '../../api/nodes/toleration.ts';

const cordon: Taint = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };
const cordoned = unresolvable('node(s) were unschedulable');

/** Rejects cordoned nodes, unless the pod tolerates the unschedulable taint. */
export const nodeUnschedulable: Plugin = {
  name: 'NodeUnschedulable',
  reads: 'node-spec',
  filter: (pod, node) => (node.unschedulable && !isTolerated(cordon, pod.tolerations) ? cordoned : undefined),
};
