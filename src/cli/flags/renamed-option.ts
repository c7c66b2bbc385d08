import { Option } from 'commander';

/** Returns an option that also accepts `formerName`, the name under which it was released. */
export function renamedOption(flags: string, formerName: string, description: string): Option {
  const option = new Option(`${formerName}, ${flags}`, `${description} (alias: ${formerName})`);
  // Commander matches on the names that it has already parsed, so this changes only the help and errors.
  option.flags = flags;
  return option;
}
