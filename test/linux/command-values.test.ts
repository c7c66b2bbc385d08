import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { cmd, joinLines, joinValues } from '../../src/linux/command-text.ts';
import {
  parseAbsolutePath,
  parseIpAddress,
  parseIpPrefix,
  parseMacAddress,
  parseName,
  parsePort,
} from '../../src/linux/command-values.ts';
import { NetworkCommands } from '../../src/linux/network-commands.ts';
import { SkippedValueLog } from '../../src/linux/skipped-values.ts';
import { propertyRuns } from '../thorough.ts';

it('returns addresses and CIDRs in canonical form', () => {
  expect(['10.0.0.1', '010.0.0.1', 'FD00:0::1', '::ffff:10.0.0.1'].map(parseIpAddress)).toEqual([
    '10.0.0.1',
    '10.0.0.1',
    'fd00::1',
    '10.0.0.1',
  ]);
  expect(['10.0.0.7/24', 'fd00::1/64', '10.0.0.0/33', '::ffff:10.0.0.0/120'].map(parseIpPrefix)).toEqual([
    '10.0.0.0/24',
    'fd00::/64',
    undefined,
    undefined,
  ]);
});

it('accepts only ports from 1 to 65535', () => {
  expect([0, 1, 65_535, 65_536, -1, 1.5, '80', null].filter(parsePort)).toEqual([1, 65_535]);
});

it('rejects a value with a separator at any position', async () => {
  const samples = [
    [parseIpAddress, '10.0.0.1'],
    [parseIpAddress, 'fd00::1'],
    [parseIpPrefix, '10.0.0.0/24'],
    [parseMacAddress, '02:00:00:00:00:01'],
    [parseName, 'pod-1.a'],
    [parseAbsolutePath, '/run/netns/a'],
  ];
  await fc.assert(
    fc.property(
      fc.constantFrom(...samples),
      fc.constantFrom(...'\n\r\0\t ;,#"\'\\{}$%`'),
      ([parse, valid], separator) => {
        expect(parse(valid)).toBe(valid);
        for (let i = 0; i <= valid.length; i++) {
          expect(parse(valid.slice(0, i) + separator + valid.slice(i))).toBeUndefined();
        }
      },
    ),
    { numRuns: propertyRuns(200) },
  );
});

it('rejects a line break that bypassed the parsers, before it starts a program', async () => {
  const value = '10.0.0.1\nsecond line';
  const started = [];
  const commands = new NetworkCommands({ processes: { spawn: (options) => started.push(options) } });
  expect(() => cmd`add element ip t s { ${value} }`).toThrow('line break');
  expect(() => joinValues([value], ', ')).toThrow('line break');
  expect(() => joinLines([value])).toThrow('line break');
  await expect(commands.ip([`route get ${value}`])).rejects.toThrow('line break');
  await expect(commands.run(['conntrack', '--orig-dst', value])).rejects.toThrow('line break');
  await expect(commands.sysctl([['net/ipv4/ip_forward', value]])).rejects.toThrow('line break');
  expect(started).toEqual([]);
});

it('logs a skipped value once while it persists', () => {
  const logged = [];
  const log = new SkippedValueLog({ warn: (_, { value }) => logged.push(value) });
  const [a, b] = ['a', 'b'].map((value) => ({ object: 'Node n', field: 'f', value, reason: 'r' }));
  for (const sync of [[a, a], [a, b], [b], [a, b]]) log.update(sync);
  expect(logged).toEqual(['a', 'b', 'a']);
});
