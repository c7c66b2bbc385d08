import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { must } from '../../src/base/assert.ts';
import type { HostProcess } from '../../sim/test-hosts/host-process.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { kubeconfigOf } from '../e2e/apiserver-process.ts';
import { drydock, eventually } from '../e2e/live-cluster.ts';
import { Containerd } from '../kubelet/runtime/containerd.ts';
import { findCachedTool, findTool } from '../tools.ts';

export type Component =
  | 'etcd'
  | 'kube-apiserver'
  | 'kube-controller-manager'
  | 'kube-scheduler'
  | 'kubelet'
  | 'kube-proxy';

export interface Mixture {
  /** The components that drydock provides. The others are upstream's. */
  readonly ours: readonly Component[];
  /** The content type that the components use with the API server. */
  readonly contentType: string;
}

export const shellImage = 'drydock.test/shell:1';
const podCidr = '10.244.0.0/24';
const startMillisMax = 90_000;
const openMetrics = { 'authorization-always-allow-paths': '/metrics' };

/**
 * A kubelet sets these sysctls for the whole kernel, which test hosts share with the machine. Files with the
 * expected values are mounted over them, so that it changes nothing.
 */
const kernelSettings = {
  'vm/overcommit_memory': 1,
  'vm/panic_on_oom': 0,
  'kernel/panic': 10,
  'kernel/panic_on_oops': 1,
  'kernel/keys/root_maxkeys': 1_000_000,
  'kernel/keys/root_maxbytes': 25_000_000,
};

/**
 * A cluster on one test host that mixes drydock and upstream components. Each has the identity and
 * permissions that kubeadm gives it.
 */
export class MixedCluster {
  readonly #directory = mkdtempSync(join(tmpdir(), 'drydock-mixed-'));
  readonly #host: TestHost;
  readonly #mixture: Mixture;
  readonly #processes = new Map<Component, HostProcess>();
  #containerd: Containerd | undefined;

  constructor(host: TestHost, mixture: Mixture) {
    this.#host = host;
    this.#mixture = mixture;
  }

  /** Starts the cluster, and waits until its node is Ready and pods can be created. */
  async start(): Promise<void> {
    await this.#writeIdentities();
    await this.#startControlPlane();
    await this.#startNode();
    await this.waitForOutput(/ Ready /, 'get', 'nodes');
    await this.waitForOutput(/default/, 'get', 'serviceaccounts');
  }

  /** The end of each component's output. */
  get logs(): string {
    return [...this.#processes]
      .map(([component, { output }]) => `── ${component}\n${output.slice(-4000)}`)
      .join('\n');
  }

  /** Runs kubectl and returns its standard output. Throws with its standard error if it fails. */
  kubectl(...args: readonly string[]): Promise<string> {
    return this.#run(must(findTool('kubectl')), this.#asAdmin(args));
  }

  /**
   * Runs a script that has client-node as `k8s` and the administrator's `config`, and returns its standard
   * output. Throws if it fails.
   */
  withClientNode(script: string): Promise<string> {
    const library = JSON.stringify(createRequire(import.meta.url).resolve('@kubernetes/client-node'));
    const begin = `import * as k8s from ${library}; const config = new k8s.KubeConfig(); config.loadFromFile(process.argv[1]);`;
    return this.#run(process.execPath, [
      '--input-type=module',
      '-e',
      begin + script,
      this.#path('admin.conf'),
    ]);
  }

  /** Starts a long-running kubectl command. */
  startKubectl(...args: readonly string[]): HostProcess {
    return this.#host.start(must(findTool('kubectl')), this.#asAdmin(args));
  }

  /** Repeats a kubectl command until its output matches. */
  async waitForOutput(wanted: RegExp, ...args: readonly string[]): Promise<void> {
    await eventually(`kubectl ${args.join(' ')} prints ${wanted}`, startMillisMax, async () => {
      const output = await this.kubectl(...args);
      if (!wanted.test(output)) throw new Error(output);
      return true;
    });
  }

  /** Cleans up. The host must have been stopped. */
  async close(): Promise<void> {
    await this.#containerd?.stop();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #writeIdentities(): Promise<void> {
    const { name, address } = this.#host;
    const authority = await createAuthority(this.#directory);
    for (const [file, commonName, ...organizations] of [
      ['admin', 'admin', 'system:masters'],
      ['kube-apiserver', 'kube-apiserver', 'system:masters'],
      ['kube-controller-manager', 'system:kube-controller-manager'],
      ['kube-scheduler', 'system:kube-scheduler'],
      ['kube-proxy', 'system:kube-proxy'],
      ['kubelet', `system:node:${name}`, 'system:nodes'],
    ] as const) {
      const { cert, key } = await issueCertificate(authority, {
        commonName,
        organizations,
        hosts: [address],
      });
      this.#write(`${file}.crt`, cert);
      this.#write(`${file}.key`, key);
      this.#write(`${file}.conf`, kubeconfigOf(`https://${address}:6443`, this.#directory, file));
    }
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    this.#write('accounts.key', privateKey.export({ type: 'pkcs8', format: 'pem' }).toString());
  }

  async #startControlPlane(): Promise<void> {
    this.#launch('etcd', { 'data-dir': '/var/lib/etcd' });
    this.#launch('kube-apiserver', {
      'etcd-servers': 'http://127.0.0.1:2379',
      'advertise-address': this.#host.address,
      'tls-cert-file': this.#path('kube-apiserver.crt'),
      'tls-private-key-file': this.#path('kube-apiserver.key'),
      'client-ca-file': this.#path('ca.crt'),
      'kubelet-client-certificate': this.#path('kube-apiserver.crt'),
      'kubelet-client-key': this.#path('kube-apiserver.key'),
      'kubelet-preferred-address-types': 'InternalIP',
      'service-cluster-ip-range': '10.96.0.0/16',
      'service-account-issuer': 'https://kubernetes.default.svc',
      'service-account-key-file': this.#path('accounts.key'),
      'service-account-signing-key-file': this.#path('accounts.key'),
      'authorization-mode': 'Node,RBAC',
      'enable-admission-plugins': 'NodeRestriction',
    });
    await this.waitForOutput(/^ok$/, 'get', '--raw=/readyz');
    this.#launchClient('kube-controller-manager', {
      'use-service-account-credentials': true,
      'service-account-private-key-file': this.#path('accounts.key'),
      'root-ca-file': this.#path('ca.crt'),
      'flex-volume-plugin-dir': '/var/lib/kubelet/volume-plugins',
      'kube-api-qps': 200,
      ...openMetrics,
    });
    this.#launchClient('kube-scheduler', openMetrics);
  }

  async #startNode(): Promise<void> {
    for (const [setting, value] of Object.entries(kernelSettings)) {
      const file = this.#write(setting.replaceAll('/', '.'), `${value}\n`);
      await this.#run('mount', ['--bind', file, `/proc/sys/${setting}`]);
    }
    // Without a route to the Service addresses, no packet reaches the nftables rules.
    await this.#run('ip', ['route', 'add', '10.96.0.0/16', 'dev', 'eth0']);
    const containerd = (this.#containerd = await Containerd.start(this.#host));
    await containerd.importShell(shellImage);
    const cni = join(containerd.directory, 'cni');
    await this.#run(process.execPath, [
      drydock,
      'cni',
      `--pod-cidr=${podCidr}`,
      `--bin-dir=${cni}`,
      `--conf-dir=${cni}`,
    ]);
    const configuration = {
      apiVersion: 'kubelet.config.k8s.io/v1beta1',
      kind: 'KubeletConfiguration',
      authentication: { x509: { clientCAFile: this.#path('ca.crt') } },
      containerRuntimeEndpoint: `unix://${containerd.socket}`,
      volumePluginDir: '/var/lib/kubelet/volume-plugins',
      failSwapOn: false,
      oomScoreAdj: 0,
      resolvConf: '',
      nodeStatusUpdateFrequency: '1s',
      // Disable disk-based eviction and image collection, because the machine's disk may be nearly full.
      evictionHard: { 'memory.available': '1Mi' },
      imageGCHighThresholdPercent: 100,
    };
    const config = this.#write('kubelet.json', JSON.stringify(configuration));
    this.#launchClient('kubelet', { config, 'node-ip': this.#host.address });
    await this.waitForOutput(/Ready/, 'get', 'nodes');
    this.#launchClient('kube-proxy', {
      'proxy-mode': 'nftables',
      'cluster-cidr': podCidr,
      'conntrack-max-per-core': 0,
    });
  }

  #launchClient(component: Component, flags: object): void {
    const kubeconfig = this.#path(`${component}.conf`);
    this.#launch(component, { kubeconfig, 'kube-api-content-type': this.#mixture.contentType, ...flags });
  }

  #launch(component: Component, flags: object): void {
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${String(value)}`);
    const started = this.#mixture.ours.includes(component)
      ? this.#host.start(process.execPath, [drydock, component.replace('kube-', ''), ...args])
      : this.#host.start(must(findCachedTool(component)), args);
    this.#processes.set(component, started);
  }

  #asAdmin(args: readonly string[]): readonly string[] {
    return [`--kubeconfig=${this.#path('admin.conf')}`, ...args];
  }

  async #run(command: string, args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.#host.run(command, args);
    if (code !== 0) throw new Error(`${command} ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  #write(name: string, text: string): string {
    writeFileSync(this.#path(name), text);
    return this.#path(name);
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }
}
