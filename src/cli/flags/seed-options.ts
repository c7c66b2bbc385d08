/** The flags `--seed` and `--seeds`. sim/runner/seeds.ts has their parser and their default. */

import { Option, type Command } from 'commander';

import { defaultSeed, parseSeed } from '../../../sim/runner/seeds.ts';

export function seedOption(help: string): Option {
  return new Option('--seed <n>', `${help} (default: ${defaultSeed})`);
}

/** Adds `--seeds`, and `--seed` as another way to set it to one seed. */
export function addSeedsOptions(command: Command, help: string, defaultText = defaultSeed): Command {
  return command
    .option('--seeds <from..to>', `${help} (default: ${defaultText})`)
    .addOption(new Option('--seed <n>', 'run only this seed').conflicts('seeds'))
    .hook('preAction', () => {
      const { seed } = command.opts<{ seed?: string }>();
      if (seed !== undefined) command.setOptionValue('seeds', String(parseSeed(seed)));
    });
}
