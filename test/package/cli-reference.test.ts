import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { commandTable } from '../../src/cli/command-table.ts';
import { generateCliReference } from '../../src/tools/cli-reference/reference.ts';

describe('docs/reference/cli', () => {
  const directory = new URL('../../docs/reference/cli/', import.meta.url);
  const pages = Object.fromEntries(
    readdirSync(directory).map((name) => [name, readFileSync(new URL(name, directory), 'utf8')]),
  );

  it('is up to date', () => {
    expect(pages, 'the reference is stale: run npm run generate:cli').toEqual(generateCliReference());
  });

  it('covers every command, and subcommands with their arguments and flags', () => {
    for (const name of Object.keys(commandTable))
      expect(pages[`${name}.md`]).toContain(`# drydock ${name}\n`);
    expect(pages['sim.md']).toMatch(/^## drydock sim shrink\n[^#]*\| `scenario` \|[^#]*\| `--runs <n>` \|/m);
  });

  it('lists flags that are not implemented by name only', () => {
    expect(pages['etcd.md']).toMatch(/no effect:\*\* .*`--max-wals`/);
    expect(pages['etcd.md']).not.toContain('| `--max-wals');
  });
});
