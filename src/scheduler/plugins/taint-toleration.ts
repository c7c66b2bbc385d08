import { unresolvable, type Plugin } from '../framework.ts';
import { normalizeReversed } from './normalize.ts';
import { hasUntoleratedTaint, isTolerated } from '../../api/nodes/toleration.ts';

const untolerated = unresolvable('node(s) had untolerated taint(s)');

/**
 * Rejects nodes with untolerated taints, and prefers nodes with fewer untolerated PreferNoSchedule taints.
 */
export const taintToleration: Plugin = {
  name: 'TaintToleration',
  reads: 'node-spec',
  filter: (pod, node) => (hasUntoleratedTaint(pod.tolerations, node.taints) ? untolerated : undefined),
  score(pod, node) {
    let soft = 0;
    for (const taint of node.taints) {
      if (taint.effect === 'PreferNoSchedule' && !isTolerated(taint, pod.tolerations)) soft++;
    }
    return soft;
  },
  normalize: normalizeReversed,
};
