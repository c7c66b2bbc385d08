import { join, resolve } from 'node:path';

import { embedFile } from '../embed/embed-file.ts';
import { podCidrProblem } from '../kubelet/network/address-block.ts';
import { quoteAll } from '../base/shell.ts';
import { nodeCommand } from '../platform/os/process/signals.ts';
import { writeFileAtomically } from './files/atomic-file.ts';
import { UserError } from '../base/user-error.ts';
import { packageDirectory } from './program.ts';

export interface CniOptions {
  readonly podCidr: readonly string[];
  readonly binDir: string;
  readonly confDir: string;
}

/**
 * Writes the drydock and loopback CNI plugins and the network configuration, and returns their paths.
 *
 * @throws UserError if a pod CIDR is invalid
 */
export function installCni({ podCidr, binDir, confDir }: CniOptions): readonly string[] {
  for (const cidr of podCidr) {
    const problem = podCidrProblem(cidr);
    if (problem !== undefined) throw new UserError(`invalid --pod-cidr ${JSON.stringify(cidr)}: ${problem}`);
  }
  const plugin = join(resolve(binDir), 'drydock');
  const loopback = join(resolve(binDir), 'loopback');
  const configuration = join(resolve(confDir), '10-drydock.conflist');
  const script = join(packageDirectory, 'dist/cni/plugin.js');
  writeFileAtomically(plugin, `#!/bin/sh\nexec ${quoteAll([...nodeCommand, script])}\n`, 0o755);
  writeFileAtomically(loopback, loopbackPlugin, 0o755);
  const network = {
    cniVersion: '1.0.0',
    name: 'drydock',
    plugins: [{ type: 'drydock', podCidrs: podCidr, capabilities: { portMappings: true } }],
  };
  writeFileAtomically(configuration, `${JSON.stringify(network, null, 2)}\n`);
  return [plugin, loopback, configuration];
}

/**
 * containerd before 2.0 requires a loopback plugin. It is a shell script, to avoid starting Node for one
 * command.
 */
const loopbackPlugin = embedFile(import.meta, 'cni-loopback.sh');
