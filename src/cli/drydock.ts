#!/usr/bin/env node
/**
 * The `drydock` program. This directory parses arguments and prints results; nothing else imports it.
 *
 * Keep this file's static imports few and small: `--version` and `--help` must take at most twice as long as
 * starting Node, which leaves no time to load even the argument parser.
 *
 * Exit codes: 0 success; 1 failure, with a message on standard error; 2 incorrect usage; 130 interrupted.
 */

import { basename } from 'node:path';

import { rootHelp, versionText } from './root-help.ts';

/** A link with one of these names runs the matching command, for tools that look for the upstream binary. */
const commandByProgramName = new Map([
  ['etcd', 'etcd'],
  ['kube-apiserver', 'apiserver'],
  ['kube-scheduler', 'scheduler'],
  ['kube-controller-manager', 'controller-manager'],
  ['kube-proxy', 'proxy'],
]);
const linkedCommand = commandByProgramName.get(basename(process.argv[1] ?? ''));

if (linkedCommand !== undefined) process.argv.splice(2, 0, linkedCommand);

// A closed pipe (`| head`) must not terminate the command, because `up` still has processes to stop.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
  });
}

const [flag, ...rest] = process.argv.slice(2);
if (flag === '--version' || flag === '-V') process.stdout.write(`${versionText()}\n`);
else if ((flag === '--help' || flag === '-h') && rest.length === 0) process.stdout.write(rootHelp());
else {
  (await import('../platform/os/process/signals.ts')).ignoreSignals();
  (await import('./compile-cache.ts')).enableCompileCache();
  await import('./run-program.ts');
}
