/** The program of a stand-in. Its first argument is the path of its order. */

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { ignoreSignals } from '../../../src/platform/os/process/signals.ts';
import { epochFile, type Order } from './protocol.ts';
import { StandIn } from './server.ts';

/** Short, because the wait adds to the container's start time, which a run measures. */
const pollMillis = 20;
/** One period of a stand-in's CPU use. */
const epochPollMillis = 100;

ignoreSignals();
process.on('SIGTERM', () => process.exit(0));
const file = process.argv[2]!;
// The kubelet may have observed the pod before the run has.
while (!existsSync(file)) await sleep(pollMillis);
const order = JSON.parse(readFileSync(file, 'utf8')) as Order;
if (order.cores !== undefined) execFileSync('taskset', ['-apc', order.cores, String(process.pid)]);
const epochPath = join(dirname(file), epochFile);
const readEpoch = (): number | undefined =>
  existsSync(epochPath) ? Number(readFileSync(epochPath, 'utf8')) : undefined;
const first = readEpoch();
const standIn = new StandIn(order, first);
const timer = setInterval(() => {
  const epoch = readEpoch();
  if (epoch === undefined) return;
  clearInterval(timer);
  if (first === undefined) standIn.begin(epoch);
}, epochPollMillis);
await standIn.run();
process.exit(0);
