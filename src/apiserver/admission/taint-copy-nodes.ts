import { withCopyTaint } from '../../api/nodes/copy-taint.ts';
import type { Node } from '../../api/types/node.ts';
import type { AdmissionPlugin } from './plugin.ts';
import { isAbout } from './requests.ts';

/** Taints each new node of a restored copy, because an agent that joins does not know that the cluster is one. */
export function taintCopyNodes(): AdmissionPlugin {
  return {
    handles: (request) => request.operation === 'CREATE' && isAbout(request, '', 'nodes'),
    mutate: ({ object }) => withCopyTaint(object as Node, true),
  };
}
