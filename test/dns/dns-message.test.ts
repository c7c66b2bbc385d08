import { describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import {
  readAddresses,
  readQuery,
  recordTypes,
  writeResponse,
  writeQuery,
} from '../../src/dns/dns-message.ts';
import type { DnsRecord } from '../../src/dns/dns-message.ts';

function answerWith(record: DnsRecord): Uint8Array {
  const query = must(readQuery(writeQuery(1, record.name, recordTypes[record.type])));
  return writeResponse(query, { code: 'NOERROR', answers: [record] }, 5);
}

describe('a DNS response', () => {
  it('does not compress the target of an SRV record', () => {
    const bytes = answerWith({ type: 'SRV', name: '_a._tcp.web.svc', target: 'web.svc', port: 1, weight: 1 });
    expect(String.fromCharCode(...bytes.subarray(-9))).toBe('\x03web\x03svc\0');
  });

  it.each([
    ['A', '192.0.2.1', 4],
    ['AAAA', '1:2:3:4:5:6:7:8', 16],
  ] as const)('is rejected if an %s record is too short', (type, data, length) => {
    const bytes = answerWith({ type, name: 'a', data });
    expect(readAddresses(bytes)).toEqual([{ type, name: 'a', data }]);
    expect(readAddresses(bytes.with(-length - 1, length - 1).subarray(0, -1))).toBeUndefined();
  });
});

it('rejects a query whose name exceeds the maximum length', () => {
  const parse = (last: string) => readQuery(writeQuery(1, 'a.'.repeat(126) + last, recordTypes.A));
  expect(parse('a')?.name).toHaveLength(253);
  expect(parse('aa')).toBeUndefined();
});
