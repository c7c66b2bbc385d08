#!/usr/bin/env node
/**
 * cli/: reads argv and the environment, builds a Platform, wires the parts together. One file per command.
 *
 * Boundary: with platform/os the only folder that touches Node. No cluster logic lives here.
 *
 * Exit codes: 0 done; 1 it failed, and one sentence on standard error says why; 2 wrong usage; 130 interrupted.
 */

import { basename } from 'node:path';

import { Command, CommanderError } from 'commander';

import { containUnhandledRejections } from '../platform/os/os-containment.ts';
import { UserError } from '../base/user-error.ts';
import { stderrColors } from '../host/terminal/colors.ts';
import { isEnvironmentError } from '../host/environment-error.ts';
import { packageVersion } from '../host/program.ts';

/** Every command: one file and one line here. */
const commands = {
  up: async () => (await import('./commands/up.ts')).addUpCommand,
  status: async () => (await import('./commands/status.ts')).addStatusCommand,
  console: async () => (await import('./commands/console.ts')).addConsoleCommand,
  init: async () => (await import('./commands/init.ts')).addInitCommand,
  server: async () => (await import('./commands/server.ts')).addServerCommand,
  token: async () => (await import('./commands/token.ts')).addTokenCommand,
  agent: async () => (await import('./commands/agent.ts')).addAgentCommand,
  cni: async () => (await import('./commands/cni.ts')).addCniCommand,
  check: async () => (await import('./commands/check.ts')).addCheckCommand,
  snapshot: async () => (await import('./commands/snapshot.ts')).addSnapshotCommand,
  certs: async () => (await import('./commands/certs.ts')).addCertsCommand,
  uninstall: async () => (await import('./commands/uninstall.ts')).addUninstallCommand,
  image: async () => (await import('./commands/image.ts')).addImageCommand,
  etcd: async () => (await import('./commands/etcd.ts')).addEtcdCommand,
  apiserver: async () => (await import('./commands/apiserver.ts')).addApiServerCommand,
  scheduler: async () => (await import('./commands/scheduler.ts')).addSchedulerCommand,
  'controller-manager': async () =>
    (await import('./commands/controller-manager.ts')).addControllerManagerCommand,
  proxy: async () => (await import('./commands/proxy.ts')).addProxyCommand,
  explain: async () => (await import('./commands/explain.ts')).addExplainCommand,
  maelstrom: async () => (await import('./commands/maelstrom.ts')).addMaelstromCommand,
  sim: async () => (await import('./commands/sim/sim.ts')).addSimCommand,
  policy: async () => (await import('./commands/policy.ts')).addPolicyCommand,
  bench: async () => (await import('./commands/bench/bench.ts')).addBenchCommand,
  completion: async () => (await import('./commands/completion.ts')).addCompletionCommand,
} satisfies Readonly<Record<string, () => Promise<(program: Command) => void>>>;

/** Started by the name of another program it is that program: tools that look for one can have a link. */
const commandOfProgram: Readonly<Record<string, keyof typeof commands>> = {
  etcd: 'etcd',
  'kube-apiserver': 'apiserver',
  'kube-scheduler': 'scheduler',
  'kube-controller-manager': 'controller-manager',
  'kube-proxy': 'proxy',
};
const command = commandOfProgram[basename(process.argv[1] ?? '')];
if (command !== undefined) process.argv.splice(2, 0, command);

const program = new Command('drydock')
  .description(
    'A Kubernetes-shaped cluster that runs at sea (real processes) and in the dock (one seed reproduces everything).',
  )
  .version(packageVersion())
  .enablePositionalOptions()
  .showSuggestionAfterError()
  .configureOutput({
    outputError: (text, write) =>
      write(
        `${text
          .replace(/\.?\s*$/, '')
          .replace(/^error:/, stderrColors.red('drydock:'))
          .replaceAll('\n', ' ')}; see drydock --help\n`,
      ),
  })
  .exitOverride()
  .addHelpText(
    'after',
    `
Start here:
  drydock up                                         a live three-server cluster on this machine
  drydock sim scenarios/leader-crash.yaml --seed 7   the same cluster, simulated
  drydock bench compare                              two scheduling policies compared`,
  );

/** Servers whose main thread holds no store member. `etcd` is absent because it must stop when in doubt. */
const containingCommands = new Set([
  'server',
  'agent',
  'apiserver',
  'scheduler',
  'controller-manager',
  'proxy',
]);
program.hook('preAction', (_, action) => {
  if (action.parent === program && containingCommands.has(action.name())) containUnhandledRejections();
});

// A reader that has seen enough (`| head`) ends no command: `up` has processes to stop.
for (const stream of [process.stdout, process.stderr]) {
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
  });
}

const asked = process.argv[2] ?? '';
if (asked === 'server') (await import('../host/store/spare-thread.ts')).prepareStoreThread();
// Five processes start together in `up`: each loads only what it runs. Help and completion name every command.
const named =
  Object.hasOwn(commands, asked) && asked !== 'completion' ? [asked as keyof typeof commands] : undefined;
for (const name of named ?? (Object.keys(commands) as (keyof typeof commands)[])) {
  const addCommand = await commands[name]();
  addCommand(program);
}

try {
  await program.parseAsync();
} catch (error) {
  if (error instanceof CommanderError) {
    // Commander has said what was wrong, or has printed the help or version that was asked for.
    process.exitCode = error.exitCode === 0 ? 0 : 2;
  } else if (error instanceof UserError || isEnvironmentError(error)) {
    process.stderr.write(`${stderrColors.red('drydock:')} ${error.message}\n`);
    process.exitCode = error instanceof UserError ? error.exitCode : 1;
  } else {
    throw error;
  }
}
