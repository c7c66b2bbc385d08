import type { Node, Taint } from '../../api/types/node.ts';
import type { AdmissionPlugin } from './plugin.ts';
import { isAbout } from './requests.ts';

const notReady: Taint = { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' };

/** Taints a new node as not ready, until the node lifecycle controller sees that it is ready. */
export function taintNodesByCondition(): AdmissionPlugin {
  return {
    handles: (request) => request.operation === 'CREATE' && isAbout(request, '', 'nodes'),
    mutate({ object }) {
      const node = object as Node;
      const { taints = [] } = node.spec ?? {};
      if (taints.some(({ key, effect }) => key === notReady.key && effect === notReady.effect)) return node;
      return { ...node, spec: { ...node.spec, taints: [...taints, notReady] } } as Node;
    },
  };
}
