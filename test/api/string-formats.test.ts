import { expect, it } from 'vitest';

import { hasStringFormat } from '../../src/api/formats/string-formats.ts';

/** Expected results were recorded from a real kube-apiserver. */
const cases: readonly (readonly [format: string, good: readonly string[], bad: readonly string[]])[] = [
  ['hostname', ['a-b', 'a+b', 'my-host.com', 'é.fr'], ['my-host', 'a.b', '1.2.3.4', 'a..com', 'a.com.']],
  ['email', ['a@b', 'A B. <a@b.c>', '"a b"@c', 'a@[1.2.3.4]', 'a@b (c)'], ['a..b@c', 'a@b.', 'a@b,c@d']],
  ['ipv4', ['01.2.3.4', '::ffff:1.2.3.4'], ['::1', '1.2.3']],
  ['cidr', ['1.2.3.4/08', '::/0'], ['1.2.3.4/33']],
  ['mac', ['00:11:22:33:44:55', `0011${'.2233'.repeat(9)}`], ['00:11-22:33:44:55']],
  ['creditcard', ['4111 1111 1111 1111'], ['4111111111111112']],
  ['ssn', ['111-11-1111'], ['111111111']],
  ['date-time', ['2020-01-01t00:00:00,1z'], ['2020-01-01T24:00:00Z', '2020-02-30T00:00:00Z']],
];

it.each(cases)('validates the format %s as kube-apiserver does', (format, good, bad) => {
  expect([...good, ...bad].filter((text) => hasStringFormat(format, text))).toEqual(good);
});
