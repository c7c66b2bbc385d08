import { isLevelEnabled, SinkLogger, type LogFields, type LogLevel } from '../logger.ts';
import { writeLines } from './standard-streams.ts';

export interface Logging {
  /** The minimum level to log. */
  readonly level: LogLevel;
  /** `text` writes `2026-01-31T12:00:00.000Z info message key=value`. `json` writes one object per line. */
  readonly format: 'text' | 'json';
}

let defaults: Logging = { level: 'info', format: 'text' };

/** Sets the level and format of the loggers that this thread creates from now on without their own. */
export function configureProcessLogging(logging: Logging): void {
  defaults = logging;
}

/** Returns what `configureProcessLogging` has set, so that another thread can do the same. */
export function processLogging(): Logging {
  return defaults;
}

export interface ConsoleLoggerOptions extends Partial<Logging> {
  /** Receives each complete line. Defaults to writing to standard error. */
  readonly write?: (line: string) => void;
}

/** A logger that writes one line per entry, by default to standard error. */
export class ConsoleLogger extends SinkLogger {
  constructor(options: ConsoleLoggerOptions = {}, fields: LogFields = {}) {
    const {
      level: minLevel = defaults.level,
      format = defaults.format,
      write = (line: string) => writeToStandardError(line, format),
    } = options;
    const formatLine = format === 'json' ? formatJson : formatText;
    super(
      {
        isEnabled: (level) => isLevelEnabled(level, minLevel),
        write: (level, message, all) =>
          write(`${formatLine(new Date().toISOString(), level, message, all)}\n`),
      },
      fields,
    );
  }
}

function formatJson(time: string, level: LogLevel, message: string, fields: LogFields): string {
  return JSON.stringify({ time, level, message, ...fields });
}

function formatText(time: string, level: LogLevel, message: string, fields: LogFields): string {
  return `${time} ${level.padEnd(5)} ${message}${formatFields(fields)}`;
}

let droppedLines = 0;

/** Writes a formatted line. After a failure of standard error has ended, logs how many lines were lost. */
export function writeToStandardError(line: string, format = defaults.format): void {
  writeLines(process.stderr, line, (isWritten) => {
    if (!isWritten) droppedLines++;
    else if (droppedLines > 0 && process.stderr.writableLength === 0) {
      const lines = droppedLines;
      droppedLines = 0;
      new ConsoleLogger({ format }).error('dropped log lines while standard error was unavailable', {
        lines,
      });
    }
  });
}

function formatFields(fields: LogFields): string {
  let text = '';
  for (const [key, value] of Object.entries(fields)) {
    if (value === undefined) continue;
    // Quote anything but a single plain word, so that the line can be split on spaces.
    const plain = typeof value !== 'string' || /^[^\s"=]+$/.test(value);
    text += ` ${key}=${plain ? String(value) : JSON.stringify(value)}`;
  }
  return text;
}
