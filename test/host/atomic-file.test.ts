import { mkdtempSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, describe, expect, it } from 'vitest';

import { makeDirectory } from '../../src/host/files/atomic-file.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-directories-'));
afterAll(() => rmSync(root, { recursive: true }));

describe('makeDirectory', () => {
  it('accepts a directory that appears after its check, as if from another process', () => {
    // Creating the parent creates the directory itself.
    makeDirectory(`${root}/new/.`);
    expect(statSync(join(root, 'new')).isDirectory()).toBe(true);
  });

  it('rejects anything else that has the name', () => {
    symlinkSync('missing', join(root, 'link'));
    expect(() => makeDirectory(join(root, 'link'))).toThrow(/already exists/);
  });
});
