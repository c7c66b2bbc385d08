import { RotatingFile, type Rotation } from '../../../host/files/rotating-file.ts';
import { writeLines } from '../../../platform/os/standard-streams.ts';
import { ConsoleLogger, writeToStandardError, type Logging } from '../../../platform/os/console-logger.ts';
import type { LogLevel } from '../../../platform/logger.ts';
import type { Logger } from '../../../platform/logger.ts';
import type { EtcdFlags } from './flags.ts';
import { switchValue } from '../flag-set.ts';
import { integerOption, usageError } from '../../../host/options.ts';
import { rejectInputs } from '../../../host/files/output-path.ts';

const noRotation: Rotation = {
  bytesMax: Infinity,
  backupsMax: Infinity,
  daysMax: Infinity,
  compresses: false,
};
const fileMebibytesDefault = 100;
const journal = 'systemd/journal';

/** Creates the logger that the logging flags describe, and calls `warn` for each setting without effect. */
export function createLogger(flags: EtcdFlags, warn: (warning: string) => void): Logger {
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
  if (outputs.includes(journal)) warn(`--log-outputs ${journal} writes to stderr, which systemd captures`);
  const distinct = new Set(outputs.map((output) => (output === journal ? 'stderr' : output)));
  const rotation = readRotation(flags, warn);
  if (rotation !== noRotation && [...distinct].every((output) => /^(default|stderr|stdout)$/.test(output)))
    warn('--enable-log-rotation has no effect: --log-outputs names no file');
  rejectInputs('--log-outputs', [...distinct]);
  const writers = [...distinct].map((output) => openOutput(output, format, rotation));
  return new ConsoleLogger({
    level: logLevel(String(flags['log-level'])),
    format,
    write: (line) => {
      for (const write of writers) write(line);
    },
  });
}

/** Reads the settings of lumberjack, which etcd rotates its log with. A limit of 0 selects the default. */
function readRotation(flags: EtcdFlags, warn: (warning: string) => void): Rotation {
  const flag = '--log-rotation-config-json';
  const text = flags['log-rotation-config-json'];
  if (flags['enable-log-rotation'] !== true) {
    if (text !== undefined) warn(`${flag} has no effect: --enable-log-rotation is not set`);
    return noRotation;
  }
  const { maxsize, maxage, maxbackups, compress, ...others } = parseSettings(flag, String(text ?? '{}'));
  for (const [name, value] of Object.entries(others)) {
    if (name !== 'localtime' || value !== false) warn(`${flag}: "${name}" has no effect`);
  }
  const limit = (name: string, value: unknown): number =>
    integerOption(`${flag} ${name}`, JSON.stringify(value ?? 0), 0, 2 ** 31);
  return {
    bytesMax: (limit('maxsize', maxsize) || fileMebibytesDefault) * 2 ** 20,
    daysMax: limit('maxage', maxage) || Infinity,
    backupsMax: limit('maxbackups', maxbackups) || Infinity,
    compresses: switchValue('log-rotation-config-json compress', compress),
  };
}

/** Parses a JSON object. Its keys are returned in lower case, because Go ignores their case. */
function parseSettings(flag: string, text: string): Readonly<Record<string, unknown>> {
  let settings: unknown;
  try {
    settings = JSON.parse(text);
  } catch (error) {
    throw usageError(`invalid ${flag}: ${(error as Error).message}`);
  }
  if (typeof settings !== 'object' || settings === null || Array.isArray(settings))
    throw usageError(`invalid ${flag}: expected an object such as {"maxsize": 100}`);
  return Object.fromEntries(Object.entries(settings).map(([name, value]) => [name.toLowerCase(), value]));
}

function openOutput(output: string, format: Logging['format'], rotation: Rotation): (line: string) => void {
  switch (output) {
    case 'default':
    case 'stderr':
      return (line) => writeToStandardError(line, format);
    case 'stdout':
      return (line) => writeLines(process.stdout, line);
    default: {
      const file = new RotatingFile(output, rotation, new ConsoleLogger({ format }));
      return (line) => void file.write(line);
    }
  }
}

function logLevel(text: string): LogLevel {
  return text === 'debug' || text === 'info' || text === 'warn' ? text : 'error';
}
