/** The fields of a log line. Values must be JSON scalars. */
export type LogFields = Readonly<Record<string, string | number | boolean | null | undefined>>;

/** A host's structured logger. `message` is a constant phrase, and variable data goes in `fields`. */
export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** Returns a logger that adds `fields` to every line. */
  with(fields: LogFields): Logger;
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

const severity: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3 };

/** Reports whether `level` is at least as severe as `minLevel`. */
export function isLevelEnabled(level: LogLevel, minLevel: LogLevel): boolean {
  return severity[level] >= severity[minLevel];
}

/** The destination of a SinkLogger's lines. */
export interface LogSink {
  /** Called before a line's fields are merged, so that a disabled line allocates nothing. */
  isEnabled(level: LogLevel): boolean;
  write(level: LogLevel, message: string, fields: LogFields): void;
}

/** A Logger that merges its own fields into each line and passes the line to a sink. */
export class SinkLogger implements Logger {
  readonly #sink: LogSink;
  readonly #fields: LogFields;

  constructor(sink: LogSink, fields: LogFields = {}) {
    this.#sink = sink;
    this.#fields = fields;
  }

  debug(message: string, fields?: LogFields): void {
    this.#log('debug', message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#log('info', message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.#log('warn', message, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.#log('error', message, fields);
  }

  with(fields: LogFields): Logger {
    return new SinkLogger(this.#sink, { ...this.#fields, ...fields });
  }

  #log(level: LogLevel, message: string, fields: LogFields | undefined): void {
    if (this.#sink.isEnabled(level)) this.#sink.write(level, message, { ...this.#fields, ...fields });
  }
}
