import { openSync, writeSync } from 'node:fs';

import { ConsoleLogger } from '../../../platform/os/console-logger.ts';
import type { LogLevel } from '../../../platform/logger.ts';
import type { Logger } from '../../../platform/logger.ts';
import { UserError } from '../../../base/user-error.ts';
import type { EtcdFlags } from './flags.ts';
import { usageError } from '../../../host/options.ts';

/** Creates the logger that `--log-outputs`, `--log-level` and `--log-format` describe. */
export function createLogger(flags: EtcdFlags): Logger {
  const outputs = String(flags['log-outputs'])
    .split(',')
    .map((output) => output.trim())
    .filter((output) => output !== '');
  if (outputs.length > 1 && outputs.includes('default')) {
    throw usageError(
      'invalid --log-outputs: "default" means stderr and cannot be combined with other outputs',
    );
  }
  const writers = outputs.map(openOutput);
  return new ConsoleLogger({
    level: logLevel(String(flags['log-level'])),
    format: flags['log-format'] === 'console' ? 'text' : 'json',
    write: (line) => {
      for (const write of writers) write(line);
    },
  });
}

function openOutput(output: string): (line: string) => void {
  switch (output) {
    case 'default':
    case 'stderr':
      return (line) => void process.stderr.write(line);
    case 'stdout':
      return (line) => void process.stdout.write(line);
    case 'systemd/journal':
      throw usageError('--log-outputs systemd/journal is not supported: use stderr, which systemd captures');
    default: {
      let file: number;
      try {
        file = openSync(output, 'a', 0o600);
      } catch (error) {
        throw new UserError(`failed to open --log-outputs ${output}: ${(error as Error).message}`, {
          cause: error,
        });
      }
      return (line) => void writeSync(file, line);
    }
  }
}

function logLevel(text: string): LogLevel {
  return text === 'debug' || text === 'info' || text === 'warn' ? text : 'error';
}
