import type { Logging } from '../../../platform/os/console-logger.ts';
import { group, toggle, withDefault } from '../setting.ts';
import { choice } from '../value-types.ts';

export const logging = group(
  'Logging',
  {
    'log-level': withDefault(
      choice('level', ['debug', 'info', 'warn', 'error']),
      'info',
      'least severe level that is logged',
      { excludes: ['debug'] },
    ),
    'log-format': withDefault(
      choice('format', ['text', 'json']),
      'text',
      'format of the log on standard error; json writes one object per line',
      { aliases: ['logging-format'] },
    ),
    debug: toggle('same as --log-level debug'),
  },
  ({ logLevel, logFormat, debug }): { readonly logging: Logging } => ({
    logging: { level: debug ? 'debug' : logLevel, format: logFormat },
  }),
);
