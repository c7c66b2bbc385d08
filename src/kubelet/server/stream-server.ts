import type { Pod } from '../../api/types/pod.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import type { Lister } from '../../client/informer.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ByteStream, StreamEvents } from '../../platform/streams.ts';
import { SpdyConnection } from '../../streaming/spdy-connection.ts';
import type { Runtime, RuntimeContainer } from '../runtime/runtime.ts';
import { CommandSession } from './command-session.ts';
import { PortForwarding } from './port-forwarding.ts';

/**
 * The supported exec and attach protocols, newest first. Since version 4, the exit is reported as a Status.
 */
const commandProtocols = ['v5.channel.k8s.io', 'v4.channel.k8s.io'] as const;
const portProtocols = ['portforward.k8s.io'] as const;

/**
 * Serves the SPDY/3.1 endpoints `/exec/NS/POD/CONTAINER`, `/attach/NS/POD/CONTAINER` and
 * `/portForward/NS/POD`.
 */
export class StreamServer {
  readonly #platform: Platform;
  readonly #runtime: Runtime;
  readonly #pods: Lister<Pod>;

  constructor(platform: Platform, options: { readonly runtime: Runtime; readonly pods: Lister<Pod> }) {
    this.#platform = platform;
    this.#runtime = options.runtime;
    this.#pods = options.pods;
  }

  /** Handles a request, or returns undefined if its path is not a streaming endpoint. */
  async handle(
    request: HttpServerRequest,
    segments: readonly string[],
    query: URLSearchParams,
  ): Promise<HttpResponse | undefined> {
    const [root, namespace = '', name = '', container = ''] = segments;
    if (root !== 'exec' && root !== 'attach' && root !== 'portForward') return undefined;
    const pod = this.#pods.get(`${namespace}/${name}`);
    if (pod === undefined) return text(404, `pod "${name}" not found in namespace "${namespace}"`);
    const sandboxes = await this.#runtime.listPodSandbox();
    const sandbox = sandboxes.find(({ config }) => config.uid === pod.metadata.uid);
    if (root === 'portForward') {
      if (sandbox?.state !== 'Ready') return text(404, `pod ${namespace}/${name} is not running`);
      const endpoint = { ip: sandbox.ip, networkPath: await this.#runtime.networkPath(sandbox.id) };
      return negotiateUpgrade(
        request,
        portProtocols,
        (stream) => new PortForwarding(this.#platform, endpoint, stream).connection,
      );
    }
    const running = (await this.#runtime.listContainers()).find(
      (one): one is RuntimeContainer =>
        one.sandboxId === sandbox?.id && one.name === container && one.state === 'Running',
    );
    if (running === undefined) return text(404, `container not found ("${container}")`);
    const command = root === 'exec' ? query.getAll('command') : undefined;
    if (command?.length === 0) return text(400, 'you must specify at least 1 command for the container');
    const options = {
      runtime: this.#runtime,
      containment: this.#platform.containment,
      containerId: running.id,
      command,
      terminal: isTrue(query.get('tty')),
      streams: (['input', 'output', 'error'] as const).filter((one) => isTrue(query.get(one))),
    };
    if (options.streams.length === 0)
      return text(400, 'you must specify at least 1 of stdin, stdout, stderr');
    return negotiateUpgrade(
      request,
      commandProtocols,
      (stream) => new CommandSession(options, stream).connection,
    );
  }
}

/**
 * Negotiates a subprotocol. Returns a 101 response with the first of `protocols` that the client offers, or
 * an error response.
 */
function negotiateUpgrade(
  { headers }: HttpServerRequest,
  protocols: readonly string[],
  upgrade: (stream: ByteStream) => SpdyConnection,
): HttpResponse {
  if (headers['upgrade']?.toLowerCase() !== 'spdy/3.1') {
    return text(400, 'unable to upgrade: missing upgrade headers in request');
  }
  const offered = (headers['x-stream-protocol-version'] ?? '').split(',').map((one) => one.trim());
  const protocol = protocols.find((one) => offered.includes(one));
  if (protocol === undefined) {
    return text(
      403,
      `unable to upgrade: unable to negotiate protocol: client supports ${offered.join(', ')}`,
    );
  }
  return {
    status: 101,
    headers: { connection: 'Upgrade', upgrade: 'SPDY/3.1', 'x-stream-protocol-version': protocol },
    body: new Uint8Array(0),
    upgrade: (stream): StreamEvents => upgrade(stream),
  };
}

function isTrue(value: string | null): boolean {
  return value === '1' || value === 'true';
}

function text(status: number, body: string): HttpResponse {
  return { status, headers: { 'content-type': 'text/plain; charset=utf-8' }, body: encodeUtf8(`${body}\n`) };
}
