import { connect, type ClientHttp2Session } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';

const probeIntervalMillis = 50;
const probeMillisMax = 60_000;

interface ProbedServer {
  /** The server's port on 127.0.0.1. */
  readonly port: number;
  readonly ca: string;
  /** Without a bearer token, the probes are anonymous. */
  readonly token?: string;
}

/**
 * Probes /livez on a connection of its own while `work` runs. Returns the longest wait in milliseconds, which
 * is Infinity if a probe failed. A server that `isStarting` may fail until its first success.
 */
export async function longestLivezWait(
  { port, ca, token }: ProbedServer,
  work: () => Promise<unknown>,
  { isStarting = false } = {},
): Promise<number> {
  let session: ClientHttp2Session | undefined;
  const probe = (): Promise<boolean> => {
    if (session === undefined || session.closed || session.destroyed)
      session = connect(`https://127.0.0.1:${port}`, { ca }).on('error', () => {});
    return isLive(session, token);
  };
  let mayFail = !(await probe()) && isStarting;
  const done = new AbortController();
  let longest = 0;
  const keepProbing = async (): Promise<void> => {
    while (!done.signal.aborted) {
      const startedAt = performance.now();
      const hasSucceeded = await probe();
      longest = Math.max(longest, hasSucceeded || mayFail ? performance.now() - startedAt : Infinity);
      if (hasSucceeded) mayFail = false;
      await sleep(probeIntervalMillis);
    }
    session?.destroy();
  };
  await Promise.all([keepProbing(), work().finally(() => done.abort())]);
  return mayFail ? Infinity : longest;
}

function isLive(session: ClientHttp2Session, token: string | undefined): Promise<boolean> {
  const stream = session.request({
    ':path': '/livez',
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
  });
  stream.setTimeout(probeMillisMax, () => stream.destroy());
  return new Promise((resolve) => {
    stream.resume().on('response', (head) => resolve(head[':status'] === 200));
    stream.on('error', () => resolve(false)).on('close', () => resolve(false));
  });
}
