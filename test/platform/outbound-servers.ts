/** Servers on the loopback for the tests of outbound requests. Each closes when its test ends. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { ServerOptions } from 'node:https';
import { connect, createServer as createTcpServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { onTestFinished } from 'vitest';

export async function listen(server: Server): Promise<number> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => sockets.add(socket.on('error', () => {})));
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

export type Handler = (request: IncomingMessage, response: ServerResponse) => void;

/** Serves HTTP, or HTTPS with `tls`, and returns the port. */
export function serve(handle: Handler, tls?: ServerOptions): Promise<number> {
  return listen(tls === undefined ? createServer(handle) : createTlsServer(tls, handle));
}

function relay(client: Socket, port: number, greeting: string | Buffer): void {
  const upstream = connect(port, '127.0.0.1', () => {
    client.write(greeting);
    client.pipe(upstream).pipe(client);
  });
  upstream.on('error', () => client.destroy());
  client.on('close', () => upstream.destroy());
}

/** Starts an HTTP proxy that resolves every name to 127.0.0.1. `seen` lists its requests. */
export async function startProxy({ login, tls }: { login?: string; tls?: ServerOptions } = {}) {
  const seen: string[] = [];
  const admits = ({ method, url, headers }: IncomingMessage) => {
    seen.push(`${method} ${url}`);
    return login === undefined || headers['proxy-authorization'] === `Basic ${btoa(login)}`;
  };
  const forward: Handler = (incoming, response) => {
    if (!admits(incoming)) return void response.writeHead(407).end();
    const { port, pathname, search } = new URL(incoming.url!);
    const { 'proxy-authorization': _, ...headers } = incoming.headers;
    const options = { host: '127.0.0.1', port, path: pathname + search, method: incoming.method, headers };
    incoming.pipe(
      request(options, (reply) => reply.pipe(response.writeHead(reply.statusCode!, reply.headers))),
    );
  };
  const server = tls === undefined ? createServer(forward) : createTlsServer(tls, forward);
  server.on('connect', (incoming: IncomingMessage, client: Socket) => {
    if (admits(incoming)) relay(client, Number(incoming.url!.split(':').at(-1)), 'HTTP/1.1 200 OK\r\n\r\n');
    else client.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
  });
  return { address: `127.0.0.1:${await listen(server)}`, seen };
}

/** Starts a SOCKS5 proxy (RFC 1928) for requests by name, which it resolves to 127.0.0.1. */
export async function startSocksProxy() {
  const seen: string[] = [];
  const server = createTcpServer((client) => {
    client.once('data', () => {
      client.write(Buffer.from([5, 0]));
      client.once('data', (command) => {
        const port = command.readUInt16BE(command.length - 2);
        seen.push(`${command.subarray(5, -2).toString()}:${port}`);
        relay(client, port, Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]));
      });
    });
  });
  return { address: `127.0.0.1:${await listen(server)}`, seen };
}
