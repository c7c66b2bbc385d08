import { resolve } from 'node:path';

import { Command } from 'commander';
import { describe, expect, it } from 'vitest';

import { SettingTable } from '../../../src/cli/settings/setting-table.ts';
import { group, list, optional, toggle, withDefault } from '../../../src/cli/settings/setting.ts';
import { choice, duration, ipAddress, path, port } from '../../../src/cli/settings/value-types.ts';
import { usageError } from '../../../src/host/options.ts';

const table = new SettingTable([
  group('Serving', {
    port: withDefault(port, '443', 'port', { aliases: ['listen-port'], isFirstStartOnly: true }),
    'extra-ip': list(ipAddress, 'addresses'),
    'log-file': optional(path('file'), 'log'),
    mode: optional(choice('mode', ['default', 'fast']), 'mode'),
    timeout: optional(duration, 'timeout'),
    pin: optional({ ...port, isSecret: true }, 'secret'),
  }),
  group('Upload', { s3: toggle('upload'), 's3-port': optional(port, 'port') }, ({ s3, s3Port }) => {
    if (s3 && s3Port === undefined) throw usageError('--s3 requires --s3-port');
    return { upload: s3 ? { port: s3Port } : undefined };
  }),
]);

function flagsOf(line: string) {
  const command = new Command().exitOverride();
  const flags = table.addTo(command);
  command.parse(line.split(' ').filter(Boolean), { from: 'user' });
  return flags();
}

describe('a setting table', () => {
  it('applies defaults, and omits optional settings', async () => {
    expect(await table.load(flagsOf(''))).toStrictEqual({ port: 443, extraIp: [], upload: undefined });
  });

  it('parses flags, aliases and lists, and passes on the result of a group', async () => {
    const line = '--listen-port 1 --extra-ip ::1,10.0.0.1 --extra-ip=10.0.0.2 --s3 --s3-port 2 --timeout 1m';
    expect(await table.load(flagsOf(`${line} --log-file a.log`))).toEqual({
      port: 1,
      extraIp: ['::1', '10.0.0.1', '10.0.0.2'],
      logFile: resolve('a.log'),
      timeout: 60_000,
      upload: { port: 2 },
    });
  });

  it.each([
    ['--port 0', 'invalid --port "0": expected an integer from 1 to 65535'],
    ['--mode fsat', 'invalid --mode "fsat": expected one of default, fast; did you mean fast?'],
    ['--s3=maybe', 'invalid --s3 "maybe": expected true or false'],
    ['--pin hunter2', 'invalid --pin: expected an integer from 1 to 65535'],
    ['--s3', '--s3 requires --s3-port'],
  ])('rejects %s', async (line, message) => {
    await expect(table.load(flagsOf(line))).rejects.toMatchObject({ message, exitCode: 2 });
  });

  it('repeats flags in a systemd unit, except secrets and those of the first start', () => {
    expect(table.unitArguments(flagsOf('--port 1 --s3 --log-file a.log --extra-ip ::1,::2'))).toEqual([
      '--s3',
      '--log-file',
      resolve('a.log'),
      '--extra-ip',
      '::1',
      '--extra-ip',
      '::2',
    ]);
    expect(() => table.unitArguments(flagsOf('--pin 1'))).toThrow('--pin cannot be used with --systemd');
  });
});
