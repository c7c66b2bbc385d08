import fs, {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { Command } from 'commander';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { addConfigOption } from '../../../src/cli/flags/config-option.ts';
import { configureHostCommand } from '../../../src/cli/settings/host-command.ts';
import { serverTable } from '../../../src/cli/settings/server-table.ts';
import { agentTable } from '../../../src/cli/settings/tables.ts';
import { defaultDataDirectory } from '../../../src/host/data-directory.ts';
import { selectConfigurationFile } from '../../../src/host/files/configuration-file.ts';
import { resolveToken } from '../../../src/host/pki/shared-secret.ts';
import { renderEnvironment } from '../../../src/host/unit-environment.ts';
import { allocatableOf } from '../../../src/kubelet/node/allocatable.ts';
import { checkServerOptions } from '../../../src/host/server/open-server.ts';

const secret = 'correct-horse-battery-staple';
const auditPolicy = 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- level: Metadata\n';
const schedulerType = 'apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n';

let directory: string;
let file: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'drydock-configuration-'));
  file = join(directory, 'config.yaml');
});
afterEach(() => {
  vi.restoreAllMocks();
  // The selection is global, and other test files share this process.
  selectConfigurationFile(false);
  rmSync(directory, { recursive: true });
});

function write(name: string, text: string | Uint8Array): void {
  mkdirSync(dirname(join(directory, name)), { recursive: true });
  writeFileSync(join(directory, name), text);
}

/** Returns what the command would run with. */
async function start(role: 'server' | 'agent', text: string | Uint8Array, ...flags: string[]) {
  write('config.yaml', text);
  const command = new Command().exitOverride();
  let result;
  configureHostCommand(
    command,
    role === 'server' ? serverTable : agentTable,
    async (settings, invocation) => {
      result = { ...settings, ...invocation };
    },
  );
  addConfigOption(command);
  const dataDir = String(text).includes('data-dir') ? [] : ['--data-dir', join(directory, role)];
  await command.parseAsync(['--config', file, ...dataDir, ...flags], { from: 'user' });
  return result;
}

const errorOf = (...args: Parameters<typeof start>): Promise<string> =>
  start(...args).then(
    () => 'accepted',
    (error) => `${error.exitCode} ${error.message.replaceAll(`${directory}/`, '')}`,
  );

describe('the configuration file', () => {
  const sample = 'node-label:\n  - version=1.10\n  - a=b\nmax-pods: 50\nlog-format: json\n';
  it.each([
    ['as it is', sample],
    ['with a byte order mark and CRLF', `\uFEFF${sample.replaceAll('\n', '\r\n')}`],
    ['with CR', sample.replaceAll('\n', '\r')],
    ['in UTF-16', Buffer.from(`\uFEFF${sample}`, 'utf16le')],
    ['with comments and document markers', `# one\n---\n${sample}---\n# two\n`],
    ['with a mapping for a list', 'node-label: {version: 1.10, a: b}\nmax-pods: "50"\nlog-format:\tjson'],
    ['with a scalar for a list', 'node-label: version=1.10, a=b\nmax-pods: 50\nlogging-format: json'],
    ['as JSON', '{"node-label": ["version=1.10", "a=b"], "max-pods": 50, "log-format": "json"}'],
    ['in the style of k3s', 'kubelet-arg: ["node-labels=version=1.10,a=b", --max-pods=50]\nlog-format: json'],
  ])('is read %s', async (_, text) => {
    expect(await start('agent', text)).toMatchObject({
      nodeMetadata: { labels: { version: '1.10', a: 'b' } },
      maxPods: 50,
      logging: { format: 'json' },
    });
  });

  it('is overridden by flags, which replace whole lists and exclude alternatives', async () => {
    const text = 'node-label: [a=b]\nlog-level: warn\ntoken-file: gone\nagent: true\nmax-pods: 9';
    const settings = await start(
      'server',
      text,
      '--node-label=c=d',
      '--debug',
      '--token',
      secret,
      '--agent=false',
    );
    expect(settings).toMatchObject({ logging: { level: 'debug' }, token: secret, agent: false, maxPods: 9 });
    expect(settings.nodeMetadata.labels).toEqual({ c: 'd' });
  });

  it.each([
    ['\nnode-lable: a=b', '2: unknown key "node-lable"; did you mean node-label?'],
    [
      'colour: red',
      '1: unknown key "colour": expected one of admission-control-config-file, advertise-address, ',
    ],
    ['systemd: true', '1: unknown key "systemd": pass --systemd on the command line'],
    ['disable-agent: true', '1: unknown key "disable-agent": this k3s setting is not supported; '],
    ['log-level: verbose', '1: invalid log-level "verbose": expected one of debug, info, warn, error'],
    ['https-listen-port: 0', '1: invalid https-listen-port "0": expected an integer from 1 to 65535'],
    ['port: [1]', '1: invalid port: expected an integer from 1 to 65535, but found a list'],
    ['token:', '1: invalid token: expected a value that is not empty, but found no value'],
    ['name: a\nnode-name: b', '2: node-name is already set at config.yaml:1'],
    ['node-label:\n\t- a=b', '2: invalid YAML: indent with spaces, not tabs'],
    ['name: "a\nport: 1\ndebug: true\n', '1: invalid YAML: check that each quote'],
    ['debug: true\nport:\u00A01', '2: found a no-break or zero-width space'],
    ['oidc-client-id: \u201Ca\u201D', '1: found a typographic quotation mark'],
    ['port: 1\n---\nport: 2', '2: expected one YAML document'],
    ['node-label: &a [*a]', '1: the value is nested too deeply'],
    ['advertise-address: 10.0.0.300', '1: invalid advertise-address "10.0.0.300": expected an IP address'],
    ['join: http://10.0.0.1', '1: invalid join "http://10.0.0.1": expected a URL'],
    ['join: https://10.0.0.1', '1: --join requires --token or --token-file'],
    ['\ntoken-file: gone', '2: failed to read --token-file gone: it does not exist'],
    [`token: ${secret}\ntoken-file: a`, '1: token-file and token are mutually exclusive'],
    ['node-label:\n- a=b\n- a b', '3: invalid node-label "a b": expected KEY=VALUE'],
    [
      'node-label: node-role.kubernetes.io/db=',
      '1: invalid node-label "node-role.kubernetes.io/db=": a node may not',
    ],
    [
      'node-taint: a=b:Never',
      '1: invalid node-taint "a=b:Never": expected KEY=VALUE:EFFECT or KEY:EFFECT, where EFFECT is one of NoSchedule, ',
    ],
    ['node-taint: [a=b:NoSchedule, a=c:NoSchedule]', '1: --node-taint has a:NoSchedule twice'],
    [
      'system-reserved:\n  cpu: 1\n  memory: 1GB',
      '3: invalid system-reserved "memory=1GB": expected NAME=VALUE',
    ],
    ['eviction-hard: nodefs.available<101%', '1: invalid eviction-hard "nodefs.available<101%": expected'],
    [
      'kubelet-arg: [max-pod=3]',
      '1: invalid kubelet-arg "max-pod": expected NAME=VALUE, where NAME is one of',
    ],
    [
      'kubelet-arg: [container-log-max-size=50m]',
      '1: invalid container-log-max-size "50m": expected a quantity',
    ],
    ['kubelet-arg: [image-gc-high-threshold=70]', '1: --image-gc-low-threshold (80) must be less than'],
    [
      'shutdown-grace-period: 60',
      '1: invalid shutdown-grace-period "60": expected a duration from 0s to 25m',
    ],
    ['shutdown-grace-period-critical-pods: 1m', '1: --shutdown-grace-period-critical-pods must not exceed'],
    ['kubelet-config: config.yaml', '1: expected apiVersion: kubelet.config.k8s.io/v1beta1'],
    ['audit-log-path: a.log', '1: --audit-log-path requires --audit-policy-file'],
    [
      'audit-log-path: a.log\naudit-policy-file: config.yaml',
      '2: invalid --audit-policy-file config.yaml:1: unknown key "audit-log-path"',
    ],
    ['audit-log-path: a\nkube-apiserver-arg: audit-log-path=b', '2: audit-log-path is already set at'],
    ['oidc-required-claim:\n  a: x\n  a: y', '3: this key of oidc-required-claim is already set at'],
    ['audit-log-path: .\naudit-policy-file: a', '1: invalid --audit-log-path '],
    [
      'oidc-issuer-url: https://a.test',
      '1: --oidc-issuer-url and --oidc-client-id must be specified together',
    ],
    [
      'oidc-issuer-url: https://a.test\noidc-client-id: a\noidc-ca-file: config.yaml',
      '3: invalid --oidc-ca-file',
    ],
    ['scheduler-config: config.yaml', '1: invalid --scheduler-config: config.yaml: '],
    ['policy: best-fat', '1: invalid --policy: unknown scheduling policy "best-fat"'],
  ])('reports the mistake in %j, and changes nothing', async (text, message) => {
    expect(await errorOf('server', text)).toContain(`2 config.yaml:${message}`);
    expect(readdirSync(directory)).toEqual(['config.yaml']);
    expect(readFileSync(file, 'utf8')).toBe(text);
  });

  it.each([
    'token: hunter2',
    'token:hunter2',
    'token:hunter2: a',
    'token=hunter2\nport: 1',
    'token: "hunter2',
    'token: "\\qhunter2"',
    'token: !hunter2',
    'token: *hunter2',
    'token: @hunter2',
    'token: |hunter2',
    'token: {hunter2}',
    'token: {{ hunter2 }}',
    'token: [hunter2]',
    'token: a: hunter2',
    'tokn: hunter2',
    'token: abcdef.hunter2hunter2hu.12',
    'token-file: abcdef.hunter2hunter2hu.12',
    'kubelet-arg: [token=hunter2]',
    'hunter2',
  ])('does not quote the secret in %j', async (text) => {
    const error = await errorOf('server', text);
    expect(error).toMatch(/^2 config.yaml:1: /);
    expect(error).not.toContain('hunter2');
  });

  it('has paths relative to itself, and opens no log while it is validated', async () => {
    write('audit.yaml', auditPolicy);
    write(
      'scheduler.yaml',
      `${schedulerType}profiles: [{schedulerName: default-scheduler}, {schedulerName: b}]`,
    );
    write('token', `\uFEFF${secret}\r\n`);
    const text = `token-file: token
kube-apiserver-arg: [audit-policy-file=audit.yaml, audit-log-path=logs/audit.log]
kube-scheduler-arg: config=scheduler.yaml`;
    const settings = await start('server', text);
    expect(settings.token).toBe(secret);
    expect([...settings.scheduler.profiles.keys()]).toEqual(['default-scheduler', 'b']);
    expect(existsSync(join(directory, 'logs'))).toBe(false);
  });

  it('has kubelet arguments, which override a KubeletConfiguration', async () => {
    const kubelet = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
shutdownGracePeriod: 3m
imageGCHighThresholdPercent: 70
containerLogMaxSize: 1Mi
podPidsLimit: 100
allowedUnsafeSysctls: [net/core/*, kernel.sem]
evictionHard: {memory.available: 1Gi}
`;
    write('kubelet.yaml', kubelet);
    const text =
      'kubelet-arg: [container-log-max-size=50Mi, config=kubelet.yaml, image-gc-low-threshold=60, sync-frequency=5s]';
    const settings = await start('agent', text);
    expect(settings).toMatchObject({
      shutdownGrace: { totalMillis: 180_000, criticalMillis: 10_000 },
      imageCollection: { highPercent: 70, lowPercent: 60, ageMillisMin: 120_000 },
      podPidsLimit: 100,
      allowedUnsafeSysctls: ['net.core.*', 'kernel.sem'],
      logBounds: { fileBytesMax: 50 * 2 ** 20, filesMax: 5 },
      eviction: { hard: { 'memory.available': '1Gi' } },
    });
    expect(settings.kubeletTiming).toStrictEqual({ syncMillis: 5000 });
    write('kubelet.yaml', `${kubelet}cpuManagerPolicy: static`);
    expect(await errorOf('agent', text)).toContain('2 kubelet.yaml:9: unknown key "cpuManagerPolicy"');
  });

  it('only reports its validity with --check-config', async () => {
    const print = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    expect(await start('server', '', '--check-config')).toBeUndefined();
    expect(print).toHaveBeenCalledWith(`${file} is valid\n`);
  });

  it('has a policy that server.json does not retain', async () => {
    expect(await start('server', 'policy: easy')).not.toHaveProperty('policy');
    expect(await start('server', '', '--policy', 'easy')).toHaveProperty('policy', 'easy');
  });

  it('needs no token at a later start', async () => {
    write('agent/agent.json', '{}');
    expect(await start('agent', 'server: https://10.0.0.1\ntoken-file: gone')).not.toHaveProperty('token');
  });

  it('can be the same on all servers', async () => {
    const text = `server: https://10.0.0.1:6443\ntoken: ${secret}`;
    await expect(start('server', text, '--node-ip', '10.0.0.1')).rejects.toThrow('add --cluster-init');
    expect(await start('server', text, '--node-ip', '10.0.0.1', '--cluster-init')).not.toHaveProperty('join');
    expect(await start('server', text, '--node-ip', '10.0.0.2')).toHaveProperty(
      'join',
      'https://10.0.0.1:6443',
    );
  });

  it('adds reservations, and subtracts them and the hard thresholds from the capacity', async () => {
    const text = `system-reserved: {cpu: 0.5, memory: 1Gi}
kube-reserved: cpu=250m
eviction-hard: {memory.available: 512Mi, imagefs.available: 5%}`;
    const capacity = { cpu: '4', memory: '8Gi', 'ephemeral-storage': '100G' };
    expect(allocatableOf({ ...(await start('agent', text)), capacity })).toEqual({
      cpu: '3250m',
      memory: '6656Mi',
      'ephemeral-storage': '95G',
    });
  });
});

describe('a file that a server and an agent share', () => {
  it.each([
    [[], 'data', 'data'],
    [['data/server.json'], 'data', 'data/agent'],
    [['data/agent.json'], 'data/server', 'data'],
    [['data/server/server.json'], 'data/server', 'data/agent'],
  ])('gives each its own directory, with %j', async (existing, server, agent) => {
    for (const name of existing) write(name, '{}');
    const text = 'data-dir: data\nfailover: fast\nproxy: userspace';
    const expected = [server, agent].map((name) => join(directory, name));
    expect([(await start('server', text)).dataDir, (await start('agent', text)).dataDir]).toEqual(expected);
    selectConfigurationFile(file);
    expect([defaultDataDirectory('server'), defaultDataDirectory('agent')]).toEqual(expected);
  });
});

it('derives the same token from a shared secret in every release', () => {
  expect(resolveToken(secret)).toMatchInlineSnapshot(`
    {
      "id": "3dujle",
      "secret": "q819n21sho50drgn",
    }
  `);
  expect(resolveToken(`${secret}2`).secret).not.toBe(resolveToken(secret).secret);
});

describe('S3 credentials with --systemd', () => {
  const s3 = 'etcd-s3: true\netcd-s3-bucket: b\n';
  const saved = { AWS_ACCESS_KEY_ID: 'old', AWS_SECRET_ACCESS_KEY: 'a"$\\b', AWS_SESSION_TOKEN: 'token' };

  beforeEach(() => {
    // Redirect the unit's files to the scratch directory.
    const redirect = (path) =>
      typeof path === 'string'
        ? path
            .replace(/^\/etc\/systemd\/system.*/, join(directory, 'saved'))
            .replace(/^\/etc\/default\/drydock-.*/, join(directory, 'overrides'))
        : path;
    for (const name of ['existsSync', 'readFileSync']) {
      const original = fs[name];
      vi.spyOn(fs, name).mockImplementation((path, options) => original(redirect(path), options));
    }
    syncBuiltinESMExports();
    vi.spyOn(process, 'getuid').mockReturnValue(0);
    for (const name of Object.keys(process.env)) if (/^AWS_|_proxy$/i.test(name)) vi.stubEnv(name, undefined);
    write('saved', renderEnvironment(saved));
    return () => {
      vi.unstubAllEnvs();
      vi.restoreAllMocks();
      syncBuiltinESMExports();
    };
  });

  it('are saved together, and only if the server uses S3', async () => {
    const current = { AWS_ACCESS_KEY_ID: 'new', AWS_SECRET_ACCESS_KEY: 'key' };
    for (const [name, value] of Object.entries(current)) vi.stubEnv(name, value);
    expect((await start('server', s3, '--systemd')).unit.variables).toEqual(current);
    expect((await start('server', 'etcd-s3-bucket: b', '--etcd-s3', '--systemd')).unit.variables).toEqual(
      current,
    );
    expect((await start('server', 'etcd-s3: false', '--systemd')).unit.variables).toEqual(saved);
  });

  it("are validated with the unit's variables", async () => {
    write('overrides', "# AWS_SESSION_TOKEN=no\r\n AWS_REGION = eu-west-1 \r\nAWS_ACCESS_KEY_ID='own'\r\n");
    const { unit, snapshots } = await start('server', s3, '--systemd');
    expect(unit.variables).toEqual(saved);
    expect(snapshots.s3).toMatchObject({
      region: 'eu-west-1',
      credentials: { accessKeyId: 'own', secretAccessKey: 'a"$\\b', sessionToken: 'token' },
    });
    write('overrides', 'AWS_SECRET_ACCESS_KEY=\n');
    await expect(start('server', s3, '--systemd', '--check-config')).rejects.toThrow('requires credentials');
  });
});

describe('the network settings', () => {
  it.each([
    ['cluster-domain: a_b', 'expected a DNS name'],
    ['cluster-domain: 10.96.0.10', 'expected a DNS name'],
    ['cluster-cidr: 10.42.0.0/16,fd00::/56', 'dual-stack clusters are not supported'],
    ['flannel-backend: wireguard-native', 'expected one of auto, host-gw, vxlan, none'],
    ['cluster-dns: 10.43.0.10', 'expected an address in the service CIDR 10.96.0.0/16'],
    ['cluster-dns: 10.96.0.1', 'the Service `kubernetes` has that address'],
    ['flannel-backend: none', 'use --runtime containerd'],
    [
      '{ flannel-backend: none, runtime: containerd, pod-network-backend: vxlan }',
      'remove --pod-network-backend',
    ],
    ['{ disable-kube-proxy: true, proxy: nftables }', 'remove --proxy'],
    ['resolv-conf: missing', 'failed to read --resolv-conf'],
    ['resolv-conf: config.yaml', 'config.yaml:1: expected a line'],
    ['kubelet-arg: resolv-conf=named', 'named:2: expected one IP address'],
  ])('reject %s', async (text, message) => {
    write('named', 'nameserver fe80::1%eth0 # router\nnameserver dns.example');
    const checked = start('server', text).then((node) => checkServerOptions(directory, { ...node, node }));
    await expect(checked).rejects.toThrow(message);
  });

  it("accept any address for the operator's own DNS server", async () => {
    const settings = await start(
      'server',
      '{ disable: coredns, cluster-dns: 192.0.2.1, cluster-domain: Corp.Test. }',
    );
    checkServerOptions(directory, settings);
    expect(settings).toMatchObject({ disableCoredns: true, clusterDomain: 'corp.test' });
  });

  it("have absolute paths in a unit, also in k3s's form", () => {
    const flags = new Map([['kubelet-arg', [{ text: 'resolv-conf=dns', directory: '/root' }]]]);
    expect(agentTable.unitArguments(flags)).toEqual(['--resolv-conf', '/root/dns']);
  });
});
