import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../../base/bytes.ts';
import { NetworkError } from '../../../platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../../../platform/http.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ExitStatus } from '../../../platform/processes.ts';
import type { ByteStream, StreamEvents } from '../../../platform/streams.ts';
import { SpdyConnection } from '../../../streaming/spdy-connection.ts';
import type { SpdyStream } from '../../../streaming/spdy-connection.ts';
import { RuntimeError } from '../runtime.ts';
import type { AttachOptions, ContainerProcess } from '../runtime.ts';

/**
 * Version 4 reports the exit as a Status. SPDY is used because it can close stdin, which version 4 over
 * WebSocket cannot.
 */
const streamProtocol = 'v4.channel.k8s.io';

interface Status {
  readonly status?: string;
  readonly message?: string;
  readonly details?: { readonly causes?: readonly { readonly reason?: string; readonly message?: string }[] };
}

/**
 * Connects to the streaming URL that the runtime returned for an Exec or Attach call. The protocol cannot
 * send signals, so `signal` only disconnects and leaves the process running.
 */
export async function openExecSession(
  { network }: Platform,
  url: string,
  options: AttachOptions,
): Promise<ContainerProcess> {
  const [, host = '', port = '', path = ''] = /^http:\/\/(.+):(\d+)(\/.*)$/.exec(url) ?? [];
  if (host === '') {
    throw new RuntimeError(
      'Unsupported',
      `unsupported streaming URL ${url} from the container runtime: expected plain HTTP`,
    );
  }
  const address = { host: host.replace(/^\[(.*)\]$/, '$1'), port: Number(port) };
  return await openCommandStream(
    (request, accept) => network.http.request(address, { ...request, path }, { tls: 'none' }, accept),
    options,
  );
}

/** Like `openExecSession`, for any server of the protocol. `send` adds the path, and sends the upgrade request. */
export async function openCommandStream(
  send: (
    request: Omit<HttpRequest, 'path'>,
    accept: (stream: ByteStream) => StreamEvents,
  ) => Promise<HttpResponse>,
  options: AttachOptions,
): Promise<ContainerProcess> {
  const exited = Promise.withResolvers<ExitStatus>();
  // Callers need not await the exit, so avoid an unhandled rejection.
  exited.promise.catch(() => {});
  const { terminal, output, interactive } = options;
  let connection: SpdyConnection | undefined;
  const headers = { connection: 'Upgrade', upgrade: 'SPDY/3.1', 'x-stream-protocol-version': streamProtocol };
  try {
    const response = await send({ method: 'POST', headers, body: emptyBytes }, (stream) => {
      connection = new SpdyConnection(stream, 'client', {
        opened: () => ({ data: () => {}, ended: () => {}, broken: () => {} }),
        drained: () => interactive.drained(),
        closed: () => {
          exited.reject(
            new RuntimeError(
              'Unavailable',
              'the container runtime closed the stream before the process exited',
            ),
          );
        },
      });
      return connection;
    });
    if (connection === undefined) {
      throw new RuntimeError(
        'Unavailable',
        `the container runtime rejected the streaming request with status ${response.status}`,
      );
    }
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    throw new RuntimeError('Unavailable', error.message, { cause: error });
  }
  const session = connection;
  const open = (streamtype: string, onData: (bytes: Uint8Array) => void): SpdyStream =>
    session.open({ streamtype }, { data: onData, ended: () => {}, broken: () => {} });

  // The status arrives after all output. Some runtimes then close the stream, and others the whole
  // connection.
  let status = '';
  const finish = (): void => {
    if (status !== '') settle(status, exited);
    session.close();
  };
  session.open(
    { streamtype: 'error' },
    { data: (bytes) => void (status += decodeUtf8(bytes)), ended: finish, broken: finish },
  );
  const input = options.input ? open('stdin', () => {}) : undefined;
  open('stdout', (bytes) => output('stdout', bytes));
  const size = terminal ? open('resize', () => {}) : undefined;
  if (!terminal) open('stderr', (bytes) => output('stderr', bytes));
  return {
    exited: exited.promise,
    pipes: {
      write: (bytes) => input?.write(bytes) ?? true,
      end: () => input?.end(),
      pause: () => session.pause(),
      resume: () => session.resume(),
    },
    signal: (signal) => {
      exited.resolve({ exitCode: signalCodes[signal], signal });
      session.close();
    },
    resize: ({ columns, rows }) =>
      void size?.write(encodeUtf8(`${JSON.stringify({ Width: columns, Height: rows })}\n`)),
  };
}

const signalCodes = { SIGINT: 130, SIGKILL: 137, SIGTERM: 143 } as const;

function settle(text: string, exited: ReturnType<typeof Promise.withResolvers<ExitStatus>>): void {
  let parsed: Status | null;
  try {
    parsed = JSON.parse(text) as Status | null;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    // The connection broke in the middle of the status.
    exited.reject(
      new RuntimeError('Unavailable', `the container runtime sent an invalid exit status: ${text}`),
    );
    return;
  }
  const { status, message = text, details } = parsed ?? {};
  const code = details?.causes?.find(({ reason }) => reason === 'ExitCode')?.message;
  if (status === 'Success') exited.resolve({ exitCode: 0 });
  else if (code !== undefined) exited.resolve({ exitCode: Number(code) });
  else exited.reject(new RuntimeError('StartFailed', message));
}
