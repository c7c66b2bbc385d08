import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { joinImageStore } from '../../src/host/images/join-store.ts';
import { parseTime } from '../../src/host/options.ts';
import { requires } from '../requirements.ts';
import { shareOf } from '../thorough.ts';
import { drydock, eventually, runCommand } from './live-cluster.ts';

/**
 * An invalid flag, file or data directory must produce one error message that names the object, the location
 * and the remedy. The exit code must be non-zero, no stack trace may be printed, and the data must be
 * unchanged.
 */

const basePort = 17_640;
/** Only ends a wait that hangs. Beside tests of several hosts, a server can take over 10 s to start. */
const waitMillisMax = 45_000;
const scenarios = resolve(import.meta.dirname, '../../scenarios');
const directory = mkdtempSync(join(tmpdir(), 'drydock-bad-'));
const template = join(directory, 'template');
const clusterFlags = [
  '--servers',
  '1',
  '--agents',
  '1',
  '--base-port',
  `${basePort}`,
  '--loopback-block',
  '128',
];
const started: ChildProcess[] = [];

/** Runs a command to completion. A command that wrongly accepts its input is terminated after 60 s. */
const run = (...args: readonly string[]): ReturnType<typeof runCommand> =>
  runCommand('timeout', ['60', process.execPath, drydock, ...args], directory);

/** Hashes the names and contents of all files except locks, PID files, probes, reserved space and logs, which are not data. */
function fingerprint(path0: string): string {
  const hash = createHash('sha256');
  const files = statSync(path0, { throwIfNoEntry: false })?.isDirectory()
    ? readdirSync(path0, { recursive: true, withFileTypes: true }).filter(
        (entry) =>
          entry.isFile() &&
          !/^(LOCK\.|lock\.mdb$|pid$|write-probe$|(file|ballast)-\d+$|.*\.log$)/.test(entry.name),
      )
    : [];
  for (const path of files.map((entry) => join(entry.parentPath, entry.name)).toSorted()) {
    hash.update(`${path}\0`).update(readFileSync(path));
  }
  return hash.digest('hex');
}

/** Runs a command that must fail with exactly one error message, and returns that message. */
async function expectFailure(code: 1 | 2, args: readonly string[], data?: string): Promise<string> {
  const before = data === undefined ? '' : fingerprint(data);
  const { code: found, stdout, stderr } = await run(...args);
  const context = `drydock ${args.join(' ')}\n${stderr}`;
  expect(stderr, context).not.toMatch(/^ {4}at |Node\.js v/m);
  const messages = stderr.split('\n').filter((line) => line.startsWith('drydock: '));
  expect(messages, context).toHaveLength(1);
  if (code === 2) expect(stderr.trimEnd(), context).not.toContain('\n');
  expect(found, context).toBe(code);
  expect(stdout, context).toBe('');
  expect(stderr, context).not.toContain('\x1b');
  if (data !== undefined) expect(fingerprint(data), `${context}changed its data`).toBe(before);
  return messages[0]!;
}

let copies = 0;

/** Copies the data directory of a cluster that has run, and points its configuration at the copy. */
async function copyOfCluster(): Promise<string> {
  const copy = join(directory, `copy-${++copies}`);
  cpSync(template, copy, { recursive: true });
  for (const file of ['server-1/server.json', 'agent-1/agent.json']) {
    const path = join(copy, file);
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(template, copy));
  }
  // Otherwise the first start would do this, and so change the copy.
  await joinImageStore({ dataDirectory: copy, ids: undefined, stopPods: async () => {} });
  return copy;
}

function edit(path: string, change: (text: string) => string): void {
  writeFileSync(path, change(readFileSync(path, 'utf8')));
}

function segmentOf(copy: string): string {
  return join(copy, 'server-1/etcd/wal/0000000000000001.wal');
}

/** Returns the offsets of the frames in a WAL segment. src/wal/frame.ts defines the format. */
function frameOffsets(bytes: Buffer): number[] {
  const offsets: number[] = [];
  for (let at = 0; at + 16 <= bytes.length && bytes.readUInt32LE(at) > 0; at += 16 + bytes.readUInt32LE(at)) {
    offsets.push(at);
  }
  return offsets;
}

/** Starts a server and waits until it is ready. */
async function startServer(
  copy: string,
): Promise<{ readonly child: ChildProcess; readonly log: () => string }> {
  const child = spawn(process.execPath, [drydock, 'server', '--data-dir', join(copy, 'server-1')]);
  started.push(child);
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  await eventually('the server to serve', waitMillisMax, () => {
    if (child.exitCode !== null) throw new Error(log);
    return log.includes('ready to serve client requests');
  });
  return { child, log: () => log };
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = new Promise((resume) => child.once('exit', resume));
  child.kill('SIGTERM');
  await ended;
}

function occupy(port: number, host = '127.0.0.1'): Promise<Server> {
  return new Promise((resume, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen(port, host, () => resume(server));
  });
}

beforeAll(async () => {
  expect(existsSync(drydock), 'run `npm run build` first').toBe(true);
  expect((await run('init', '--data-dir', template, ...clusterFlags)).code).toBe(0);
  const { child } = await startServer(template);
  // Wait for enough records that one in the middle can be corrupted.
  const segment = segmentOf(template);
  await eventually('records', waitMillisMax, () => frameOffsets(readFileSync(segment)).length > 8);
  await stop(child);
});

afterAll(async () => {
  await Promise.all(started.map(stop));
  rmSync(directory, { recursive: true, force: true });
});

describe.concurrent('the flags for seeds and times', () => {
  const flagsOf = ({ path, options, commands }) => [
    ...options
      .filter(({ group }) => group)
      .map((option) => ({ ...option, path: path.replace('drydock ', '') })),
    ...commands.flatMap(flagsOf),
  ];
  const described = execFileSync(process.execPath, [drydock, 'describe-commands'], { maxBuffer: 2 ** 24 });
  const flags = flagsOf(JSON.parse(described));
  const nameOf = ({ path, term }) => `${path} ${term.split(' ')[0]}`;
  const seedFlags = flags.filter(({ term }) => /^--seeds? /.test(term));

  const url = (offset: number) => `http://127.0.0.1:${basePort + offset}`;
  const application = resolve(scenarios, '../examples/outages/no-budget/fixed.yaml');
  const operator = resolve(scenarios, '../examples/typescript-operator');
  writeFileSync(
    join(directory, 'audit.yaml'),
    '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}',
  );
  /** What each command needs before it parses the flag. */
  const needed = {
    agent: '--data-dir flags --check-config',
    apiserver: `--cert-dir flags --data-dir flags/store --bind-address 127.0.0.1 --secure-port ${basePort + 7} --audit-log-path flags.log --audit-policy-file audit.yaml`,
    'bench fgd': '--trace .',
    'bench plan': 'dump.json',
    'bench sweep': 'leader-crash --out flags',
    'bench trace': 'synthetic',
    'bench whatif': '--at 1 --swap best-fit --policies fgd',
    check: '--cluster',
    etcd: `--data-dir flags --listen-client-urls ${url(8)} --advertise-client-urls ${url(8)} --listen-peer-urls ${url(9)}`,
    server: '--data-dir flags --check-config',
    sim: 'leader-crash',
    'sim history': 'leader-crash',
    'sim replay': 'leader-crash',
    'sim shrink': 'leader-crash',
    'sim test': application,
    'sim test --controller': `${operator}/src/main.ts ${operator}/manifests`,
    'sim view': 'leader-crash',
  };
  /** Commands share some definitions, and one run of each is enough. */
  const distinct = (all) =>
    [...new Map(all.map((one) => [one.term + one.description, one])).values()].map(nameOf);
  const reject = (name: string, value: string) => {
    const path = name.slice(0, name.lastIndexOf(' '));
    const words = [path, needed[path] ?? [], name.slice(path.length + 1), value].flat();
    return expectFailure(2, words.join(' ').split(' '));
  };

  it('have the same placeholders, and defaults that start at seed 1', () => {
    expect(new Set(seedFlags.map(({ term }) => term))).toEqual(new Set(['--seed <n>', '--seeds <from..to>']));
    expect(
      seedFlags.filter(({ description }) => /required|default: (?!1\b|one for each)/.test(description)),
    ).toEqual([]);
    for (const { path } of seedFlags) expect(seedFlags.map(nameOf)).toContain(`${path} --seed`);
  });

  it.each(distinct(seedFlags))('%s has the common parser', async (name) => {
    const expected = name.endsWith('seeds') ? 'a range of at most .* or one seed' : 'an integer from 0 to';
    expect(await reject(name, '2..x')).toMatch(new RegExp(`invalid --seeds? "2..x": expected ${expected}`));
  });

  it('declare a time or a duration wherever the name or the help suggests one', () => {
    const name =
      /\b(time|timeout|frequency|interval|period|ttl|delay|duration|deadline|grace|maxage|after|wait) <|<(m|s|ms|h)>/;
    const unit =
      /\b(milliseconds|seconds|minutes|hours|days)[ >]+(<|$)|\b(in|of|many) (milliseconds|seconds|minutes|hours|days)\b|^how long/;
    const others = flags.filter(
      ({ term, description }) =>
        /<(?!time>|duration>)/.test(term) && (name.test(term) || unit.test(term) || unit.test(description)),
    );
    expect([...new Set(others.map(({ term }) => term))]).toEqual([
      // Their values are more than a time.
      '--eviction-soft-grace-period <signal=duration>',
      '--auto-compaction-retention <text>',
      '--log-rotation-config-json <text>',
    ]);
  });

  it.each(distinct(flags.filter(({ term }) => term.endsWith('<time>'))))(
    '%s accepts a duration',
    async (name) => {
      expect(await reject(name, 'soon')).toMatch(/"soon": expected .*a duration such as/);
    },
  );

  it.each([
    ['90', ['seconds', 1, 3600], 90],
    ['1m30s', ['seconds', 1, 3600], 90],
    ['90s', ['minutes', 1, 60], 1.5],
    ['0.5', ['hours', 0, 1], 0.5],
    ['48h', ['days', 0, 9], 2],
    ['1s', ['milliseconds', 1, 5000], 1000],
    ...['1500ms', '1.5', '2h', '0s', '-1s', '', '1e2'].map((text) => [text, ['seconds', 1, 3600], undefined]),
  ])('parse %j in %j as %s', (text, range, value) => expect(parseTime(text, range)).toBe(value));

  it('select the same run with --seed 3, --seeds 3 and --seeds 3..3', async () => {
    const replay = 'bench replay --trace synthetic,jobs=20 --policies fcfs --jobs 1 --json';
    const outputs = await Promise.all(
      ['--seed 3', '--seeds 3', '--seeds 3..3'].map((flag) => run(...`${replay} ${flag}`.split(' '))),
    );
    expect(outputs.map(({ stdout, stderr }) => stdout.match(/"seed": \d+/g) ?? stderr)).toEqual(
      outputs.map(() => ['"seed": 3']),
    );
  });
});

describe.concurrent('usage errors', () => {
  const cases: readonly (readonly [args: string, sentence: RegExp])[] = [
    ['upp', /unknown command 'upp' \(Did you mean up\?\); see drydock --help$/],
    ['frobnicate', /unknown command 'frobnicate'/],
    ['up --severs 3', /unknown option '--severs' \(Did you mean --servers\?\)/],
    ['up extra', /too many arguments for 'up'/],
    ['up --servers 2', /--servers 2 .* choose 1, 3 or 5/],
    ['up --servers 0x3', /invalid --servers "0x3": expected an integer from 1 to 5/],
    ['up --agents 17', /invalid --agents "17": expected an integer from 1 to 16/],
    ['up --base-port 80', /invalid --base-port "80": expected an integer from 1024 to 65000/],
    ['up --loopback-block 224', /invalid --loopback-block "224": expected an integer from 1 to 223/],
    ['up --timeout soon', /invalid --timeout "soon": expected an integer from 1 to 3600/],
    ['up --manifest nope.yaml', /--manifest nope\.yaml does not exist: specify a YAML file/],
    [`up --manifest ${tmpdir()}`, /cannot read .*: it is a directory/],
    ['init --servers four', /invalid --servers "four": expected an integer/],
    ['server --data-dir new --join https://127.0.0.1:1', /--join requires --token or --token-file: /],
    ['agent --data-dir new', /is not an agent data directory .*`drydock token create` prints on a server/],
    ['status --json=yes', /'--json|unknown option/],
    ['sim', /expected either a scenario \(a file, or a name from `drydock sim list`\) or --swarm/],
    ['sim --seed 5 replay leader-crash', /--seed has no effect before "replay"/],
    ['sim nope.yaml', /scenario "nope\.yaml" not found: .*drydock sim list/],
    [`sim ${tmpdir()}`, /cannot read .*: it is a directory/],
    [`sim ${scenarios}/leader-crash.yaml --seed x`, /invalid --seed "x": expected an integer/],
    [
      `sim ${scenarios}/leader-crash.yaml --seeds 5..1`,
      /invalid --seeds "5\.\.1": expected a range .*such as 1\.\.100/,
    ],
    [`sim ${scenarios}/leader-crash.yaml --seeds 1..99999999999`, /expected a range of at most \d+ seeds/],
    ['bench replya', /unknown command 'replya' \(Did you mean replay\?\)/],
    ['bench replay --jobs x', /invalid --jobs "x": expected an integer/],
    ['bench replay --policies magic', /unknown scheduling policy "magic": expected one of/],
    ['completion tcsh', /'tcsh' is invalid.*bash, zsh, fish/],
  ];

  it.each(shareOf(cases, 3))('drydock %s', async (args, message) => {
    expect(await expectFailure(2, args.split(' '))).toMatch(message);
  });

  it('creates no data directory when the flags are rejected', () => {
    expect(existsSync(join(directory, '.drydock'))).toBe(false);
  });
});

describe.concurrent('scenarios', () => {
  const scenario = readFileSync(join(scenarios, 'leader-crash.yaml'), 'utf8');
  const lineOf = (text: string): number => scenario.slice(0, scenario.indexOf(text)).split('\n').length;
  const cases: readonly (readonly [what: string, from: string, to: string, sentence: RegExp])[] = [
    ['an unknown key', 'duration:', 'extra: 1\nduration:', /unknown key extra .*expected one of name, about/],
    ['an unknown action', 'crash: leader', 'crush: leader', /unknown key crush .*expected one of .*crash/],
    ['an unknown checker', '- linearizable', '- linear', /is "linear"; expected one of .*linearizable/],
    [
      'a wrong type',
      'servers: 3',
      'servers: many',
      /cluster\.servers is "many"; expected an integer from 1 to 9/,
    ],
    ['a missing manifest', 'manifests/hello.yaml', 'nope.yaml', /cannot read nope\.yaml: it does not exist/],
    ['malformed YAML', '{rc: hello,', '{rc: hello', /:\d+: not valid YAML .*comma between two keys/],
    [
      'an unknown target',
      'crash: leader',
      'crash: chief',
      /there is no chief; use leader, .*server-1 to server-3/,
    ],
    ['an unknown name', 'restart: lost', 'restart: losst', /there is no losst; .*did you mean lost\?/],
    ['an unknown object', '{rc: hello,', '{rc: helo,', /names helo, but .*did you mean hello\?/],
  ];

  it.each(shareOf(cases, 3))('%s', async (what, from, to, message) => {
    expect(scenario).toContain(from);
    mkdirSync(join(directory, 'manifests'), { recursive: true });
    cpSync(join(scenarios, 'manifests'), join(directory, 'manifests'), { recursive: true });
    const name = `scenario-${what.replaceAll(' ', '-')}.yaml`;
    writeFileSync(join(directory, name), scenario.replace(from, to));
    const found = await expectFailure(2, ['sim', name]);
    expect(found).toMatch(message);
    const line = Number(/\.yaml:(\d+):/.exec(found)?.[1]);
    expect(Math.abs(line - lineOf(from))).toBeLessThanOrEqual(1);
  });
});

describe.concurrent('manifests', () => {
  const rc = 'apiVersion: v1\nkind: ReplicationController\nmetadata: {name: web}\n';
  const cases: readonly (readonly [what: string, text: string, sentence: RegExp])[] = [
    [
      'malformed YAML',
      'apiVersion: v1\nkind: {Pod\n',
      /manifest-malformed-YAML\.yaml:\d+: not valid YAML.*fix the syntax/,
    ],
    [
      'an unknown field',
      `${rc}spec: {replicsa: 3}\n`,
      /ReplicationController web: unknown field spec\.replicsa/,
    ],
    ['a wrong type', `${rc}spec: {replicas: many}\n`, /ReplicationController web: .*replicas/],
    ['no name', 'apiVersion: v1\nkind: Pod\nmetadata: {}\n', /:1: the Pod has no metadata\.name; add one/],
    [
      'an unknown kind',
      rc.replace('ReplicationController', 'Frob'),
      /Frob web: .*cannot apply this kind; use/,
    ],
    [
      'another version',
      rc.replace('v1', 'v2'),
      /there is no ReplicationController in v2; write apiVersion: v1/,
    ],
    ['no documents', '# nothing\n', /contains no objects/],
  ];

  it.each(shareOf(cases, 3))('%s', async (what, text, message) => {
    const name = `manifest-${what.replaceAll(' ', '-')}.yaml`;
    writeFileSync(join(directory, name), text);
    const args = ['up', '--data-dir', 'unborn', '--manifest', name, ...clusterFlags];
    expect(await expectFailure(2, args)).toMatch(message);
    expect(existsSync(join(directory, 'unborn'))).toBe(false);
  });
});

describe('ports in use', () => {
  it.each([
    ['an API port', basePort],
    ['a peer port', basePort + 10],
    ['a kubelet port', basePort + 20],
  ])('%s', async (_, port) => {
    const server = await occupy(port);
    try {
      const fresh = await expectFailure(1, ['up', '--data-dir', 'unborn', ...clusterFlags]);
      expect(fresh).toMatch(new RegExp(`127\\.0\\.0\\.1:${port} is in use: .*--base-port`));
      expect(existsSync(join(directory, 'unborn'))).toBe(false);
      const copy = await copyOfCluster();
      const path0 = join(copy, port === basePort + 20 ? 'agent-1' : 'server-1');
      const command = port === basePort + 20 ? 'agent' : 'server';
      expect(await expectFailure(1, [command, '--data-dir', path0], copy)).toContain(`127.0.0.1:${port}`);
    } finally {
      await new Promise((resume) => server.close(resume));
    }
  });
});

describe('addresses in use', () => {
  it('a loopback block of another cluster', async () => {
    const server = await occupy(16_439, '127.136.255.254');
    try {
      const args = ['up', '--data-dir', 'unborn', ...clusterFlags];
      const message =
        /the loopback block 127\.136\.0\.0\/16 is in use by another cluster: .*--loopback-block/;
      expect(await expectFailure(1, args)).toMatch(message);
      expect(existsSync(join(directory, 'unborn'))).toBe(false);
    } finally {
      await new Promise((resume) => server.close(resume));
    }
  });
});

describe('a data directory', () => {
  const serverOf = (copy: string): readonly string[] => ['server', '--data-dir', join(copy, 'server-1')];
  const upOn = (copy: string): readonly string[] => ['up', '--once', '--data-dir', copy, ...clusterFlags];

  const cases: readonly (readonly [
    what: string,
    spoil: (copy: string) => void,
    args: (copy: string) => readonly string[],
    sentence: RegExp,
  ])[] = [
    [
      'of a cluster with another token',
      (copy) =>
        edit(join(copy, 'server-1/server.json'), (text) =>
          text.replace(/"clusterToken": "\w+"/, '"clusterToken": "other"'),
        ),
      serverOf,
      /etcd holds data of cluster \w+ .*not of cluster \w+: start it with that cluster's configuration/,
    ],
    [
      'of another member',
      (copy) => edit(join(copy, 'server-1/server.json'), (text) => text.replaceAll('server-1"', 'server-9"')),
      serverOf,
      /etcd holds data of (cluster|member) /,
    ],
    [
      'without server.json',
      (copy) => rmSync(join(copy, 'server-1/server.json')),
      serverOf,
      /has no server\.json/,
    ],
    [
      'with a truncated server.json',
      (copy) => truncateSync(join(copy, 'server-1/server.json'), 100),
      serverOf,
      /server\.json is corrupt .*of `drydock up`, run that or/,
    ],
    [
      'with a server.json that lacks a key',
      (copy) => writeFileSync(join(copy, 'server-1/server.json'), '{"name": "server-1"}'),
      serverOf,
      /server\.json is corrupt \(the top-level value must have required property 'clusterToken'\)/,
    ],
    [
      'with a truncated agent.json',
      (copy) => truncateSync(join(copy, 'agent-1/agent.json'), 50),
      (copy) => ['agent', '--data-dir', join(copy, 'agent-1')],
      /agent\.json is corrupt/,
    ],
    [
      'with a truncated cluster.json',
      (copy) => truncateSync(join(copy, 'cluster.json'), 20),
      upOn,
      /cluster\.json is corrupt .*restore it from a backup, or choose another --data-dir/,
    ],
    [
      'without cluster.json',
      (copy) => rmSync(join(copy, 'cluster.json')),
      upOn,
      /has server-1 but no cluster\.json: restore/,
    ],
    [
      'of a cluster with other ports',
      () => {},
      (copy) => ['up', '--data-dir', copy, '--base-port', '17660'],
      /contains a cluster with different settings: start it with --servers 1 --base-port 17640/,
    ],
    [
      'without a certificate',
      (copy) => rmSync(join(copy, 'server-1/pki'), { recursive: true }),
      serverOf,
      /server-1 has no certificate .*drydock up/,
    ],
    [
      'with a truncated certificate',
      (copy) => truncateSync(join(copy, 'server-1/pki/host.crt'), 60),
      serverOf,
      /host\.crt is corrupt .*remove .*drydock up/,
    ],
    [
      "with another host's key",
      (copy) => cpSync(join(copy, 'agent-1/pki/host.key'), join(copy, 'server-1/pki/host.key')),
      serverOf,
      /host\.key does not match host\.crt/,
    ],
    [
      'with a truncated CA key',
      (copy) => truncateSync(join(copy, 'pki/ca.key'), 40),
      upOn,
      /the CA in .* is corrupt .*copy ca\.crt and ca\.key from .*server-1\/pki or from a backup/,
    ],
    ['without its CA key', (copy) => rmSync(join(copy, 'pki/ca.key')), upOn, /pki is missing ca\.key/],
    [
      'with a backend and no log',
      (copy) => rmSync(join(copy, 'server-1/etcd/wal'), { recursive: true }),
      serverOf,
      /etcd\/wal has no log, but this server has served before\. Restore .* as it was, .*server remove server-1/,
    ],
    [
      'with a log and no backend',
      (copy) => rmSync(join(copy, 'server-1/etcd/db-0'), { recursive: true }),
      serverOf,
      /db-0 is missing: restore the original, or replace this member/,
    ],
    [
      'with a truncated backend',
      (copy) => truncateSync(join(copy, 'server-1/etcd/db-0/data.mdb'), 5000),
      serverOf,
      /server-1\/etcd\/db-0.* is truncated: .*replace this member/,
    ],
    [
      'with an empty WAL directory',
      (copy) => {
        rmSync(join(copy, 'server-1/etcd/wal'), { recursive: true });
        mkdirSync(join(copy, 'server-1/etcd/wal'));
      },
      serverOf,
      /etcd\/wal has no log, but this server has served before\. Restore .* as it was, .*server remove server-1/,
    ],
    [
      'with a log damaged in the middle',
      (copy) => {
        const bytes = readFileSync(segmentOf(copy));
        const at = frameOffsets(bytes)[3]! + 20;
        bytes[at] = bytes[at]! ^ 0xff;
        writeFileSync(segmentOf(copy), bytes);
      },
      serverOf,
      /the log is damaged: .*0000000000000001\.wal at byte \d+: .*`drydock etcd check --discard-damaged /,
    ],
    [
      'with a log whose first record is gone',
      (copy) => truncateSync(segmentOf(copy), 10),
      serverOf,
      /the log is damaged: .* at byte 0: .*`drydock etcd check --discard-damaged /,
    ],
    [
      'that is a file',
      (copy) => {
        rmSync(copy, { recursive: true });
        writeFileSync(copy, '');
      },
      upOn,
      /is not a directory: choose another --data-dir/,
    ],
    [
      'whose store is a file',
      (copy) => {
        rmSync(join(copy, 'server-1/etcd'), { recursive: true });
        writeFileSync(join(copy, 'server-1/etcd'), '');
      },
      serverOf,
      /cannot create directory .*server-1\/etcd: a file with that name exists; move or remove it/,
    ],
  ];

  it.each(cases)('%s', async (_, corrupt, args, message) => {
    const copy = await copyOfCluster();
    corrupt(copy);
    expect(await expectFailure(1, args(copy), copy)).toMatch(message);
  });

  it('makes `up` report the error of the server that failed', async () => {
    const copy = await copyOfCluster();
    truncateSync(segmentOf(copy), 10);
    const message = await expectFailure(1, upOn(copy), join(copy, 'server-1'));
    expect(message).toMatch(/server-1 failed: the log is damaged: .*--discard-damaged /);
  });

  it('that is not writable', requires('non-root'), async () => {
    const parent = join(directory, 'sealed');
    mkdirSync(parent, { mode: 0o500 });
    expect(await expectFailure(1, upOn(join(parent, 'data')))).toMatch(/create directory .*--data-dir/);
    chmodSync(parent, 0o700);
  });

  it('of a stopped cluster has no status, and a dead process is not shown', async () => {
    const copy = await copyOfCluster();
    const status = ['status', '--data-dir', copy];
    const message = new RegExp(
      `no server of ${copy} is running: start the cluster with \`drydock local start --data-dir`,
    );
    for (const flags of [[], ['--json'], ['--leader-pid']]) {
      expect(await expectFailure(1, [...status, ...flags], copy)).toMatch(message);
    }
    writeFileSync(join(copy, 'server-1/pid'), `${process.pid}\n`);
    const silent = new RegExp(
      `responds, although server-1 \\(PID ${process.pid}\\) is running: see the logs in`,
    );
    expect(await expectFailure(1, status, copy)).toMatch(silent);
  });

  it('with a torn WAL tail is truncated and served, and is locked against a second server', async () => {
    const copy = await copyOfCluster();
    const bytes = readFileSync(segmentOf(copy));
    const last = frameOffsets(bytes).at(-1)!;
    const end = last + 16 + bytes.readUInt32LE(last);
    bytes.writeUInt32LE(0xdead, end);
    writeFileSync(segmentOf(copy), bytes.subarray(0, end + 12));
    const { child } = await startServer(copy);
    // Use other ports, so that the second server fails on the directory lock.
    const config = readFileSync(join(copy, 'server-1/server.json'), 'utf8');
    edit(join(copy, 'server-1/server.json'), (text) =>
      text.replaceAll('1764', '1766').replaceAll('1765', '1767'),
    );
    expect(await expectFailure(1, serverOf(copy))).toMatch(/etcd is in use by process \d+: stop it/);
    writeFileSync(join(copy, 'server-1/server.json'), config);
    await eventually('a record at the offset of the torn one', waitMillisMax, () =>
      frameOffsets(readFileSync(segmentOf(copy))).includes(end),
    );
    await stop(child);
  });

  it('with a damaged WAL tail is rejected, and served after the command in the message', async () => {
    const copy = await copyOfCluster();
    const bytes = readFileSync(segmentOf(copy));
    const last = frameOffsets(bytes).at(-1)!;
    writeFileSync(segmentOf(copy), bytes.fill(0, last));
    const message = await expectFailure(1, serverOf(copy), copy);
    expect(message).toContain(`${segmentOf(copy)} at byte ${last}`);
    const [, command] = /`drydock (etcd check .*)`/.exec(message)!;
    expect((await run(...command.split(' '))).code).toBe(0);
    await stop((await startServer(copy)).child);
  });

  it('with a partial snapshot that was never installed is served, and the snapshot is removed', async () => {
    const copy = await copyOfCluster();
    const half = join(copy, 'server-1/etcd/db-999');
    mkdirSync(half);
    writeFileSync(join(half, 'data.mdb'), 'half');
    const { child } = await startServer(copy);
    expect(existsSync(half)).toBe(false);
    await stop(child);
  });
});
