import { badRequest } from '../../api/meta/errors.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import { emptyBytes } from '../../base/bytes.ts';
import type { HttpResponse } from '../../platform/http.ts';
import type { ByteStream, StreamEvents } from '../../platform/streams.ts';
import { Tunnel } from '../../streaming/tunnel.ts';
import { WebSocket, webSocketHeaders } from '../../streaming/web-socket.ts';
import { attributesOf } from '../authorization/authorization.ts';
import { isTrue } from '../requests/request-info.ts';
import type { ResourceCall } from '../requests/resource-call.ts';
import { containerOf, nodeOfPod } from './pod-target.ts';
import { Relay } from './relay.ts';
import { commandStreams, portStreams } from './relayed-streams.ts';
import type { SubresourceHandler } from './handler.ts';

const v4Protocols = ['v4.channel.k8s.io', 'v4.base64.channel.k8s.io'] as const;
const commandProtocols = ['v5.channel.k8s.io', ...v4Protocols, 'channel.k8s.io', 'base64.channel.k8s.io', ''];
/** Each port needs two channels, and the channel number is one byte. */
const portsMax = 127;
/** In the base64 protocol, the channel number is one digit. */
const base64PortsMax = 5;
/** Raw SPDY, tunnelled in WebSocket messages. */
const tunnelProtocol = 'SPDY/3.1+portforward.k8s.io';

/** The query parameter for each stream, in the client's request and in the kubelet's. */
const streamParameters = [
  ['stdin', 'input'],
  ['stdout', 'output'],
  ['stderr', 'error'],
  ['tty', 'tty'],
] as const;

/**
 * Handles `pods/exec` and `pods/attach` by relaying the streams between the client and the kubelet. Rejects
 * with ApiError.
 */
export const command: SubresourceHandler = async (call, { name: root }) => {
  await requireCreate(call);
  const { query } = call.info;
  const isRequested = (name: string): boolean => isTrue(query.get(name));
  await call.admit('CONNECT', {
    kind: root === 'exec' ? 'PodExecOptions' : 'PodAttachOptions',
    apiVersion: 'v1',
    ...Object.fromEntries(
      streamParameters.filter(([name]) => isRequested(name)).map(([name]) => [name, true]),
    ),
    ...(query.get('container') !== null && { container: query.get('container') }),
    ...(root === 'exec' && { command: query.getAll('command') }),
  });
  const pod = (await call.registry.get(call.info.namespace, call.name)) as Pod;
  const container = containerOf(pod, query.get('container') ?? '');
  const node = await nodeOfPod(call.parts.registries, pod);
  const parameters = new URLSearchParams();
  if (root === 'exec') for (const argument of query.getAll('command')) parameters.append('command', argument);
  const wanted = streamParameters.filter(([name]) => isRequested(name));
  for (const [, name] of wanted) parameters.set(name, '1');
  const path = `/${root}/${pod.metadata.namespace}/${call.name}/${container}?${parameters.toString()}`;
  const socket = webSocketHeaders(call.request.headers, commandProtocols);
  if (socket === undefined) return tunnel(call, node, path);
  const relay = new Relay(
    socket.protocol,
    commandStreams(
      wanted.map(([name]) => name),
      socket.protocol,
    ),
  );
  // Over SPDY, v5 is the same as v4.
  await upgradeKubelet(call, node, path, 'v4.channel.k8s.io', relay.kubelet);
  return { status: 101, headers: socket.headers, body: emptyBytes, upgrade: relay.client };
};

/**
 * Handles `pods/portforward`. kubectl names its ports inside SPDY, and other clients name them in the query.
 * Rejects with ApiError.
 */
export const portForward: SubresourceHandler = async (call) => {
  await requireCreate(call);
  const ports = portsOf(call.info.query);
  await call.admit('CONNECT', {
    kind: 'PodPortForwardOptions',
    apiVersion: 'v1',
    ...(ports.length > 0 && { ports }),
  });
  const pod = (await call.registry.get(call.info.namespace, call.name)) as Pod;
  const path = `/portForward/${pod.metadata.namespace}/${call.name}`;
  const socket = webSocketHeaders(call.request.headers, [tunnelProtocol, ...v4Protocols, '']);
  if (socket?.protocol.includes('base64') === true && ports.length > base64PortsMax)
    throw badRequest(`at most ${base64PortsMax} ports can be forwarded at once in base64`);
  const node = await nodeOfPod(call.parts.registries, pod);
  if (socket === undefined) return tunnel(call, node, path);
  if (socket.protocol !== tunnelProtocol) {
    if (ports.length === 0) throw badRequest('query parameter "port" is required');
    const relay = new Relay(socket.protocol, portStreams(ports));
    await upgradeKubelet(call, node, path, 'portforward.k8s.io', relay.kubelet);
    return { status: 101, headers: socket.headers, body: emptyBytes, upgrade: relay.client };
  }
  const bytes = new Tunnel();
  await upgradeKubelet(call, node, path, 'portforward.k8s.io', bytes.first);
  return {
    status: 101,
    headers: socket.headers,
    body: emptyBytes,
    upgrade: (stream) => inMessages(bytes, stream),
  };
};

/** Parses the `ports` parameter. Throws ApiError BadRequest. */
function portsOf(query: URLSearchParams): readonly number[] {
  const texts = query.getAll('ports').flatMap((list) => list.split(','));
  if (texts.length > portsMax) throw badRequest(`at most ${portsMax} ports can be forwarded at once`);
  return texts.map((text) => {
    const port = Number(text);
    if (!/^\d+$/.test(text) || port < 1 || port > 65_535)
      throw badRequest(`unable to parse ${JSON.stringify(text)} as a port`);
    return port;
  });
}

/**
 * Requires the `create` permission, as Kubernetes does since 1.35. A WebSocket starts with a GET, which would
 * otherwise give read-only users a shell.
 */
export async function requireCreate({ parts, user, info }: ResourceCall): Promise<void> {
  const denial = await parts.authorization.denialOf({ ...attributesOf(user, info), verb: 'create' });
  if (denial !== undefined) throw denial;
}

/** Connects a SPDY client directly to the kubelet. */
async function tunnel(call: ResourceCall, node: Node, path: string): Promise<HttpResponse> {
  const { headers } = call.request;
  if (headers['upgrade']?.toLowerCase() !== 'spdy/3.1') throw badRequest('Upgrade request required');
  const bytes = new Tunnel();
  const protocol = headers['x-stream-protocol-version'] ?? '';
  const response = await upgradeKubelet(call, node, path, protocol, bytes.first);
  return { status: 101, headers: response.headers, body: emptyBytes, upgrade: bytes.second };
}

function upgradeKubelet(
  { parts }: ResourceCall,
  node: Node,
  path: string,
  protocol: string,
  accept: (stream: ByteStream) => StreamEvents,
): Promise<HttpResponse> {
  const headers = { connection: 'Upgrade', upgrade: 'SPDY/3.1', 'x-stream-protocol-version': protocol };
  const request = { method: 'POST', path, headers, body: emptyBytes };
  return parts.kubelets.requestExpecting(node, request, 101, { accept });
}

/** Returns the client's end of a tunnel whose bytes travel in WebSocket messages. */
function inMessages(bytes: Tunnel, stream: ByteStream): StreamEvents {
  return new WebSocket(stream, (socket) => {
    const events = bytes.second({
      remoteHost: stream.remoteHost,
      isWrittenOut: false,
      write: (part) => socket.send(part),
      end: () => socket.close(),
      pause: () => socket.pause(),
      resume: () => socket.resume(),
      destroy: () => socket.close(),
    });
    return { message: events.data, drained: events.drained, closed: () => events.closed() };
  });
}
