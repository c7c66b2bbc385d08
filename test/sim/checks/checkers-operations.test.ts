import { expect, it } from 'vitest';

import { BackupRules } from '../../../sim/checks/checkers/store/backup-rules.ts';
import { SecretsEncrypted } from '../../../sim/checks/checkers/store/secrets-encrypted.ts';
import { StoreResponses } from '../../../sim/checks/checkers/store/store-responses.ts';
import { keyringKey } from '../../../src/cluster/encryption/keyring.ts';
import { applied, firstViolation, put } from './checker-facts.ts';

const [first, second] = [put('k', 'a', 2), put('k', 'b', 3)];
const history = [first, second].flatMap((event, i) => [
  applied(i + 2, event),
  { type: 'entry-applied', entry: { index: i + 1, term: 1 }, revision: i + 2 },
]);

it('backup-rules reports lost writes', () => {
  const check = (fact) =>
    firstViolation(new BackupRules(), [...history, { type: 'backup-started', path: 'p' }, fact]);
  const saved = (revision, { kv }) =>
    check({ type: 'backup-saved', path: 'p', durable: { revision, kvs: [kv] } });
  expect(saved(3, second)).toBeUndefined();
  expect(saved(2, first)).toContain('3 was committed before it began');
  expect(saved(3, first)).toContain('where revision 3 has');
  const recovered = (state, revision, { kv }) =>
    check({
      type: 'replacement-checked',
      source: [{ index: 2, term: 1 }],
      isReported: true,
      result: { state, contents: { revision, kvs: [kv] } },
    });
  expect(recovered('new', 99, second)).toBeUndefined();
  expect(recovered('new', 99, first)).toContain('where revision 3 has');
  expect(recovered('new', 3, second)).toContain('which clients may have seen');
  expect(recovered('old', 3, second)).toContain('has returned to its old state');
});

it('store-responses accepts an old state only for a local read, and a write only if it was stored', () => {
  const check = (call, result) =>
    firstViolation(new StoreResponses(), [
      ...history,
      { type: 'store-call', call },
      { type: 'store-return', result },
    ]);
  const read = { type: 'range', request: { key: 'k' } };
  const old = { revision: 2, response: { count: 1, kvs: [first.kv] } };
  expect(check({ ...read, isLocal: true }, old)).toBeUndefined();
  expect(check(read, old)).toContain('matches none of revisions 3 to 3');
  expect(check({ ...read, isLocal: true }, { ...old, revision: 3 })).toContain('matches none');
  expect(check({ type: 'put', request: first.kv }, { revision: 4, response: {} })).toContain(
    'has other changes',
  );
});

it('secrets-encrypted reports plain text, old keys and undone writes', () => {
  const keyring = (...names) =>
    put(keyringKey, JSON.stringify({ version: 1, keys: names.map((name) => ({ provider: 'p', name })) }), 2);
  const key = '/registry/secrets/default/unique-secret-1';
  const secret = (name, data = 1) => put(key, `k8s:enc:p:v1:${name}:<simulated cipher 1>{"data":${data}}`, 2);
  const check = (...events) =>
    firstViolation(new SecretsEncrypted(), [
      applied(2, keyring('a'), secret('a'), keyring('b', 'a'), ...events),
    ]);
  expect(check(secret('b'), keyring('b'))).toBeUndefined();
  expect(check(keyring('b'))).toContain('is stored with p:a');
  expect(check(secret('a'))).toContain('was written with p:a');
  expect(check(put(key, '{}', 2))).toContain('was written with no key');
  expect(check({ ...secret('b', 2), prevKv: secret('a').kv }, secret('b'))).toContain(
    'returned to an earlier value',
  );
});
