import { expect, it } from 'vitest';

import { renderUnit } from '../../src/host/systemd.ts';
import { renderEnvironment, selectVariables } from '../../src/host/unit-environment.ts';

it('escapes what systemd would expand or split in a command line', () => {
  const unit = renderUnit('agent', String.raw`/data/50%h "$HOME" a\b`, ['--name', '${USER}']);
  const line = unit.split('\n').find((each) => each.startsWith('ExecStart='));
  expect(line.slice(line.indexOf(' "agent"'))).toBe(
    String.raw` "agent" "--data-dir" "/data/50%%h \"$$HOME\" a\\b" "--name" ` + '"$${USER}"',
  );
  expect(unit).toContain(String.raw`RequiresMountsFor="/data/50%%h \"$HOME\" a\\b/pods"`);
});

it.each(['\n', '\r', '\0'])('rejects the control character %j', (character) => {
  expect(() => renderUnit('server', `/data${character}User=other`, [])).toThrow(
    'contains a control character',
  );
  expect(() => renderUnit('agent', '/data', ['--runtime', character])).toThrow(
    'contains a control character',
  );
});

it('saves only the proxy variables, and quotes their values', () => {
  const variables = { HTTPS_PROXY: 'http://user:p"$\\@proxy:3128', no_proxy: 'a, b', HOME: '/root' };
  expect(renderEnvironment(selectVariables({}, variables, true))).toBe(
    `${String.raw`HTTPS_PROXY="http://user:p\"\$\\@proxy:3128"`}\nno_proxy="a, b"\n`,
  );
});
