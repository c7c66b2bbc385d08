import { connect, type ClientHttp2Session } from 'node:http2';
import { constants, setPriority } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';

import type { Credentials } from './client.ts';

/**
 * A worker thread that floods the server with 60 concurrent requests on each of 8 connections. Like the
 * Kubernetes clients, it honors Retry-After.
 */
const connections = 8;
const streams = 60;
const { url, credentials } = workerData as { readonly url: string; readonly credentials: Credentials };

if (process.getuid?.() === 0) setPriority(constants.priority.PRIORITY_NORMAL);

/** Sends one request. Returns its Retry-After in seconds, or 0 if it was served. */
function send(session: ClientHttp2Session): Promise<number> {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ':path': '/api/v1/namespaces' }).resume();
    let seconds = 0;
    stream.once('response', (headers) => (seconds = Number(headers['retry-after'] ?? 0)));
    stream.once('error', reject).once('end', () => resolve(seconds));
  });
}

async function sendForever(session: ClientHttp2Session): Promise<never> {
  for (;;) {
    const seconds = await send(session);
    if (seconds === 0) continue;
    parentPort?.postMessage('turned away');
    await sleep(1000 * seconds);
  }
}

await Promise.all(
  Array.from({ length: connections }, () => connect(url, credentials)).flatMap((session) =>
    Array.from({ length: streams }, () => sendForever(session)),
  ),
);
