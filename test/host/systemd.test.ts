import { expect, it } from 'vitest';

import { unitOf } from '../../src/host/systemd.ts';

it('escapes what systemd would expand or split in a command line', () => {
  const unit = unitOf('agent', String.raw`/data/50%h "$HOME" a\b`, ['--name', '${USER}']);
  const line = unit.split('\n').find((each) => each.startsWith('ExecStart='));
  expect(line.slice(line.indexOf(' "agent"'))).toBe(
    String.raw` "agent" "--data-dir" "/data/50%%h \"$$HOME\" a\\b" "--name" ` + '"$${USER}"',
  );
});

it.each(['\n', '\r', '\0'])('rejects the control character %j', (character) => {
  expect(() => unitOf('server', `/data${character}User=other`, [])).toThrow('contains a control character');
  expect(() => unitOf('agent', '/data', ['--runtime', character])).toThrow('contains a control character');
});
