/** Hands out ports on 127.0.0.1 to the processes that tests start. */
import { portMin, tryBind } from '../src/host/ports.ts';

/** Test files run in parallel, so each worker has its own range. */
const portsEach = 500;
const workers = 8;
const worker = Number(process.env['DRYDOCK_TEST_PORT_RANGE'] ?? process.env['VITEST_POOL_ID'] ?? 0) % workers;

/** The ranges end where drydock's own begins. Otherwise a test could take the port of a member that is down. */
const firstPort = portMin - (workers - worker) * portsEach;
let portsTaken = 0;

/** Returns a free port. It is not handed out again soon, because its process may be down for a while. */
export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < portsEach; attempt++) {
    const port = firstPort + (portsTaken++ % portsEach);
    if ((await tryBind({ host: '127.0.0.1', port })) === undefined) return port;
  }
  throw new Error(`all ${portsEach} ports of worker ${worker} are busy`);
}
