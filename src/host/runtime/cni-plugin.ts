import { readFileSync } from 'node:fs';

import { runCniPlugin } from '../../kubelet/network/cni-plugin.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { OsProcesses } from '../../platform/os/os-processes.ts';

/** The plugin as a container runtime starts it: by its variables, with the configuration on standard input. Imports little: each pod waits for it. */
const { exitCode, output } = await runCniPlugin(
  { processes: new OsProcesses(), logger: new ConsoleLogger({ level: 'warn' }) },
  process.env,
  readFileSync(0, 'utf8'),
);
process.stdout.write(output);
process.exitCode = exitCode;
