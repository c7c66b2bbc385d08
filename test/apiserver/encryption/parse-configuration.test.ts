import { describe, expect, it } from 'vitest';

import { parseEncryptionConfiguration } from '../../../src/apiserver/encryption/parse-configuration.ts';

const secret = 'c2VjcmV0IGlzIHNlY3VyZSwgb3IgaXMgaXQ/Pz8/Pz8=';
const valid = `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [secrets, widgets.example.com]
    providers:
      - aescbc:
          keys:
            - name: one
              secret: ${secret}
      - identity: {}
  - resources: ['*.', '*.apps']
    providers:
      - secretbox: {keys: [{name: two, secret: ${secret}}]}
`;

function providersOf(text: string) {
  const parsed = parseEncryptionConfiguration(text);
  if (!parsed.ok) throw new Error(parsed.error.message);
  return Object.fromEntries(
    [...parsed.value].map(([pattern, all]) => [
      pattern,
      all.map((one) => (one === 'identity' ? one : one.name)),
    ]),
  );
}

describe('an EncryptionConfiguration', () => {
  it.each([
    ['plain YAML', valid],
    ['a byte order mark and CRLF', `\uFEFF${valid.replaceAll('\n', '\r\n')}`],
    ['document markers', `---\n${valid}---\n# nothing\n`],
    ['a key in a block scalar', valid.replace(`secret: ${secret}`, `secret: |\n                ${secret}`)],
    ['the legacy kind', valid.replace('apiserver.config.k8s.io/', '').replace('Configuration', 'Config')],
  ])('keeps the order of providers: %s', (_, text) => {
    expect(providersOf(text)).toEqual({
      'secrets.': ['one', 'identity'],
      'widgets.example.com': ['one', 'identity'],
      '*.': ['two'],
      '*.apps': ['two'],
    });
  });

  it('appends the providers of a resource that is listed again', () => {
    expect(providersOf(valid.replace("'*.',", 'secrets,'))['secrets.']).toEqual(['one', 'identity', 'two']);
  });

  it.each<[string, string, number, string]>([
    ['kind: EncryptionConfiguration', 'kind: Secret', 2, 'kind: expected EncryptionConfiguration'],
    ['k8s.io/v1', 'k8s.io/v2', 1, 'expected apiserver.config.k8s.io/v1'],
    ['aescbc:', 'aescbd:', 6, '(did you mean aescbc?); allowed: aescbc, aesgcm, secretbox, identity'],
    [
      'aescbc:',
      'kms:',
      6,
      'the kms provider is not supported: use one of aescbc, aesgcm, secretbox, identity',
    ],
    ['      - identity: {}', '        identity: {}', 10, 'more than one provider'],
    ['identity: {}', 'identity:', 10, 'expected `identity: {}`'],
    ['name: one', 'name: 1', 8, 'keys[0].name: expected a name'],
    [`${secret}\n`, `${secret.slice(0, 28)}\n`, 9, 'expected 16, 24 or 32 bytes in base64, found 21 bytes'],
    [`${secret}}`, `${secret.slice(0, 32)}}`, 13, 'expected 32 bytes in base64, found 24 bytes'],
    [`${secret}\n`, `${secret.slice(0, -1)}\n`, 9, 'found invalid base64'],
    [`secret: ${secret}}`, `secret:${secret}}`, 13, 'unknown field (not shown); allowed: name, secret'],
    [`secret: ${secret}\n`, `secret: *${secret}\n`, 9, 'unresolved alias'],
    [`secret: ${secret}\n`, `secret: ${secret}: x\n`, 9, 'invalid YAML'],
    ['[secrets,', `[${secret},`, 4, 'expected a lowercase plural'],
    ['[secrets,', '[Secrets,', 4, 'expected a lowercase plural'],
    ['[secrets,', "['*',", 4, "'*.' for the core group"],
    ['[secrets,', "['secrets.*',", 4, 'expected a lowercase plural'],
    ['[secrets,', "['*.example.com',", 4, '"widgets.example.com" overlaps "*.example.com"'],
    ['secrets, widgets.example.com', "'*.*'", 11, '"*." is masked by the earlier "*.*"'],
    ['secrets, widgets.example.com', '', 4, 'expected a list with at least one item'],
    [valid, '', 1, 'the file is empty'],
    [valid, `${valid}---\n${valid}`, 14, 'expected one YAML document'],
  ])('error %#: gives the line and the allowed values, and no key', (from, to, line, message) => {
    const parsed = parseEncryptionConfiguration(valid.replace(from, to));
    expect(parsed).toEqual({ ok: false, error: { line, message: expect.stringContaining(message) } });
    expect(JSON.stringify(parsed)).not.toContain(secret.slice(0, 12));
  });
});
