/** Sets the taint of a copy on the Nodes in a store that is being restored. An agent may take over any of them. */

import { withCopyTaint } from '../../api/nodes/copy-taint.ts';
import type { Node } from '../../api/types/node.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { parseObject } from '../../cluster/revocation/revocation-list.ts';
import { serverAgentId } from '../../cluster/settings.ts';
import { agentIdAnnotation } from '../../controllers/nodes/node-ownership.ts';
import type { Store } from '../../mvcc/store.ts';
import { prefixEnd } from '../../mvcc/types.ts';

const nodesPrefix = '/registry/minions/';

export function taintNodes(store: Store): void {
  editNodes(store, (node) => withCopyTaint(node, true));
}

/** For a copy that replaces its original. The Node of the restored server keeps its taint, until the operator removes it. */
export function untaintOtherNodes(store: Store, serverName: string): void {
  editNodes(store, (node) =>
    node.metadata.annotations?.[agentIdAnnotation] === serverAgentId(serverName)
      ? node
      : withCopyTaint(node, false),
  );
}

function editNodes(store: Store, edit: (node: Node) => Node): void {
  const found = store.range({ key: nodesPrefix, rangeEnd: prefixEnd(nodesPrefix) });
  for (const { key, value } of found.ok ? found.value.kvs : []) {
    const stored: object = parseObject(value);
    // Kubernetes stored it as protobuf, and no kubelet has written it since.
    if (!('metadata' in stored)) continue;
    const edited = edit(stored as Node);
    if (edited !== stored) store.put({ key, value: encodeUtf8(JSON.stringify(edited)) });
  }
}
