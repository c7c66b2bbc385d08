import { Command } from 'commander';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';

import {
  addEtcdFlags,
  readAutoCompaction,
  readEtcdFlags,
  readInitialCluster,
  readUrls,
  withDoubleDashes,
  type EtcdFlags,
} from '../../src/cli/flags/etcd/flags.ts';
import { durationMillis } from '../../src/cli/flags/flag-set.ts';
import { EtcdProcess } from '../e2e/etcd-process.ts';
import { call, runDrydock } from '../e2e/etcd-tools.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';

/** Parses a command line of `drydock etcd`. */
function read(...args: readonly string[]): EtcdFlags {
  const command = new Command('etcd').exitOverride().configureOutput({ writeErr: () => {} });
  addEtcdFlags(command);
  command.parse(withDoubleDashes(args), { from: 'user' });
  return readEtcdFlags(command);
}

afterEach(() => {
  vi.unstubAllEnvs();
});

describe("etcd's flags", () => {
  it('have etcd’s defaults', () => {
    expect(read()).toMatchObject({
      name: 'default',
      'listen-client-urls': 'http://localhost:2379',
      'listen-peer-urls': 'http://localhost:2380',
      'initial-cluster-state': 'new',
      'initial-cluster-token': 'etcd-cluster',
      'heartbeat-interval': '100',
      'election-timeout': '1000',
      'strict-reconfig-check': true,
      'initial-corrupt-check': true,
      'client-cert-auth': false,
      'max-txn-ops': '128',
      'max-request-bytes': '1572864',
      'watch-progress-notify-interval': '10m',
    });
  });

  it('accept one or two dashes, and values with or without =', () => {
    for (const args of [
      ['--name', 'a', '--client-cert-auth', '--snapshot-count', '7'],
      ['-name', 'a', '-client-cert-auth', '-snapshot-count', '7'],
      ['-name=a', '-client-cert-auth=true', '-snapshot-count=7'],
      ['--name=a', '--client-cert-auth=1', '--snapshot-count=7'],
    ]) {
      expect(read(...args)).toMatchObject({ name: 'a', 'client-cert-auth': true, 'snapshot-count': '7' });
    }
    expect(withDoubleDashes(['-h', '-1', '-unknown', '-', '--', '-name-x'])).toEqual([
      '-h',
      '-1',
      '-unknown',
      '-',
      '--',
      '-name-x',
    ]);
  });

  it('can be set by environment variables, which the command line overrides', () => {
    vi.stubEnv('ETCD_NAME', 'from-environment');
    vi.stubEnv('ETCD_STRICT_RECONFIG_CHECK', 'false');
    vi.stubEnv('ETCD_SNAPSHOT_COUNT', '5');
    expect(read('--snapshot-count', '6')).toMatchObject({
      name: 'from-environment',
      'strict-reconfig-check': false,
      'snapshot-count': '6',
    });
  });

  it('accept their former names as aliases', () => {
    expect(read('--experimental-watch-progress-notify-interval', '3s')).toMatchObject({
      'watch-progress-notify-interval': '3s',
    });
    expect(read('--experimental-initial-corrupt-check=false')).toMatchObject({
      'initial-corrupt-check': false,
    });
    vi.stubEnv('ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME', '1m');
    expect(read()).toMatchObject({ 'corrupt-check-time': '1m' });
  });
});

describe('etcd flags that drydock does not implement', () => {
  const warningsFor = (...args: readonly string[]): readonly string[] => {
    const warnings: string[] = [];
    const command = new Command('etcd').exitOverride();
    addEtcdFlags(command);
    command.parse(withDoubleDashes(args), { from: 'user' });
    readEtcdFlags(command, (warning) => warnings.push(warning));
    return warnings;
  };

  it('log a warning if they can be safely ignored', () => {
    expect(
      warningsFor('--max-wals', '3', '--experimental-compaction-batch-limit=10', '-enable-pprof'),
    ).toEqual([
      '--max-wals has no effect: WAL files are removed as soon as they are no longer needed',
      '--enable-pprof has no effect: Go profiles are not available; start Node with --cpu-prof or --inspect',
      '--compaction-batch-limit has no effect: compaction yields to other work automatically',
    ]);
    // Values that match drydock's fixed behavior cause no warning.
    expect(warningsFor('--pre-vote=true', '--socket-reuse-address', '--logger=zap')).toEqual([]);
    vi.stubEnv('ETCD_RAFT_READ_TIMEOUT', '3s');
    vi.stubEnv('ETCD_INITAL_CLUSTER', 'a=http://a:1');
    expect(warningsFor()).toEqual([
      'unrecognized environment variable: ETCD_INITAL_CLUSTER',
      expect.stringMatching(/^--raft-read-timeout has no effect: /),
    ]);
  });

  it('are accepted silently if they are off or empty', () => {
    const off = ['--enable-v2=false', '--proxy=off', '--enable-pprof=False'];
    const empty = ['--discovery-srv=', '--discovery', '', '--tls-max-version=', '--config-file='];
    vi.stubEnv('ETCD_ENABLE_LOG_ROTATION', 'FALSE');
    for (const name of ['DISCOVERY_TOKEN', 'NAME', 'LOG_LEVEL', 'CLIENT_CERT_AUTH', 'WAL_DIR'])
      vi.stubEnv(`ETCD_${name}`, '');
    expect(warningsFor(...off, ...empty)).toEqual([]);
    expect(read(...empty)).toMatchObject({ name: 'default', 'log-level': 'info', 'wal-dir': undefined });
    expect(warningsFor('--discovery-dial-timeout=2s', '--proxy-failure-wait=5000')).toHaveLength(2);
  });

  it.each([
    '--pre-vote=false',
    '--discovery-srv=example.com',
    '--enable-v2',
    '--socket-reuse-port',
    '--local-address=127.0.0.1',
    '--experimental-memory-mlock',
    '--enable-distributed-tracing',
    '--feature-gates=StopGRPCServiceOnDefrag=true,',
    '--feature-gates=FastLeaseKeepAlive=true,PriorityRequest=true',
    '--feature-gates=LeaseCheckpoint=false',
    '--feature-gates=AllAlpha=true',
  ])('are reported as unused: %s', (flag) => {
    expect(warningsFor(flag)).toEqual([expect.stringContaining(' has no effect: ')]);
  });

  it('include only the feature gates of etcd', () => {
    expect(() => read('--feature-gates', 'Bogus=true')).toThrow(/unrecognized feature gate: Bogus/);
    expect(read('--feature-gates', 'InitialCorruptCheck=false,LeaseCheckpoint=true')).toMatchObject({
      'initial-corrupt-check': false,
    });
  });

  it('cover every flag of a real etcd', requires('etcd'), () => {
    const etcd = findTool('etcd')!;
    const help = spawnSync(etcd, ['--help'], { encoding: 'utf8' });
    const upstreamFlags = [...`${help.stdout}${help.stderr}`.matchAll(/^ {2}--([a-z0-9-]+)/gm)].map(
      ([, name]) => name!,
    );
    expect(upstreamFlags.length).toBeGreaterThan(100);
    const unknown = upstreamFlags.filter((name) => withDoubleDashes([`-${name}`])[0] !== `--${name}`);
    expect(unknown).toEqual([]);
  });
});

describe('the configuration file', () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-config-'));
  const path = join(directory, 'etcd.conf.yml');
  afterAll(() => rmSync(directory, { recursive: true }));
  const readFile = (text: string, ...args: readonly string[]): EtcdFlags => {
    writeFileSync(path, text);
    return read('--config-file', path, ...args);
  };

  it("uses etcd's format and overrides all other flags", () => {
    const flags = readFile(
      `name: m1
data-dir:
snapshot-count: 500
strict-reconfig-check: false
grpc-keepalive-min-time: 7000000000
watch-progress-notify-interval: 3s
proxy: 'off'
enable-v2: false
wal-dir: /wal
proxy-failure-wait: 5000
log-outputs: [stderr, file.log]
client-transport-security:
  cert-file: c.crt
  client-cert-auth: true
  auto-tls: false
peer-transport-security:
  trusted-ca-file: ca.crt
  allowed-cn: member
self-signed-cert-validity: 1
experimental-snapshot-catch-up-entries: 7
socket-options:
  reuse-port: true
`,
      '--name',
      'other',
    );
    expect(flags).toMatchObject({
      name: 'm1',
      'data-dir': undefined,
      'wal-dir': '/wal',
      'snapshot-catchup-entries': '7',
      'socket-reuse-port': true,
      'snapshot-count': '500',
      'strict-reconfig-check': false,
      'grpc-keepalive-min-time': '7000ms',
      'watch-progress-notify-interval': '3s',
      'log-outputs': 'stderr,file.log',
      'cert-file': 'c.crt',
      'client-cert-auth': true,
      'peer-trusted-ca-file': 'ca.crt',
      'peer-cert-allowed-cn': 'member',
      'heartbeat-interval': '100',
    });
  });

  it('is rejected with its path and the problem', () => {
    for (const [text, message] of [
      ['nmae: a', /etcd\.conf\.yml: "nmae" is not a flag of etcd 3\.6/],
      ['- a', /expected a mapping of flag names to values/],
      ['name: [', /etcd\.conf\.yml: /],
      ['initial-cluster-state: maybe', /initial-cluster-state is "maybe", expected new or existing/],
      ['proxy: on', /the v2 proxy is not implemented/],
    ] as const) {
      expect(() => readFile(text), text).toThrow(message);
    }
    expect(() => read('--config-file', join(directory, 'none'))).toThrow(
      /failed to read --config-file .*none/,
    );
    expect(readFile('')).toMatchObject({ name: 'default' });
  });
});

describe('flag values', () => {
  it('parse Go durations', () => {
    expect(['10m', '1h30m', '500ms', '1.5s', '0'].map((text) => durationMillis('f', text))).toEqual([
      600_000, 5_400_000, 500, 1500, 0,
    ]);
    for (const invalid of ['5', '5q', '-1s', 'm', '1s x']) {
      expect(() => durationMillis('corrupt-check-time', invalid)).toThrow(
        /^invalid --corrupt-check-time ".*": expected a duration/,
      );
    }
  });

  it('parse URLs with host names and IP addresses', () => {
    expect(readUrls('f', 'http://a:1, https://[::1]:65535/')).toEqual([
      { text: 'http://a:1', secure: false, address: { host: 'a', port: 1 } },
      { text: 'https://[::1]:65535', secure: true, address: { host: '::1', port: 65_535 } },
    ]);
    for (const invalid of [
      'a:1',
      'ftp://a:1',
      'http://a',
      'http://a:65536',
      'http://a:1/path',
      'unix://',
      'unix:///',
    ]) {
      expect(() => readUrls('listen-client-urls', invalid)).toThrow(
        /^invalid --listen-client-urls ".*": expected http:/,
      );
    }
  });

  it('parse the URLs of Unix sockets', () => {
    const urls = readUrls('f', 'unix://localhost:1,unixs:///run/etcd.sock,unix://./a/b');
    expect(urls.map(({ secure, address }) => [secure, address.host, address.port])).toEqual([
      [false, './localhost:1', 0],
      [true, '/run/etcd.sock', 0],
      [false, './a/b', 0],
    ]);
  });

  it('parse the initial cluster, with one or more URLs per member', () => {
    const members = readInitialCluster('a=http://a:1,b=http://b:1,a=http://a:2');
    expect([...members].map(([name, urls]) => [name, urls.map(({ text }) => text)])).toEqual([
      ['a', ['http://a:1', 'http://a:2']],
      ['b', ['http://b:1']],
    ]);
    for (const invalid of ['a', '=http://a:1', 'a=b', ''])
      expect(() => readInitialCluster(invalid)).toThrow(/^invalid --initial-cluster /);
  });

  it('parse the auto compaction retention', () => {
    expect(readAutoCompaction('periodic', '0')).toBeUndefined();
    expect(readAutoCompaction('periodic', '2')).toEqual({ mode: 'periodic', retentionMillis: 7_200_000 });
    expect(readAutoCompaction('periodic', '5m')).toEqual({ mode: 'periodic', retentionMillis: 300_000 });
    expect(readAutoCompaction('revision', '1000')).toEqual({ mode: 'revision', retentionRevisions: 1000 });
    expect(() => readAutoCompaction('revision', '5m')).toThrow(/invalid --auto-compaction-retention "5m"/);
  });
});

describe('drydock etcd', () => {
  it('rejects invalid flags with a one-line error and exit code 2', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'drydock-flags-'));
    const data = join(directory, 'data');
    try {
      for (const [args, message] of [
        [
          ['--heartbeat-interval', 'abc'],
          /invalid --heartbeat-interval "abc": expected an integer from 1 to/,
        ],
        [
          ['-election-timeout=200'],
          /--election-timeout 200 must be at least five times --heartbeat-interval 100/,
        ],
        [['--initial-cluster', 'b=http://127.0.0.1:1'], /does not include this member \(--name default\)/],
        [['--initial-cluster-state', 'maybe'], /Allowed choices are new, existing/],
        [['--client-cert-auth=maybe'], /invalid --client-cert-auth "maybe": expected true or false/],
        [['--listen-client-urls', 'https://127.0.0.1:1'], /https URLs require --cert-file/],
        [['--discovery-srv=example.com'], /discovery is not supported; list all initial members/],
        [['--enable-log-rotation', '--log-rotation-config-json=[]'], /expected an object/],
        [['--unknown'], /unknown option '--unknown'/],
        [['extra'], /too many arguments/],
      ] as const) {
        const { code, output } = await runDrydock(['etcd', '--data-dir', data, ...args], {
          millisMax: 10_000,
        });
        expect(output).toMatch(message);
        expect(output.trim().split('\n'), output).toHaveLength(1);
        expect(output).toMatch(/^drydock: /);
        expect(code, output).toBe(2);
      }
      expect(existsSync(data)).toBe(false);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  it('rejects an invalid --auth-token after the member has started, and still exits', async () => {
    const member = await EtcdProcess.create({ flavour: 'drydock', flags: ['--auth-token', 'bogus'] });
    try {
      await expect(member.start()).rejects.toThrow(
        /drydock: invalid --auth-token: .*unknown token type "bogus": expected simple or jwt/,
      );
      expect(member.exitCode).toBe(2);
    } finally {
      await member.close();
    }
  });

  it('exits on SIGTERM while it is still waiting for its peers', async () => {
    const member = await EtcdProcess.create({
      flavour: 'drydock',
      name: 'b',
      initialCluster: 'a=http://127.0.0.1:9,b=http://127.0.0.1:10',
      initialClusterState: 'existing',
    });
    try {
      const starting = member.start().catch((error: unknown) => error);
      await vi.waitFor(
        () => expect(member.output).toContain('querying peers for cluster membership'),
        20_000,
      );
      await member.stop('SIGTERM');
      expect(String(await starting)).toContain('b exited with 0');
    } finally {
      await member.close();
    }
  });

  it('reads its flags from the environment', async () => {
    vi.stubEnv('ETCD_LISTEN_METRICS_URLS', 'http://127.0.0.1:0');
    vi.stubEnv('ETCD_MAX_TXN_OPS', '1');
    const member = await EtcdProcess.start({ flavour: 'drydock' });
    try {
      const requestPut = { key: 'YQ==', value: 'YQ==' };
      const response = await call(`${member.clientUrl}/v3/kv/txn`, {
        method: 'POST',
        body: { success: [{ requestPut }, { requestPut }] },
      });
      expect(response.text).toContain('too many operations in txn request');
    } finally {
      await member.close();
    }
  });
});
