import { describe, expect, it } from 'vitest';

import { fieldErrorText } from '../../../src/api/validation/field-error.ts';
import { namespaces } from '../../../src/api/kinds/namespaces.ts';
import { secrets } from '../../../src/api/kinds/secrets.ts';
import { serviceAccounts } from '../../../src/api/kinds/serviceaccounts.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { must } from '../../../src/base/assert.ts';
import { testKind, created } from './kind-cases.ts';

const pem = (type: string): string => btoa(`-----BEGIN ${type}-----\nMAA=\n-----END ${type}-----\n`);

describe('secrets', () => {
  const config = (text: string) => ({ '.dockerconfigjson': btoa(text) });
  const type = 'kubernetes.io/dockerconfigjson';
  testKind(secrets, {
    accepts: [{ stringData: { a: 'b' } }, { type, data: config('{"auths":{}}') }],
    rejects: [
      [{ type }, 'data[.dockerconfigjson]: Required value'],
      [
        { type, data: config('hello') },
        'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": invalid character \'h\' looking for beginning of value',
      ],
      [
        { type, data: config('[]') },
        'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": json: cannot unmarshal array into Go value of type map[string]interface {}',
      ],
      [
        { type: 'kubernetes.io/ssh-auth', data: { 'ssh-privatekey': '' } },
        'data[ssh-privatekey]: Required value',
      ],
      [{ type: 'kubernetes.io/tls', data: { 'tls.crt': '' } }, 'data[tls.key]: Required value'],
    ],
    changes: [
      [
        { immutable: true, data: { a: 'YQ==' } },
        { type: 'x', data: { a: 'Yg==' } },
        'type: Invalid value: "x": field is immutable',
        'immutable: Forbidden: field is immutable when `immutable` is set',
        'data: Forbidden: field is immutable when `immutable` is set',
      ],
    ],
  });

  const pairs = [
    ['', '', 'failed to find any PEM data in certificate input'],
    [
      pem('PRIVATE KEY'),
      '',
      'failed to find certificate PEM data in certificate input, but did find a private',
    ],
    [
      pem('CERTIFICATE'),
      pem('CERTIFICATE'),
      'found a certificate rather than a key in the PEM for the private key',
    ],
    [pem('CERTIFICATE'), pem('RSA PRIVATE KEY'), undefined],
  ] as const;
  it.each(pairs)('warn about an invalid TLS key pair: %s %s', (certificate, key, warning) => {
    const data = { 'tls.crt': certificate, 'tls.key': key };
    const [first] = must(secrets.strategy.warningsOf)(created(secrets, { type: 'kubernetes.io/tls', data }));
    if (warning === undefined) expect(first).toBeUndefined();
    else expect(first).toContain(`tls: ${warning}`);
  });
});

describe('namespaces', () => {
  testKind(namespaces, {
    accepts: [{}, { spec: { finalizers: ['ex.io/a', 'kubernetes'] } }],
    rejects: [
      [
        { spec: { finalizers: ['a'] } },
        'spec.finalizers: Invalid value: "a": name is neither a standard finalizer name nor is it fully qualified',
      ],
    ],
  });

  it('may be Terminating only after deletion', () => {
    const old = created(namespaces, {});
    const next = { ...old, status: { phase: 'Terminating' } } as ApiObject;
    expect(must(namespaces.strategy.validateStatusUpdate)(next, old).map(fieldErrorText)).toEqual([
      'status.Phase: Invalid value: "Terminating": may only be \'Active\' if `deletionTimestamp` is empty',
    ]);
  });
});

it('warns about service accounts that enforce mountable secrets', () => {
  const annotations = { 'kubernetes.io/enforce-mountable-secrets': 'true' };
  const account = created(serviceAccounts, { metadata: { annotations } });
  const warn = must(serviceAccounts.strategy.warningsOf);
  expect(warn(account)).toHaveLength(1);
  expect(warn(account, account)).toEqual([]);
});
