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

  it('describes a flag or a long list once, and links to it from other commands', () => {
    expect(pages['agent.md']).toContain('| `--max-pods <n>` |');
    expect(pages['server.md']).toMatch(/^As in \[`agent`\]\(agent.md#drydock-agent\): .*`--max-pods`/m);
    expect(pages['server.md']).not.toContain('| `--max-pods');
    expect(pages['bench.md'].match(/^Generated trace:$/gm)).toHaveLength(1);
    expect(pages['bench.md']).toContain('the lists of [`bench replay`](#drydock-bench-replay)');
  });

  it('lists flags that are not implemented by name only', () => {
    expect(pages['etcd.md']).toMatch(/no effect:\*\* .*`--max-wals`/);
    expect(pages['etcd.md']).not.toContain('| `--max-wals');
  });
});
