import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { commandTable } from '../../src/cli/command-table.ts';
import { generateCliReference } from '../../src/tools/cli-reference/reference.ts';

describe('docs/reference/cli.md', () => {
  const page = readFileSync(new URL('../../docs/reference/cli.md', import.meta.url), 'utf8');

  it('is up to date', () => {
    expect(page, 'the reference is stale: run npm run generate:cli').toBe(generateCliReference());
  });

  it('covers every command, and subcommands with their arguments and flags', () => {
    const headings = [...page.matchAll(/^## drydock (\S+)$/gm)].map(([, name]) => name);
    expect(headings).toEqual(Object.keys(commandTable));
    expect(page).toMatch(/^### drydock sim shrink\n[^#]*\| `scenario` \|[^#]*\| `--runs <n>` \|/m);
  });
});
