import { expect, it } from 'vitest';

import { parseUnitFlags } from '../../src/host/installed-unit.ts';
import { renderUnit } from '../../src/host/systemd.ts';

it('reads back the flags of a unit that drydock wrote', () => {
  const flags = ['--node-label', `a b"c\\d'e$HOME%i`, '--name=server'];
  expect(parseUnitFlags('server', renderUnit('server', '/data/agent', flags))).toEqual([
    '--data-dir',
    '/data/agent',
    ...flags,
  ]);
});

it('reads the flags of a unit that an operator edited', () => {
  const unit = `[Service]\nExecStart=/usr/local/bin/drydock agent --data-dir="/my data" \\\n  --name 'a b'\nRestart=always\n`;
  expect(parseUnitFlags('agent', unit)).toEqual(['--data-dir=/my data', '--name', 'a b']);
  expect(parseUnitFlags('agent', '')).toEqual([]);
});
