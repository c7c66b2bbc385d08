/**
 * `drydock sim test` is two tools, each with its own help page. A tool accepts exactly the flags that its page
 * lists.
 */

import type { Command } from 'commander';

import { faultKinds } from '../../../../../sim/application/application.ts';
import { strategies } from '../../../../../sim/controller-test/generate-plans.ts';
import { usageError } from '../../../../host/options.ts';
import { setHelpPages, type HelpPage } from '../../../help-groups.ts';

const chartFlags = 'namespace values set release kube-version charts pull-charts';

const applicationPage: HelpPage = {
  usage: '[options] <path...>',
  description: `test whether an application's Services stay available through rollouts, drains and failures

Examples:
  drydock sim test ./manifests
  drydock sim test ./chart --values prod.yaml
  drydock sim test ./manifests --patch fixes.yaml

To test a controller instead, see: drydock sim test --controller --help`,
  groups: {
    'Common options': 'faults service max-outage patch details',
    'Manifests and charts': `${chartFlags} complete behaviours write-behaviours`,
    'Changes and repositories': 'from since group cache',
    'Conditions for passing':
      'min-availability max-lost-requests max-downtime quorum wait fail-on fail-on-gaps baseline accept write-baseline',
    'Simulated cluster':
      'zones nodes node-capacity failover load-balancer-delay control-plane policy replace with',
    Runs: 'seeds seed fail-fast skip-remedies jobs',
    Output: 'json junit markdown sarif sarif-source print save include-secrets',
  },
  notes: `
Kinds of fault:
  ${faultKinds.join(', ')}

Examples for CI:
  drydock sim test clusters/production --since origin/main --markdown summary.md
  drydock sim test ./manifests --fail-on warning --baseline accepted.yaml --sarif report.sarif

Exit codes:
  0  everything was tested and held, apart from what the baseline accepts
  1  an error or a gap is not in the baseline, a warning reached the level of --fail-on,
     or drydock violated one of its own checks
  2  a manifest or a flag is invalid, or helm or kubectl is missing`,
};

const controllerPage: HelpPage = {
  flag: '--controller',
  usage: '<program> [options] <path...>',
  description: `search for bugs in a controller, by comparing its results with and without faults

Examples:
  drydock sim test ./manifests --controller ./cmd/manager
  drydock sim test ./manifests --controller ./cmd/manager --changes changes.yaml
  drydock sim test ./manifests --controller ./cmd/manager --minutes 5`,
  groups: {
    'Common options': 'controller changes faults minutes ignore',
    'Running the controller': 'controller-arg controller-env image service-account native',
    'Manifests and charts': `${chartFlags} behaviours`,
    'Conditions for passing': 'settle wait fail-on fail-on-gaps baseline accept',
    Cluster: 'nodes control-plane replace with',
    Search: 'seeds first-seed seed continue fail-fast jobs',
    'One run': 'plan only-changes print save include-secrets',
    Output: 'json junit',
  },
  descriptions: {
    faults: `kinds of fault to inject (default: ${strategies.join(',')})`,
    wait: 'time within which the cluster must settle (default: 5m)',
    'fail-on-gaps':
      'which gaps fail the test; one is major if no fault happened or nothing that the controller creates was compared (default: all)',
    baseline: 'YAML file of accepted gaps, which do not fail the test',
    nodes: 'number of nodes (default: 1, or 3 or 6 if the pods need more)',
    seeds: 'seeds of the random plans (default: 1..20)',
    seed: 'seed of the systematic plans or of --plan (default: 1)',
    'fail-fast': 'start no more runs after the first finding',
    jobs: 'number of runs at a time (default: one per core, or 1 with --native)',
    print: 'print the scenario of --plan instead of running it',
    save: 'write the scenario of --plan to a file, for `sim` and `sim view`',
  },
  notes: `
Exit codes:
  0  everything was tested and held, apart from what the baseline accepts
  1  a bug was found, a gap is not in the baseline, a warning reached the level of --fail-on,
     or drydock violated one of its own checks
  2  a manifest or a flag is invalid, helm or kubectl is missing,
     or the controller does nothing or RBAC denies it without faults`,
};

/** Call this once all flags are added. */
export function addTestHelp(command: Command): void {
  setHelpPages(command, [applicationPage, controllerPage], () => pageOf(command));
  // Commander takes the word after --controller for its value, even if that is a flag.
  command.on('option:controller', (value: string) => {
    if (value === '--help' || value === '-h') command.help();
  });
}

function pageOf(command: Command): HelpPage {
  return command.getOptionValue('controller') === undefined ? applicationPage : controllerPage;
}

/** @throws UserError (exit code 2) for a flag of the other tool */
export function rejectForeignFlags(command: Command): void {
  const page = pageOf(command);
  const accepted = new Set(Object.values(page.groups).flatMap((names) => names.split(' ')));
  const foreign = command.options.find(
    (option) => command.getOptionValue(option.attributeName()) !== undefined && !accepted.has(option.name()),
  );
  if (foreign !== undefined)
    throw usageError(
      `--${foreign.name()} ${page === controllerPage ? 'cannot be combined with' : 'requires'} --controller`,
    );
}
