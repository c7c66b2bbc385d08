import { readFileSync } from 'node:fs';

import { runCniPlugin } from '../../kubelet/network/cni-plugin.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { OsProcesses } from '../../platform/os/process/os-processes.ts';
import { ignoreSignals } from '../../platform/os/process/signals.ts';

ignoreSignals();

/**
 * Entry point of the CNI plugin. A container runtime passes the parameters in the environment and the
 * configuration on standard input. Keep the imports minimal, because every pod start waits for this process.
 */
const { exitCode, output } = await runCniPlugin(
  { processes: new OsProcesses(), logger: new ConsoleLogger({ level: 'warn' }) },
  process.env,
  readFileSync(0, 'utf8'),
);
process.stdout.write(output);
process.exitCode = exitCode;
