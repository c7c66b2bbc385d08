import type { Command } from 'commander';

import { addStoredPolicyOption } from './policy-option.ts';

/** Adds the flags that define a local cluster. `drydock up` and `drydock init` share them. */
export function addPlanOptions(command: Command): Command {
  command
    .option(
      '--data-dir <dir>',
      'data directory of the cluster; an existing cluster in it is resumed',
      '.drydock',
    )
    .option('--servers <n>', 'number of control plane processes: 1, 3 or 5', '3')
    .option('--agents <n>', 'number of worker processes, from 1 to 16', '2')
    .option(
      '--base-port <port>',
      'first port on 127.0.0.1: API servers start at this port, store peers at +10 and kubelets at +20',
      '16440',
    )
    .option(
      '--loopback-block <n>',
      'N of the first of 32 consecutive CIDRs 127.N.0.0/16 used for Service and pod addresses',
      '96',
    );
  return addStoredPolicyOption(command);
}
