import type { Pod } from '../../api/types/pod.ts';
import { emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import { bodyInWebSocket } from '../../streaming/body-socket.ts';
import { webSocketHeaders } from '../../streaming/web-socket.ts';
import { kubeletLogQuery } from './log-options.ts';
import { containerOf, nodeOfPod } from './pod-target.ts';
import type { SubresourceHandler } from './handler.ts';

const base64Protocol = 'base64.binary.k8s.io';

/**
 * Handles GET pods/NAME/log by streaming the log from the kubelet of the pod's node. Rejects with ApiError.
 */
export const log: SubresourceHandler = async (call) => {
  const { kubelets, registries } = call.parts;
  const { namespace, query } = call.info;
  const text = kubeletLogQuery(query, call.name).toString();
  const pod = (await call.registry.get(namespace, call.name)) as Pod;
  const container = containerOf(pod, query.get('container') ?? '');
  if ((pod.spec.nodeName ?? '') === '') return { status: 204, headers: {}, body: emptyBytes };
  const node = await nodeOfPod(registries, pod);
  const path = `/containerLogs/${pod.metadata.namespace}/${call.name}/${container}${text === '' ? '' : `?${text}`}`;
  const request = { method: 'GET', path, headers: {}, body: emptyBytes };
  const socket = webSocketHeaders(call.request.headers, ['binary.k8s.io', base64Protocol, '']);
  // Without the signal, a followed log stays open at the kubelet until the container writes another line.
  const signal = socket === undefined ? call.request.disconnectSignal?.() : undefined;
  const { body } = await kubelets.requestExpecting(node, request, 200, { signal });
  if (socket === undefined) return { status: 200, headers: { 'content-type': 'text/plain' }, body };
  return bodyInWebSocket(socket.headers, body, (client, chunk) =>
    socket.protocol === base64Protocol ? client.sendText(encodeUtf8(chunk.toBase64())) : client.send(chunk),
  );
};
