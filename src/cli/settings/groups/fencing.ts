import { isExecutable } from '../../../host/files/is-file.ts';
import { usageError } from '../../../host/options.ts';
import { group, optional } from '../setting.ts';
import { path } from '../value-types.ts';

export const fencing = group(
  'Lost hosts',
  {
    'fence-command': optional(
      path('file'),
      'program that powers off the host of the lost node named by its argument, and exits with 0 only if that host is off (set it on every server)',
    ),
  },
  ({ fenceCommand }) => {
    if (fenceCommand !== undefined && !isExecutable(fenceCommand))
      throw usageError(
        `invalid --fence-command "${fenceCommand}": expected an executable file, without arguments`,
      );
    return { fenceCommand };
  },
);
