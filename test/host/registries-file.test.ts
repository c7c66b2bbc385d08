import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';

import { readRegistriesFile } from '../../src/host/files/registries-file.ts';
import { parseReference } from '../../src/kubelet/runtime/images/reference.ts';
import { endpointsOf } from '../../src/kubelet/runtime/images/registries.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-test-'));
const path = join(directory, 'registries.yaml');
afterAll(() => rmSync(directory, { recursive: true }));

async function read(text: string) {
  writeFileSync(path, text);
  return { ...(await readRegistriesFile(path)), skipsDefaultEndpoint: false };
}

const hub = 'https://registry-1.docker.io/v2/library/nginx';
const mirror = (fields: string) => `mirrors:\n  docker.io:\n    ${fields}\n`;
const config = (fields: string) => `configs:\n  r.io:\n    ${fields}\n`;
const rewrite = (rules: string) => mirror(`endpoint: [m.io]\n    rewrite: ${rules}`);

describe('registries.yaml', () => {
  it.each([
    ['# nothing\n', 'index.docker.io/nginx', [hub]],
    ['---\nmirrors:\n  docker.io:\nconfigs:\n---\n', 'nginx', [hub]],
    [mirror('endpoint: http://m.io:5000/'), 'nginx', ['http://m.io:5000/v2/library/nginx', hub]],
    [
      mirror('endpoint: [m.io/v2/hub, "https://docker.io"]'),
      'nginx',
      ['https://m.io/v2/hub/library/nginx', hub],
    ],
    [
      mirror('endpoint: [m.io/a]'),
      'nginx',
      ['https://m.io/a/library/nginx', 'https://m.io/a/v2/library/nginx', hub],
    ],
    ['mirrors: {"*": {endpoint: [m.io]}, r.io: {}}', 'r.io/a', ['https://r.io/v2/a']],
    ['mirrors: {"*": {endpoint: [m.io]}}', 'R.io/a', ['https://m.io/v2/a', 'https://r.io/v2/a']],
    ['mirrors: {"r.io:5000": {endpoint: ["http://r.io:5000"]}}', 'r.io:5000/a', ['http://r.io:5000/v2/a']],
    [
      'mirrors: {a.io: &m {endpoint: [m.io]}, b.io: {<<: *m}}',
      'b.io/a',
      ['https://m.io/v2/a', 'https://b.io/v2/a'],
    ],
    [rewrite('{"(.*)": "hub/$1"}'), 'nginx', ['https://m.io/v2/hub/library/nginx', hub]],
    [
      rewrite('{"^x/": "", "^library/(?P<n>.*)": "${n}_1", ".*": "z"}'),
      'nginx',
      ['https://m.io/v2/nginx_1', hub],
    ],
  ])('%j gives %s its endpoints', async (text, image, expected) => {
    const endpoints = endpointsOf(await read(text), parseReference(image)!);
    expect(endpoints.map(({ root, repository }) => `${root.href}/${repository}`)).toEqual(expected);
  });

  it('keeps a password that looks like a number, after a byte order mark', async () => {
    const { configs } = await read(
      `\ufeff${config('auth: {username: no, password: 0120.50}').replaceAll('\n', '\r\n')}`,
    );
    expect(configs.get('r.io')).toEqual({ credentials: { username: 'no', password: '0120.50' } });
  });

  it.each([
    ['mirror: {}', '1: unknown key "mirror" in the file: expected mirrors, configs; did you mean mirrors?'],
    [mirror('endpoints: [a]'), '3: unknown key "endpoints" in docker.io: expected endpoint, rewrite'],
    [mirror('endpoint:\n    - a\n    - ftp://b'), '5: invalid endpoint "ftp://b": expected https://HOST'],
    [mirror('endpoint: ["https://b:99999"]'), '3: invalid endpoint'],
    [mirror('endpoint: ["https://me:secret@b"]'), '3: invalid endpoint "https://***@b"'],
    ['mirrors:\n  - docker.io', '1: invalid mirrors: expected a map'],
    [
      'mirrors:\n  *:\n    endpoint: [a]',
      '2: not valid YAML (unknown alias or tag): put text that starts with * or ! in quotes',
    ],
    ['mirrors:\n  "*.io": {}', '2: invalid registry "*.io" in mirrors: expected HOST, HOST:PORT or "*"'],
    ['mirrors:\n  docker.io: {}\n  index.docker.io: {}', '3: "index.docker.io" is the same registry'],
    ['mirrors:\n\tdocker.io: {}', '2: not valid YAML'],
    ['```yaml\nmirrors: {}\n```', '1: not valid YAML (a Markdown fence)'],
    [config('auth:\n      username:\u00a0a\n      password: b'), '4: not valid YAML (a no-break space)'],
    ['mirrors: {}\n---\nconfigs: {}', '2: expected one YAML document'],
    [rewrite('{"(": a}'), '4: invalid rewrite pattern "("'],
    [
      rewrite('{"(.*)": "$1_x"}'),
      '4: invalid rewrite "$1_x": $1_x is not a group; expected one of ${0}, ${1}',
    ],
    [config('auth: {username: a}'), '3: username and password must be set together'],
    [config('auth:\n      username: a\n      password: *secret'), '5: '],
    [config('auth:\n      username: a\n      password: !secret x'), '5: '],
    [config('auth: {auth: secret}'), '3: invalid auth: expected USERNAME:PASSWORD in base64'],
    [config('tls: {insecure_skip_verify: maybe}'), '3: invalid insecure_skip_verify: expected true or false'],
    [config('tls: {ca_file: gone.pem}'), `3: invalid ca_file: cannot read ${directory}/gone.pem`],
    [config('tls: {ca_file: registries.yaml}'), '3: invalid ca_file: expected certificates in PEM format'],
    [config('tls: {key_file: a}'), '3: cert_file and key_file must be set together'],
  ])('%j is rejected with its line, and without its secrets', async (text, message) => {
    const error = await read(text).catch((thrown) => thrown);
    expect(error).toMatchObject({
      name: 'UserError',
      exitCode: 2,
      message: expect.stringContaining(message),
    });
    expect(error.message.startsWith(`${path}:`)).toBe(true);
    expect(error.message).not.toContain('secret');
  });

  it('with a rewrite is rejected for containerd', async () => {
    await read(rewrite('{a: b}'));
    await expect(readRegistriesFile(path, { allowsRewrites: false })).rejects.toThrow(
      ':4: containerd does not support rewrite',
    );
  });
});
