import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { Agent, request as send } from 'node:https';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

import type { ApiServerProcess } from '../../e2e/apiserver-process.ts';
import { eventually } from '../../e2e/live-cluster.ts';

/** A client that has written nothing for this long has processed what it has received. */
const idleMillis = 2500;

/** A proxy for an API server that can hold back requests and watch events. It changes and drops nothing. */
export class DelayingProxy {
  readonly #upstream: string;
  readonly #agent: Agent;
  readonly #listener = createServer((request, response) => {
    this.#forward(request, response).catch(() => response.destroy());
  });
  #lastWriteAt = 0;
  #delayRequest: (line: string) => Promise<void> | undefined = () => undefined;
  #delayEvents: (url: string) => Promise<void> | undefined = () => undefined;

  constructor(server: ApiServerProcess) {
    const [ca, cert, key] = ['ca.crt', 'admin.crt', 'admin.key'].map((name) =>
      readFileSync(server.path(name)),
    );
    this.#agent = new Agent({ ca, cert, key, keepAlive: true });
    this.#upstream = server.url;
  }

  /** Returns the proxy's URL. */
  async listen(): Promise<string> {
    await once(this.#listener.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#listener.address() as AddressInfo).port}`;
  }

  /** Holds the requests whose method and path match, except the first `skip`. The result releases them. */
  holdRequests(pattern: RegExp, skip = 0): () => void {
    const { released, release } = createGate();
    let seen = 0;
    this.#delayRequest = (line) => (pattern.test(line) && ++seen > skip ? released : undefined);
    return release;
  }

  /** Holds the events of all watches of a resource. The result releases them. */
  holdEvents(resource: string): () => void {
    const { released, release } = createGate();
    this.#delayEvents = (url) =>
      url.includes(`/${resource}?`) && url.includes('watch=true') ? released : undefined;
    return release;
  }

  async waitUntilIdle(): Promise<void> {
    this.#lastWriteAt = performance.now();
    await eventually(
      'the controllers are idle',
      120_000,
      () => performance.now() - this.#lastWriteAt > idleMillis,
    );
  }

  close(): void {
    this.#listener.close().closeAllConnections();
    this.#agent.destroy();
  }

  async #forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, url = '', headers } = request;
    const body = await buffer(request);
    if (method !== 'GET') this.#lastWriteAt = performance.now();
    await this.#delayRequest(`${method} ${url}`);
    const reply = await new Promise<IncomingMessage>((resolve, reject) => {
      send(this.#upstream + url, { method, headers, agent: this.#agent }, resolve)
        .on('error', reject)
        .end(body);
    });
    response.writeHead(reply.statusCode!, reply.headers).flushHeaders();
    for await (const chunk of reply) {
      await this.#delayEvents(url);
      response.write(chunk);
    }
    response.end();
  }
}

function createGate(): { released: Promise<void>; release: () => void } {
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  return { released, release };
}
