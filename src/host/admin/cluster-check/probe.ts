/** The program in the pods of `drydock check --cluster`. It runs on the Node.js of the node's agent. Its argument is a ProbeTask. */

import * as dns from 'node:dns/promises';
import * as fs from 'node:fs';
import * as net from 'node:net';

interface CallTask {
  readonly role: 'call';
  readonly namespace: string;
  readonly clusterIP: string;
  readonly outsideName: string;
  /** The serving pods. Each has the same port on its own address and in the Service. */
  readonly targets: readonly { readonly address: string; readonly port: number }[];
  /** How long a failing call is retried. */
  readonly millisMax: number;
}

export type ProbeTask =
  | { readonly role: 'serve'; readonly port: number }
  | { readonly role: 'write'; readonly file: string }
  | { readonly role: 'resolve'; readonly outsideName: string }
  | CallTask;

/** The termination message of a `resolve`, whose pod has its node's network and resolvers. */
export interface LookupReport {
  readonly servers: string;
  /** An error code, or an empty string. */
  readonly problem: string;
}

/** The termination message of a `call`. Each attempt has an error code, or an empty string if it succeeded. */
export interface CallReport {
  readonly targets: readonly { readonly small: string; readonly large: string; readonly service: string }[];
  /** Absent if the pod's resolv.conf is not that of the cluster. */
  readonly dns?: { readonly server: string; readonly udp: string; readonly tcp: string };
  /** Absent unless cluster DNS works. */
  readonly outside?: LookupReport | undefined;
}

const retryMillis = 300;
// Virtual interfaces pass a long write as one offloaded segment, whatever their MTU. The shorter writes fill
// exactly one packet, with IPv6 or IPv4 and with or without VXLAN.
const largeSizes = [1358, 1398, 1428, 1448, 32_768];

/** Sends messages of these sizes, each after the echo of the one before. */
async function echo(host: string, port: number, sizes: readonly number[]): Promise<void> {
  const socket = net.connect({ host, port, noDelay: true });
  await new Promise((resolve, reject) => socket.on('connect', resolve).on('error', reject));
  const chunks = socket[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  for (const size of sizes) {
    socket.write(Buffer.alloc(size));
    for (let received = 0; received < size;) {
      const chunk = await chunks.next();
      if (chunk.done === true) throw new Error('connection closed');
      received += chunk.value.length;
    }
  }
  socket.destroy();
}

/** Attempts overlap, so that neither a lost packet nor a slow host causes a failure. */
async function retry(millisMax: number, attempt: () => Promise<void>): Promise<string> {
  let problem = 'timeout';
  const running: Promise<boolean>[] = [];
  for (let millis = 0; millis < millisMax; millis += retryMillis) {
    running.push(
      new Promise((resolve) => {
        attempt().then(
          () => resolve(true),
          (error: NodeJS.ErrnoException) => (problem = error.code ?? error.message),
        );
      }),
    );
    const pause = new Promise<boolean>((resolve) => setTimeout(resolve, retryMillis, false));
    if (await Promise.race([...running, pause])) return '';
  }
  return problem;
}

async function lookUp({ namespace, clusterIP, millisMax }: CallTask): Promise<CallReport['dns']> {
  const settings = fs.existsSync('/etc/resolv.conf') ? fs.readFileSync('/etc/resolv.conf', 'utf8') : '';
  const domain = settings.split(/\s+/).find((word) => word.startsWith(`${namespace}.svc.`));
  const server = /^nameserver\s+(\S+)/m.exec(settings)?.[1];
  if (domain === undefined || server === undefined) return undefined;
  const [udp, tcp] = await Promise.all([
    retry(millisMax, async () => {
      // A resolver that is used again would cache a negative response.
      const resolver = new dns.Resolver({ timeout: 2 * millisMax, tries: 1 });
      resolver.setServers([server]);
      const name = `echo.${domain}.`;
      const [address] = await (net.isIPv6(clusterIP) ? resolver.resolve6(name) : resolver.resolve4(name));
      if (address !== clusterIP && address !== serviceAddressOf(clusterIP))
        throw new Error(`wrong address ${address}`);
    }),
    retry(millisMax, () => echo(server, 53, [])),
  ]);
  return { server, udp, tcp };
}

async function lookUpOutside(name: string): Promise<LookupReport> {
  const resolver = new dns.Resolver({ timeout: 2000, tries: 2 });
  const problem = await resolver.resolve4(`${name}.`).then(
    () => '',
    (error: NodeJS.ErrnoException) => error.code ?? error.message,
  );
  return { servers: resolver.getServers().join(', '), problem };
}

function finish(report: object): void {
  fs.writeFileSync(process.env['DRYDOCK_TERMINATION_LOG'] ?? '/dev/termination-log', JSON.stringify(report));
  process.exit();
}

/** Under `drydock up`, each node has its own address for a Service. */
function serviceAddressOf(clusterIP: string): string {
  return process.env['ECHO_SERVICE_HOST'] ?? clusterIP;
}

const task = JSON.parse(process.argv[1]!) as ProbeTask;
if (task.role === 'serve') {
  net
    .createServer({ noDelay: true }, (socket) => socket.on('error', () => {}).pipe(socket))
    .listen(task.port, process.env['POD_IP'], () => process.stdout.write('listening\n'));
  // PID 1 has no default action for signals.
  process.on('SIGTERM', () => process.exit());
} else if (task.role === 'write') {
  fs.writeFileSync(task.file, 'written', { flush: true });
  if (fs.readFileSync(task.file, 'utf8') !== 'written') throw new Error('the file has other contents');
} else if (task.role === 'resolve') {
  finish(await lookUpOutside(task.outsideName));
} else {
  const calls = task.targets.map(async ({ address, port }) => {
    const [small, large, service] = await Promise.all([
      retry(task.millisMax, () => echo(address, port, [1])),
      retry(task.millisMax, () => echo(address, port, largeSizes)),
      retry(task.millisMax, () => echo(serviceAddressOf(task.clusterIP), port, [1])),
    ]);
    return { small, large, service };
  });
  const inside = await lookUp(task);
  const outside = inside?.udp === '' ? await lookUpOutside(task.outsideName) : undefined;
  finish({ dns: inside, outside, targets: await Promise.all(calls) });
}
