/** The layout of the long help pages. */

import type { Command, Option } from 'commander';

import { must } from '../base/assert.ts';

/** The names of flags, separated by spaces, by their heading. */
type Groups = Readonly<Record<string, string>>;

const replayGroups: Groups = {
  'Model of jobs and nodes': 'preemption preemption-overhead speed-model tie-break',
  Faults: 'faults failure-rate outages repair-time checkpoint-interval checkpoint-cost',
};
const comparisonGroups: Groups = {
  'Common options': 'policies trace cluster load seeds out',
  Output: 'metrics late-after json statistics-json',
  ...replayGroups,
};

/** The groups with which the help of a command begins. Other flags keep the group of their definition. */
const leadingGroups: Readonly<Record<string, Groups>> = {
  server: {
    'Common options': 'agent join token tls-san virtual-ip data-dir config check-config systemd now',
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
  'sim test': {
    'Common options': 'faults service max-outage patch details controller',
    'Manifests and charts': 'namespace values set release kube-version from behaviours write-behaviours',
    'Conditions for passing':
      'min-availability max-lost-requests max-downtime quorum wait fail-on fail-on-gaps baseline write-baseline',
    'Simulated cluster':
      'zones nodes node-capacity failover load-balancer-delay control-plane policy replace with',
    Runs: 'seeds seed fail-fast skip-remedies jobs',
    Output: 'json junit sarif sarif-source print save',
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
    'Common options': 'at swap remove add policies trace cluster load seeds',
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
