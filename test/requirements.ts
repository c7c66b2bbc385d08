/**
 * What a test may require of the machine. This is the only supported way to skip a test:
 *
 *     describe('kubectl', requires('kubectl'), () => { ... });
 *     it('mounts a volume', { ...requires('namespaces'), timeout: 60_000 }, () => { ... });
 *
 * A probe inspects the machine and never runs drydock's code, so a broken product cannot skip its own tests.
 * A case that does not apply to one variant of a shared suite is not skipped: do not define it for that variant.
 * skip-reporter.ts prints what was skipped and enforces strict mode.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { release } from 'node:os';

import {
  findCachedTool,
  findChromium,
  findOnPath,
  findTool,
  referenceData,
  lastReleaseCommit,
  releaseDirectory,
  slurmRoot,
} from './tools.ts';

interface Definition {
  /** Requirements that must be met before `probe` is meaningful. */
  readonly after?: readonly string[];
  readonly probe: () => boolean;
  /** What the tests need, as a noun phrase. */
  readonly description: string;
  /** How to meet the requirement. */
  readonly remedy: string;
}

export const isRoot = process.getuid?.() === 0;

const succeeds = (program: string, ...args: string[]) =>
  spawnSync(program, args, { stdio: 'ignore' }).status === 0;
const areOnPath = (...names: string[]) => names.every((name) => findOnPath(name) !== undefined);
const areCached = (...names: string[]) => names.every((name) => findCachedTool(name) !== undefined);
const seeReferenceData = '(see "Reference data" in CONTRIBUTING.md)';
const installHostTools = 'run .ci/fetch-host-tools as root';

function paperData(...paths: string[]): Definition {
  return {
    probe: () => paths.every((path) => existsSync(`${referenceData}/${path}`)),
    description: `${paths.join(' and ')} in $DRYDOCK_REFERENCE_DATA`,
    remedy: `download the paper's data ${seeReferenceData}`,
  };
}

export const requirements = {
  'reference-data': {
    probe: () => existsSync(`${referenceData}/kubernetes/recorded/golden`),
    description: 'recorded Kubernetes responses',
    remedy: `record them with .ci/record-kubernetes ${seeReferenceData}`,
  },
  'request-recordings': {
    after: ['reference-data'],
    probe: () => existsSync(`${referenceData}/kubernetes/wire`),
    description: 'recorded Kubernetes requests and resource tables',
    remedy: `copy them from a maintainer ${seeReferenceData}`,
  },
  'easy-kth-data': paperData('queueing/easy-kth'),
  'fgd-data': paperData('openb', 'fgd/expected'),
  'muri-data': paperData('queueing/muri'),
  'pollux-data': paperData('pollux/traces', 'pollux/interpolated.csv'),
  'service-affinity-data': paperData('service-affinity'),
  'rlscheduler-data': paperData('queueing/rlscheduler'),

  // Privileges and kernel features.
  root: { probe: () => isRoot, description: 'root', remedy: 'run the tests as root' },
  'non-root': {
    probe: () => !isRoot,
    description: 'a user that file permissions apply to',
    remedy: 'run the tests as a non-root user',
  },
  namespaces: {
    after: ['root'],
    probe: () => succeeds('unshare', '--net', '--mount', '--pid', '--cgroup', '--fork', 'true'),
    description: 'permission to create namespaces',
    remedy: 'run the tests on a Linux host or in a privileged container',
  },
  oci: {
    after: ['namespaces'],
    probe: () => areOnPath('runc'),
    description: 'runc',
    remedy: 'run .ci/fetch-host-tools',
  },
  'id-mapped-mounts': {
    after: ['oci'],
    probe: () => release().localeCompare('6.3', 'en', { numeric: true }) >= 0,
    description: 'ID-mapped mounts of tmpfs',
    remedy: 'use Linux 6.3 or later',
  },
  'user-namespaces': {
    probe: () =>
      succeeds('unshare', '--user', '--map-root-user', '--mount', '--pid', '--fork', '--mount-proc', 'true'),
    description: 'unprivileged user namespaces',
    remedy: 'allow them in the kernel (user.max_user_namespaces) and in its security policy',
  },
  'test-hosts': {
    after: ['namespaces', 'network-tools', 'busybox'],
    probe: () =>
      succeeds('unshare', '--net', 'nft', 'list', 'ruleset') &&
      existsSync('/dev/loop-control') &&
      areOnPath('mkfs.ext4', 'perl'),
    description: 'nftables in network namespaces, loop devices, mkfs.ext4 and perl',
    remedy: 'use a kernel with nf_tables and loop, and install e2fsprogs and perl',
  },
  systemd: {
    probe: () => existsSync('/etc/systemd/system'),
    description: 'the directory /etc/systemd/system',
    remedy: 'run the tests on a distribution that uses systemd',
  },
  'systemd-hosts': {
    after: ['test-hosts', 'systemd'],
    probe: () => existsSync('/lib/systemd/systemd') && areOnPath('systemd-analyze'),
    description: 'systemd',
    remedy: 'install systemd',
  },

  // System packages.
  bash: { probe: () => existsSync('/bin/bash'), description: '/bin/bash', remedy: 'install bash' },
  python: {
    probe: () => areOnPath('python3'),
    description: 'python3',
    remedy: 'install Python 3.15 or later',
  },
  'c-compiler': {
    probe: () => areOnPath('cc'),
    description: 'a C compiler',
    remedy: 'install gcc',
  },
  go: {
    // This fails if Go is too old for the example, and it downloads nothing.
    probe: () =>
      succeeds(
        'env',
        'GOPROXY=off',
        'go',
        '-C',
        `${import.meta.dirname}/../examples/go-operator`,
        'mod',
        'download',
      ),
    description: 'Go on the PATH, with the modules of examples/go-operator',
    remedy: 'run .ci/fetch-go',
  },
  'network-tools': {
    probe: () => areOnPath('ip', 'nft', 'conntrack', 'nsenter'),
    description: 'ip, nft, conntrack and nsenter',
    remedy: installHostTools,
  },
  'rootless-tools': {
    after: ['oci', 'user-namespaces', 'network-tools'],
    probe: () => areOnPath('newuidmap', 'slirp4netns', 'pasta', 'setpriv', 'curl'),
    description: 'newuidmap, slirp4netns, pasta, setpriv and curl',
    remedy: installHostTools,
  },
  busybox: {
    probe: () => existsSync('/bin/busybox'),
    description: 'a static /bin/busybox',
    remedy: installHostTools,
  },
  dnsmasq: { probe: () => areOnPath('dnsmasq'), description: 'dnsmasq', remedy: installHostTools },
  faketime: { probe: () => areOnPath('faketime'), description: 'faketime', remedy: installHostTools },
  setcap: { probe: () => areOnPath('setcap'), description: 'setcap', remedy: installHostTools },
  compressors: {
    probe: () => areOnPath('gzip', 'zstd', 'xz', 'bzip2'),
    description: 'gzip, zstd, xz and bzip2',
    remedy: installHostTools,
  },
  h2load: { probe: () => areOnPath('h2load'), description: 'h2load', remedy: installHostTools },
  chromium: {
    probe: () => findChromium() !== undefined,
    description: 'Chromium',
    remedy: 'run .ci/fetch-chromium as root, or set $CHROMIUM',
  },

  // Programs in the tool cache.
  etcd: {
    probe: () => findTool('etcd') !== undefined,
    description: 'etcd',
    remedy: 'run .ci/fetch-etcd, or set $ETCD',
  },
  etcdctl: {
    probe: () => findTool('etcdctl') !== undefined,
    description: 'etcdctl',
    remedy: 'run .ci/fetch-etcd, or set $ETCDCTL',
  },
  etcdutl: {
    probe: () => findTool('etcdutl') !== undefined,
    description: 'etcdutl',
    remedy: 'run .ci/fetch-etcd, or set $ETCDUTL',
  },
  kubectl: {
    probe: () => findTool('kubectl') !== undefined,
    description: 'kubectl',
    remedy: 'run .ci/fetch-kubectl, or set $KUBECTL',
  },
  helm: {
    probe: () => findTool('helm') !== undefined,
    description: 'helm',
    remedy: 'run .ci/fetch-kubernetes, or set $HELM',
  },
  kubernetes: {
    probe: () =>
      areCached('kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy', 'kubelet'),
    description: 'the upstream Kubernetes components',
    remedy: 'run .ci/fetch-kubernetes',
  },
  containerd: {
    after: ['namespaces'],
    probe: () => areCached('containerd/containerd', 'containerd/runc'),
    description: 'containerd and runc',
    remedy: 'run .ci/fetch-containerd',
  },
  registry: {
    probe: () => areCached('registry/docker-registry', 'registry/tinyproxy'),
    description: 'docker-registry and tinyproxy',
    remedy: 'run .ci/fetch-registry',
  },
  workloads: {
    probe: () => areCached('workloads'),
    description: 'nginx, PostgreSQL and Traefik',
    remedy: 'run .ci/fetch-workloads',
  },
  slurm: {
    after: ['namespaces', 'network-tools'],
    probe: () => existsSync(slurmRoot),
    description: 'Slurm and MariaDB',
    remedy: 'run .ci/fetch-slurm',
  },
  prometheus: {
    probe: () => areCached('prometheus', 'promtool'),
    description: 'prometheus and promtool',
    remedy: 'run .ci/fetch-prometheus',
  },
  'shipped-node': {
    probe: () => areCached('node/26'),
    description: 'Node.js with its licence, for the release archive',
    remedy: 'run .ci/fetch-node',
  },
  archive: {
    after: ['shipped-node'],
    probe: () => areCached('runc/bin/original'),
    description: 'a patched runc, for the release archive',
    remedy: 'run .ci/fetch-runc',
  },
  arm64: {
    probe: () => areCached('arm64', 'runc-arm64/bin/original'),
    description: 'Node.js and runc for ARM64',
    remedy: 'run .ci/fetch-arm64',
  },
  minio: { probe: () => areCached('minio'), description: 'MinIO', remedy: 'run .ci/fetch-minio' },
  gymnasium: {
    probe: () => areCached('gymnasium/bin/python'),
    description: 'Python with Gymnasium',
    remedy: 'run .ci/fetch-gymnasium',
  },
  'release-history': {
    probe: () =>
      areCached(releaseDirectory) ||
      succeeds('git', '-C', import.meta.dirname, 'cat-file', '-e', `${lastReleaseCommit}^{commit}`),
    description: 'the last release in the git history',
    remedy: 'use a full clone, or run git fetch --unshallow',
  },
  release: {
    after: ['release-history'],
    probe: () => areCached(releaseDirectory),
    description: 'a build of the last release',
    remedy: 'run .ci/build-release',
  },
} satisfies Record<string, Definition>;

export type Requirement = keyof typeof requirements;

const unmetByName = new Map<Requirement, readonly Requirement[]>();

/** Returns the unmet prerequisites of a requirement or, if there are none and its probe fails, the requirement. */
function findUnmet(name: Requirement): readonly Requirement[] {
  let unmet = unmetByName.get(name);
  if (unmet === undefined) {
    const { after = [], probe }: Definition = requirements[name];
    unmet = (after as Requirement[]).flatMap(findUnmet);
    if (unmet.length === 0 && !probe()) unmet = [name];
    unmetByName.set(name, unmet);
  }
  return unmet;
}

/** Reports whether all requirements are met. For setup code that runs outside the suite that declares them. */
export function areMet(...names: Requirement[]): boolean {
  return names.flatMap(findUnmet).length === 0;
}

// Each requirement has its own key, because vitest merges the metadata of nested suites by key.
const metaKeyOf = (name: string) => `unmet:${name}`;

/** Returns options for `describe` or `it` that skip the tests, and record why, if a requirement is unmet. */
export function requires(...names: Requirement[]): { skip?: true; meta?: Record<string, true> } {
  const unmet = names.flatMap(findUnmet);
  if (unmet.length === 0) return {};
  return { skip: true, meta: Object.fromEntries(unmet.map((name) => [metaKeyOf(name), true])) };
}

/** Returns the unmet requirements that `requires` recorded in the metadata of a test. */
export function unmetRequirementsOf(meta: object): Requirement[] {
  return (Object.keys(requirements) as Requirement[]).filter((name) => metaKeyOf(name) in meta);
}
