/** Responds to a guest's `exec` and HTTP requests to containers: as their behaviours script, or else as any request. */

import { containerOf } from '../../../src/apiserver/subresources/pod-target.ts';
import {
  isTrue,
  parseRequestInfo,
  type ResourceRequest,
} from '../../../src/apiserver/requests/request-info.ts';
import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../../src/base/bytes.ts';
import { matchesGlob } from '../../../src/base/text.ts';
import { pods } from '../../../src/client/resources.ts';
import { commandStatusOf } from '../../../src/kubelet/server/command-session.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import { withoutQuery } from '../../../src/platform/http.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { ChannelSocket } from '../../../src/streaming/channel-socket.ts';
import { webSocketHeaders } from '../../../src/streaming/web-socket.ts';
import type { Host } from '../../engine/host.ts';
import { type Behaviour } from '../containers/behaviour.ts';
import type { RunningContainer } from '../containers/running-container.ts';
import { connectionDenial } from '../traffic/network-policies.ts';
import { roundTripMillis } from '../traffic/reachability.ts';
import type { Requests } from '../traffic/requests.ts';
import type { ServiceNetwork } from '../traffic/service-network.ts';
import { awaitResponse } from './await-response.ts';
import { isClusterHost } from './cluster-hosts.ts';
import { refusals } from './guest-report.ts';
import type { GuestRequest, GuestResponse } from './guest.ts';
import { resolvePods } from './pod-addresses.ts';
import { patternOf, type UnscriptedCall } from './unscripted-calls.ts';

/** The `upgrade` header of a Go guest's exec (sim/runner/go-overlay/exec.go). The response is a CommandOutput. */
const goExecProtocol = 'drydock-exec';

interface CommandOutput {
  readonly stdout: string;
  readonly stderr: string;
  /** A Status in JSON. */
  readonly status: string;
}

export interface ScriptedCluster {
  readonly network: ServiceNetwork;
  readonly behaviours: readonly Behaviour[];
  readonly requests: Requests;
  /** Whether a request to a modelled container needs a script, because a test must not rest on an empty response. */
  readonly needsScripts: boolean;
}

/** One process of a guest. */
interface Caller {
  readonly host: Host;
  readonly hostname: string;
  readonly namespace: string;
  readonly platform: Platform;
  readonly guest: { hasTraffic: boolean };
  readonly program?: { readonly running: RunningContainer };
  /** Sends a request to the API server. */
  send(request: GuestRequest, path: string): Promise<GuestResponse>;
  /** Reports a connection that is not simulated, and rejects with a NetworkError. */
  refuse(target: string, call: string, unscripted?: UnscriptedCall): Promise<never>;
}

const urlParts = /^http(s?):\/\/(?:[^/?#@]*@)?(\[.*?\]|[^/?#:@]*)(?::(\d+))?([/?][^#]*)?(?:#.*)?$/;
const responseMillis = 2;
const timeoutMillis = 10_000;

export class ScriptedCalls {
  readonly #cluster: ScriptedCluster;
  readonly #caller: Caller;

  constructor(cluster: ScriptedCluster, caller: Caller) {
    this.#cluster = cluster;
    this.#caller = caller;
  }

  /** Handles a protocol upgrade at the API server. */
  upgrade(request: GuestRequest, path: string): Promise<GuestResponse> {
    const info = parseRequestInfo(request.method, path);
    const target =
      info.isResource && info.resource === 'pods' ? `Pod ${info.namespace}/${info.name}` : withoutQuery(path);
    const isExec = info.isResource && info.resource === 'pods' && info.subresource === 'exec';
    return isExec && info.query.has('command')
      ? this.#exec(request, path, info, target)
      : this.#caller.refuse(target, refusals.upgrade);
  }

  /** Handles a request to anything but the API server. */
  request(request: GuestRequest): Promise<GuestResponse> {
    const { network, behaviours } = this.#cluster;
    const [, secure, host = '', port = secure ? 443 : 80, path = '/'] = urlParts.exec(request.url) ?? [];
    const { addresses, service } = resolvePods(network, host, Number(port), this.#caller.namespace) ?? {};
    if (addresses === undefined && !isClusterHost(host))
      return this.#caller.refuse(`${host}:${port}`, refusals.outside(`send a request to ${host}:${port}`));
    const live = (addresses ?? []).filter(({ ip }) => network.containersAt(ip).length > 0);
    const servers = live.flatMap(({ ip }) => network.containersAt(ip));
    const isScripted =
      servers.some(({ behaviour }) => behaviour?.http !== undefined) ||
      (this.#cluster.needsScripts && !servers.some(({ program }) => program?.isServer));
    if (addresses !== undefined && !isScripted && request.headers['upgrade'] === undefined) {
      const to = service ?? (addresses.length > 0 ? this.#random.pick(addresses) : undefined);
      if (to === undefined) return this.#fail(`no pod is running at ${host}:${port}`);
      return this.#fetch(request, to, path, /^(80|443)$/.test(`${port}`) ? host : `${host}:${port}`);
    }
    const hasScripts = behaviours.some(({ http }) => http !== undefined);
    if (request.headers['upgrade'] !== undefined || (live.length === 0 && !hasScripts))
      return this.#caller.refuse(host, refusals.connection);
    if (live.length === 0) return this.#fail(`no pod is running at ${host}:${port}`);
    const address = this.#random.pick(live);
    return this.#respond(request, path, network.containersAt(address.ip), address.port);
  }

  #fetch(
    { method, headers, body, signal }: GuestRequest,
    to: Parameters<Requests['fetch']>[1],
    path: string,
    host: string,
  ): Promise<GuestResponse> {
    const { guest, program, platform } = this.#caller;
    guest.hasTraffic = true;
    const request = { method, path: path.replace(/^\?/, '/?'), headers: { ...headers, host }, body };
    return awaitResponse(this.#cluster.requests.fetch(program?.running, to, request), platform.clock, {
      signal,
    });
  }

  get #random() {
    return this.#cluster.network.world.random.stream('scripted calls');
  }

  async #respond(
    request: GuestRequest,
    path: string,
    containers: readonly RunningContainer[],
    port: number,
  ): Promise<GuestResponse> {
    const { method, signal } = request;
    const { network } = this.#cluster;
    const scriptOf = ({ behaviour }: RunningContainer) =>
      behaviour?.http?.find(
        (one) =>
          (one.method ?? method) === method &&
          (one.port ?? port) === port &&
          [path, withoutQuery(path)].some((text) => matchesGlob(one.path ?? '*', text)),
      );
    const candidates = containers.filter((one) => mayServe(one, port));
    const listener = candidates.find(({ model }) => model?.listensOn(port));
    const server = listener ?? candidates.find((one) => scriptOf(one) !== undefined) ?? candidates[0];
    if (server === undefined) return this.#fail(`nothing listens on ${containers[0]!.ip}:${port}`);
    const script = scriptOf(server);
    if (script === undefined && server.program?.isServer === true)
      return this.#fetch(request, { ip: server.ip, port }, path, `${server.ip}:${port}`);
    if (script === undefined) {
      const item = { method, port, path: patternOf(withoutQuery(path), server.facts.pod), body: {} };
      return this.#refuseUnscripted(server, 'http', `${method} ${item.path} on port ${port}`, item);
    }
    // A container also serves ports that it does not declare, unless its behaviour names its ports.
    if (
      listener === undefined &&
      (server.model?.isStarting !== false || server.behaviour?.port !== undefined)
    )
      return this.#fail(`nothing listens on ${server.ip}:${port}`);
    const client = network.state.get(pods, this.#caller.namespace, this.#caller.hostname);
    const denial = client && connectionDenial(client, network.podOf(server), port, network.state);
    await this.#reach(server, signal, denial?.policy.metadata.name);
    if (server.model?.serves() === false) return { status: 503, headers: {}, body: emptyBytes };
    const { status = 200, headers = {}, body = '' } = script;
    return {
      status,
      headers: {
        'content-type': typeof body === 'string' ? 'text/plain' : 'application/json',
        ...Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value])),
      },
      body: method === 'HEAD' ? emptyBytes : encodeUtf8(render(body, server)),
    };
  }

  async #exec(
    request: GuestRequest,
    path: string,
    { namespace, name = '', query }: ResourceRequest,
    target: string,
  ): Promise<GuestResponse> {
    const { network } = this.#cluster;
    const { upgrade, ...headers } = request.headers;
    const socket = webSocketHeaders(request.headers, ['v5.channel.k8s.io', 'v4.channel.k8s.io']);
    if (socket === undefined && upgrade !== goExecProtocol)
      return this.#caller.refuse(target, refusals.upgrade);
    // The API server authorizes, admits and validates the request before it misses the upgrade.
    const asked = network.state.get(pods, namespace, name);
    const checked = await this.#caller.send({ ...request, headers }, path);
    if (!(
      checked.body instanceof Uint8Array && decodeUtf8(checked.body).includes('Upgrade request required')
    ))
      return checked;
    const pod = network.state.get(pods, namespace, name);
    const container =
      pod && pod.metadata.uid === asked?.metadata.uid
        ? containerOf(pod, query.get('container') ?? '')
        : undefined;
    const server = network
      .containers()
      .find(({ facts }) => facts.podUid === pod?.metadata.uid && facts.container === container);
    if (server === undefined)
      return { status: 500, headers: {}, body: encodeUtf8(`container not found ("${container ?? ''}")`) };
    const command = query.getAll('command').join(' ');
    const script = server.behaviour?.exec?.find((one) => matchesGlob(one.command ?? '*', command));
    if (script === undefined) {
      const item = { command: patternOf(command, name), stdout: '' };
      return this.#refuseUnscripted(server, 'exec', item.command, item);
    }
    await this.#reach(server, request.signal);
    const streamText = (stream: 'stdout' | 'stderr'): string =>
      isTrue(query.get(stream)) ? render(script[stream] ?? '', server) : '';
    const status = JSON.stringify(commandStatusOf({ exitCode: script.code ?? 0 }));
    return commandResponse({ stdout: streamText('stdout'), stderr: streamText('stderr'), status }, socket);
  }

  /** Waits for one round trip. `policy` names a NetworkPolicy that drops the packets. Rejects with a NetworkError. */
  async #reach(
    { facts, ip }: RunningContainer,
    signal: AbortSignal | undefined,
    policy?: string,
  ): Promise<void> {
    const { world } = this.#cluster.network;
    const { host, platform } = this.#caller;
    const millis =
      policy === undefined
        ? responseMillis + roundTripMillis(world, host, world.host(facts.node), this.#random)
        : Infinity;
    if (!(await platform.clock.sleep(Math.min(millis, timeoutMillis), signal)))
      throw new NetworkError('ABORTED', 'the request was aborted');
    if (millis > timeoutMillis)
      throw new NetworkError(
        'ETIMEDOUT',
        `no response from ${ip}${policy === undefined ? '' : `, because of NetworkPolicy ${policy}`}`,
      );
  }

  #refuseUnscripted(
    { container: { name, image = '' }, facts, behaviour }: RunningContainer,
    key: UnscriptedCall['key'],
    call: string,
    item: object,
  ): Promise<never> {
    return this.#caller.refuse(
      `Pod ${facts.namespace}/${facts.pod}`,
      `${JSON.stringify(call)} by container ${name} (image ${image}); script the result with \`${key}\` in its behaviour`,
      { behaviour: { ...behaviour, image, container: name }, key, item },
    );
  }

  async #fail(message: string): Promise<never> {
    await this.#caller.platform.clock.sleep(responseMillis);
    throw new NetworkError('ECONNREFUSED', message);
  }
}

/** A port belongs to the container that declares it, even before that runs, and otherwise to no init container. */
function mayServe({ pod: { spec }, container, behaviour }: RunningContainer, port: number): boolean {
  const { containers, initContainers = [] } = spec;
  const all = [...containers, ...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always')];
  const declaring = all.filter(({ ports }) => ports?.some(({ containerPort }) => containerPort === port));
  const isScripted = (behaviour?.http ?? behaviour?.port) !== undefined;
  const owners = declaring.length > 0 ? declaring : isScripted ? all : containers;
  return owners.some(({ name }) => name === container.name);
}

function render(value: unknown, { facts, ip }: RunningContainer): string {
  return (typeof value === 'string' ? value : JSON.stringify(value))
    .replaceAll('$(POD_NAME)', facts.pod)
    .replaceAll('$(POD_NAMESPACE)', facts.namespace)
    .replaceAll('$(POD_IP)', ip);
}

function commandResponse(output: CommandOutput, socket: ReturnType<typeof webSocketHeaders>): GuestResponse {
  if (socket === undefined) return { status: 200, headers: {}, body: encodeUtf8(JSON.stringify(output)) };
  return {
    status: 101,
    headers: socket.headers,
    body: emptyBytes,
    upgrade: (stream) => {
      const channels = new ChannelSocket(stream, socket.protocol, {
        message() {},
        drained() {},
        closed() {},
      });
      for (const [i, text] of [output.stdout, output.stderr, output.status].entries())
        if (text !== '') channels.send(i + 1, encodeUtf8(text));
      channels.socket.close();
      return channels.socket;
    },
  };
}
