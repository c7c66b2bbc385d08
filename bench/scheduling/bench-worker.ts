/** The worker thread of runs/pool.ts. It runs one replay per message. */

import { parentPort } from 'node:worker_threads';

import { must } from '../../src/base/assert.ts';
import { runTask, type RunTask } from './runs/task.ts';

const port = must(parentPort);

port.on('message', (task: RunTask) => void runTask(task).then((outcome) => port.postMessage(outcome)));
