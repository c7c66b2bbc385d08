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
