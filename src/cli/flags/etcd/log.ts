import { RotatingFile } from '../../../host/files/rotating-file.ts';
import { writeLines } from '../../../platform/os/standard-streams.ts';
import { ConsoleLogger, writeToStandardError, type Logging } from '../../../platform/os/console-logger.ts';
import type { LogLevel } from '../../../platform/logger.ts';
import type { Logger } from '../../../platform/logger.ts';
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
  const format = flags['log-format'] === 'console' ? 'text' : 'json';
  const writers = outputs.map((output) => openOutput(output, format));
  return new ConsoleLogger({
    level: logLevel(String(flags['log-level'])),
    format,
    write: (line) => {
      for (const write of writers) write(line);
    },
  });
}

function openOutput(output: string, format: Logging['format']): (line: string) => void {
  switch (output) {
    case 'default':
    case 'stderr':
      return (line) => writeToStandardError(line, format);
    case 'stdout':
      return (line) => writeLines(process.stdout, line);
    case 'systemd/journal':
      throw usageError('--log-outputs systemd/journal is not supported: use stderr, which systemd captures');
    default: {
      const unlimited = { bytesMax: Infinity, backupsMax: Infinity, daysMax: Infinity, compresses: false };
      const file = new RotatingFile(output, unlimited, new ConsoleLogger({ format }));
      return (line) => void file.write(line);
    }
  }
}

function logLevel(text: string): LogLevel {
  return text === 'debug' || text === 'info' || text === 'warn' ? text : 'error';
}
