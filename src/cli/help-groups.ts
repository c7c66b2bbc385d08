/** The layout of the long help pages. */

import type { Command, HelpContext, Option } from 'commander';

import { must } from '../base/assert.ts';

/** The names of flags, separated by spaces, by their heading. */
type Groups = Readonly<Record<string, string>>;

const replayGroups: Groups = {
  'Model of jobs and nodes': 'preemption preemption-overhead speed-model tie-break',
  Faults: 'faults failure-rate outages repair-time checkpoint-interval checkpoint-cost',
};
const comparisonGroups: Groups = {
  'Common options': 'policies trace cluster load seeds seed out',
  Output: 'metrics late-after json statistics-json',
  ...replayGroups,
};

/** The groups with which the help of a command begins. Other flags keep the group of their definition. */
const leadingGroups: Readonly<Record<string, Groups>> = {
  server: {
    'Common options': 'agent join token tls-san virtual-ip data-dir config check-config systemd now force',
  },
  agent: { 'Common options': 'server token node-label node-taint data-dir config check-config systemd now' },
  etcd: {
    'Common options':
      'name data-dir listen-client-urls advertise-client-urls listen-peer-urls ' +
      'initial-advertise-peer-urls initial-cluster config-file',
  },
  apiserver: {
    'Common options':
      'etcd-servers data-dir bind-address secure-port cert-dir client-ca-file token-auth-file authorization-mode',
  },
  scheduler: { 'Common options': 'kubeconfig policy config leader-elect' },
  'controller-manager': { 'Common options': 'kubeconfig controllers leader-elect' },
  sim: {
    'Common options': 'seed seeds log print json fail-on fail-on-gaps',
    'Sweeps over many seeds': 'minutes fail-fast details jobs shard',
    'Generated scenarios': 'swarm scope component',
    'Code under test': 'policy replace with real',
  },
  'bench plan': {
    'Common options': 'prices policies drain shape replace add',
    'Present cluster': 'kubeconfig context scheduler',
    Output: 'out json save row',
  },
  'bench replay': {
    ...comparisonGroups,
    'Simulated and live clusters': 'on time-scale kubeconfig scheduler scheduler-name',
  },
  'bench compare': comparisonGroups,
  'bench whatif': {
    'Common options': 'at swap remove add policies trace cluster load seeds seed',
    Output: 'out late-after json',
    ...replayGroups,
  },
};

/** Groups and orders the flags in the help of `command` and its subcommands. Call it once all flags are added. */
export function groupFlags(command: Command, path = command.name()): void {
  for (const subcommand of command.commands) groupFlags(subcommand, `${path} ${subcommand.name()}`);
  const groups = leadingGroups[path];
  if (groups === undefined) return;
  // Commander prints groups in the order of this list, and has no method that reorders it.
  const options = command.options as Option[];
  const byName = new Map(options.map((option) => [option.name(), option]));
  const leading = Object.entries(groups).flatMap(([heading, names]) =>
    names
      .split(' ')
      .map((name) => must(byName.get(name), `${path} has no --${name}`).helpGroup(`${heading}:`)),
  );
  const grouped = options.filter((option) => option.helpGroupHeading !== undefined);
  options.splice(0, options.length, ...new Set([...leading, ...grouped, ...options]));
  const otherHeading = 'Other options:';
  for (const option of options) option.helpGroupHeading ??= otherHeading;
  command.optionsGroup(otherHeading).helpOption(true);
}

/** The help of one mode of a command. */
export interface HelpPage {
  /** The flag that selects the mode, unless it is the default. */
  readonly flag?: string;
  readonly usage: string;
  /** One sentence, which may be followed by an empty line and preformatted text. */
  readonly description: string;
  /** All flags of the mode. */
  readonly groups: Groups;
  /** The descriptions of flags that mean something else in this mode, by name. */
  readonly descriptions?: Readonly<Record<string, string>>;
  readonly notes: string;
}

/** The pages of the commands that have modes. Each page is a command that only prints help. */
export const helpPages = new WeakMap<Command, readonly Command[]>();

/** Replaces the help of `command` with the page that `select` returns. Call it once all flags are added. */
export function setHelpPages(command: Command, pages: readonly HelpPage[], select: () => HelpPage): void {
  const printers = pages.map((page) => printerOf(command, page));
  helpPages.set(command, printers);
  command.outputHelp = (context) => printers[pages.indexOf(select())]!.outputHelp(context as HelpContext);
}

function printerOf(command: Command, page: HelpPage): Command {
  const { flag, usage, description, groups, descriptions = {}, notes } = page;
  const name = flag === undefined ? command.name() : `${command.name()} ${flag}`;
  const printer = command.createCommand(name).usage(usage).description(description);
  printer.parent = command.parent;
  for (const argument of command.registeredArguments) printer.addArgument(argument);
  for (const [heading, names] of Object.entries(groups)) {
    printer.optionsGroup(`${heading}:`);
    for (const each of names.split(' ')) {
      const option = must(
        command.options.find((one) => one.name() === each),
        `${name} has no --${each}`,
      );
      const copy = command.createOption(option.flags, descriptions[each] ?? option.description);
      printer.addOption(option.argChoices === undefined ? copy : copy.choices(option.argChoices));
    }
  }
  return printer.optionsGroup('Other options:').helpOption(true).addHelpText('after', notes);
}
