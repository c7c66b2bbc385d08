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

  it('has a section for each mode of a command, which links to the flags that it shares', () => {
    const [application, controller] = pages['sim.md'].split(/^## drydock sim test.*\n/m).slice(1);
    expect(application).toContain('| `--release <name>` |');
    expect(application).toContain('drydock sim test ./chart --values prod.yaml');
    expect(controller).toContain('| `--changes <file>` |');
    expect(controller).toMatch(/^As in \[`sim test`\]\(#drydock-sim-test\): .*`--release`/m);
    expect(controller).not.toContain('| `--release');
  });

  it('lists flags that are not implemented by name only', () => {
    expect(pages['etcd.md']).toMatch(/no effect:\*\* .*`--max-wals`/);
    expect(pages['etcd.md']).not.toContain('| `--max-wals');
  });
});
