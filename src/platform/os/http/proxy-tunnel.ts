import { request as httpRequest } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';

import { percentDecoded } from '../../../base/percent.ts';
import { NetworkError } from '../../errors.ts';
import type { Address } from '../../network.ts';
import type { Connect } from '../net/machine-loopback.ts';
import { addressText, connectError, messageOf } from '../system-errors.ts';

const tunnelMillisMax = 30_000;

export function isSocks(proxy: URL): boolean {
  return proxy.protocol.startsWith('socks');
}

export function proxyAddress(proxy: URL): Address {
  const defaultPort = isSocks(proxy) ? 1080 : proxy.protocol === 'https:' ? 443 : 80;
  return { host: proxy.hostname.replace(/^\[|\]$/g, ''), port: Number(proxy.port || defaultPort) };
}

/** Returns the header with the credentials in the proxy's URL, if it has any. */
export function proxyHeaders({ username, password }: URL): Readonly<Record<string, string>> {
  if (username === '' && password === '') return {};
  const pair = `${percentDecoded(username)}:${percentDecoded(password)}`;
  return { 'proxy-authorization': `Basic ${Buffer.from(pair).toString('base64')}` };
}

/**
 * Opens a connection to `target` through an HTTP CONNECT or SOCKS5 proxy, which resolves the target's name.
 * `trust` verifies an https proxy, and `connect` replaces the usual connection to the proxy. Rejects with a
 * NetworkError that names the proxy but not its credentials.
 */
export async function openTunnel(
  proxy: URL,
  target: Address,
  trust: () => ConnectionOptions,
  connect?: Connect,
): Promise<Socket> {
  try {
    const opened = await connect?.(proxyAddress(proxy));
    return await (isSocks(proxy)
      ? socksTunnel(proxy, target, opened)
      : connectTunnel(proxy, target, trust, opened));
  } catch (error) {
    throw proxyError(error, proxy, target);
  }
}

export function proxyError(error: unknown, proxy: URL, target: Address): NetworkError {
  const { code, message } = connectError(error, proxyAddress(proxy));
  const reason = message.replace(/^connection to \S+ failed: /, '');
  return new NetworkError(
    code,
    `connection to ${addressText(target)} through the proxy ${addressText(proxyAddress(proxy))} failed: ${reason}`,
  );
}

function connectTunnel(
  proxy: URL,
  target: Address,
  trust: () => ConnectionOptions,
  opened: Socket | undefined,
): Promise<Socket> {
  const address = proxyAddress(proxy);
  const servername = isIP(address.host) === 0 ? address.host : '';
  const secure = proxy.protocol === 'https:' ? { ...trust(), servername } : undefined;
  const over = (socket: Socket): Socket =>
    secure ? connectTls({ ...secure, host: address.host, socket }) : socket;
  const options: RequestOptions = {
    ...address,
    method: 'CONNECT',
    path: addressText(target),
    headers: { host: addressText(target), ...proxyHeaders(proxy) },
    ...(opened === undefined ? { agent: false } : { createConnection: () => over(opened) }),
  };
  return new Promise((resolve, reject) => {
    const request = secure ? httpsRequest({ ...options, ...secure }) : httpRequest(options);
    const timer = setTimeout(() => {
      request.destroy(new NetworkError('ETIMEDOUT', `no response within ${tunnelMillisMax} ms`));
    }, tunnelMillisMax).unref();
    request.on('error', (error) => {
      clearTimeout(timer);
      reject(error);
    });
    request.once('connect', ({ statusCode = 0, statusMessage }: IncomingMessage, socket: Socket) => {
      clearTimeout(timer);
      if (statusCode >= 200 && statusCode < 300) return resolve(socket);
      socket.destroy();
      // Nothing has reached the target, so a caller may retry as after a refused connection.
      reject(new NetworkError('ECONNREFUSED', `the proxy returned status ${statusCode} ${statusMessage}`));
    });
    request.end();
  });
}

async function socksTunnel(proxy: URL, destination: Address, opened: Socket | undefined): Promise<Socket> {
  const { SocksClient } = await import('socks');
  const credentials = { userId: percentDecoded(proxy.username), password: percentDecoded(proxy.password) };
  try {
    const { socket } = await SocksClient.createConnection({
      proxy: { ...proxyAddress(proxy), type: 5, ...credentials },
      command: 'connect',
      destination,
      timeout: tunnelMillisMax,
      ...(opened && { existing_socket: opened }),
    });
    return socket;
  } catch (error) {
    // The library's error is not kept as the cause, because it contains the credentials.
    throw new NetworkError('ECONNREFUSED', messageOf(error));
  }
}
