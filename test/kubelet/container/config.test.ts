import { describe, expect, it } from 'vitest';

import type { Container, PodSpec } from '../../../src/api/types/pod.ts';
import { cgroupParentOf, containerResourcesOf } from '../../../src/kubelet/container/resources.ts';
import { containerSecurityOf } from '../../../src/kubelet/container/security.ts';
import { hostsFileOf } from '../../../src/kubelet/pod/hosts-file.ts';
import { ImagePuller } from '../../../src/kubelet/container/image-puller.ts';
import { defaultKubeletTiming } from '../../../src/kubelet/kubelet-options.ts';
import { parseResolverFile, podSandboxConfigOf } from '../../../src/kubelet/pod/sandbox-config.ts';
import { RuntimeError } from '../../../src/kubelet/runtime/runtime.ts';
import { ImageAccess } from '../../../src/kubelet/credentials/image-access.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import type { PullOptions } from '../../../src/kubelet/runtime/runtime.ts';
import { podOf } from '../objects.ts';

const capacity = { cpu: '4', memory: '8Gi' };

describe('limits', () => {
  const of = (resources: Container['resources'], spec: Partial<PodSpec> = {}) => {
    const container = { resources: resources ?? {} };
    const pod = podOf({
      container,
      spec: { ...spec, containers: [{ name: 'main', image: 'i', ...container }] },
    });
    return { ...containerResourcesOf(pod, container, capacity), parent: cgroupParentOf(pod) };
  };

  it('give a BestEffort container minimal CPU shares and the highest OOM score', () => {
    expect(of({})).toEqual({ cpuShares: 2, oomScoreAdjust: 1000, parent: '/kubepods/besteffort/podu1' });
  });

  it('fall back to the pod-level resources', () => {
    const limits = { cpu: '500m', memory: '64Mi' };
    expect(of({}, { resources: { limits, requests: limits } })).toEqual(of({ limits, requests: limits }));
  });

  it('give a Guaranteed container its quota, memory limit and the lowest OOM score', () => {
    const limits = { cpu: '500m', memory: '64Mi' };
    expect(of({ limits, requests: limits })).toEqual({
      cpuShares: 512,
      cpuQuotaMicros: 50_000,
      memoryLimitBytes: 64 * 1024 * 1024,
      oomScoreAdjust: -997,
      parent: '/kubepods/podu1',
    });
  });

  it('lower the OOM score of a Burstable container as its memory request grows', () => {
    const { oomScoreAdjust, parent } = of({ requests: { memory: '2Gi' } });
    expect([oomScoreAdjust, parent]).toEqual([750, '/kubepods/burstable/podu1']);
    expect(of({ requests: { memory: '1Ki' } }).oomScoreAdjust).toBe(999);
    expect(of({ requests: { memory: '8Gi' } }).oomScoreAdjust).toBe(3);
    expect(of({ requests: { cpu: '1' } }, { priority: 2_000_001_000 }).oomScoreAdjust).toBe(-997);
  });
});

describe('the security context', () => {
  it('merges the container’s settings over the pod’s', () => {
    const securityContext = { runAsUser: 1000, runAsNonRoot: true, fsGroup: 7, supplementalGroups: [8] };
    const pod = podOf({ spec: { securityContext } });
    const capabilities = { add: ['NET_ADMIN'], drop: ['all'] };
    const own = { runAsUser: 2000, capabilities, allowPrivilegeEscalation: false };
    const container = { ...pod.spec.containers[0]!, securityContext: own };
    expect(containerSecurityOf(pod, container)).toEqual({
      ok: true,
      value: {
        user: 2000,
        supplementalGroups: [8, 7],
        noNewPrivileges: true,
        addCapabilities: ['NET_ADMIN'],
        dropCapabilities: ['ALL'],
        mustNotBeRoot: true,
      },
    });
    const root = containerSecurityOf(pod, { ...container, securityContext: { runAsUser: 0 } });
    expect(root).toMatchObject({ ok: false, error: expect.stringContaining('breaks non-root policy') });
  });
});

describe('the sandbox config', () => {
  const clusterDns = { servers: ['10.96.0.10'], domain: 'cluster.local' };
  const hostDns = parseResolverFile('# mine\nnameserver 9.9.9.9\nsearch lan home\noptions ndots:1 rotate\n');
  const of = (spec: Partial<PodSpec>) => podSandboxConfigOf(podOf({ spec }), { clusterDns, hostDns });

  it('sets the hostname and uses the cluster DNS by default', () => {
    expect(of({})).toEqual({
      namespace: 'default',
      name: 'web',
      uid: 'u1',
      hostname: 'web',
      cgroupParent: '/kubepods/besteffort/podu1',
      dns: {
        servers: ['10.96.0.10'],
        searches: ['default.svc.cluster.local', 'svc.cluster.local', 'cluster.local', 'lan', 'home'],
        options: ['ndots:5'],
      },
    });
  });

  it('supports host namespaces', () => {
    const { host, hostname, dns } = of({ hostNetwork: true, hostPID: true });
    expect({ host, hostname, dns }).toEqual({ host: { network: true, pid: true } });
    expect(of({ hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet' }).dns?.servers).toEqual([
      '10.96.0.10',
    ]);
  });

  it('merges dnsConfig over the node’s DNS settings', () => {
    const dnsConfig = {
      nameservers: ['1.1.1.1'],
      options: [{ name: 'ndots', value: '2' }, { name: 'debug' }],
    };
    expect(of({ dnsPolicy: 'Default', dnsConfig }).dns).toEqual({
      servers: ['9.9.9.9', '1.1.1.1'],
      searches: ['lan', 'home'],
      options: ['rotate', 'ndots:2', 'debug'],
    });
    expect(of({ dnsPolicy: 'None', dnsConfig: { nameservers: ['1.1.1.1'] } }).dns).toEqual({
      servers: ['1.1.1.1'],
      searches: [],
      options: [],
    });
  });

  it('includes host ports', () => {
    const ports = [{ containerPort: 80, hostPort: 8080 }, { containerPort: 81 }];
    const containers = [{ name: 'main', image: 'i', ports }];
    const expected = [{ protocol: 'TCP', hostPort: 8080, containerPort: 80 }];
    expect(of({ containers }).hostPorts).toEqual(expected);
  });

  it('lists the pod and its aliases in the hosts file', () => {
    const hostAliases = [{ ip: '1.2.3.4', hostnames: ['a', 'b'] }];
    const pod = podOf({ spec: { subdomain: 'db', hostname: 'db-0', hostAliases } });
    const text = hostsFileOf(pod, ['10.0.0.1'], 'cluster.local', '');
    expect(text).toContain('127.0.0.1\tlocalhost\n');
    expect(text).toContain('10.0.0.1\tdb-0.db.default.svc.cluster.local\tdb-0\n');
    expect(text).toMatch(/HostAliases\.\n1\.2\.3\.4\ta\tb\n$/);
    const overridden = podOf({ spec: { hostnameOverride: 'own', subdomain: 'sub' } });
    expect(hostsFileOf(overridden, ['10.0.0.1'], 'cluster.local', '')).toContain('10.0.0.1\town\n');
    const nodes = hostsFileOf({ ...pod, spec: { ...pod.spec, hostNetwork: true } }, [], '', '9.9.9.9\tme\n');
    expect(nodes).toContain('9.9.9.9\tme\n');
  });
});

describe('images', () => {
  const pullerOf = (pullImage: (image: string, options?: PullOptions) => Promise<string>) =>
    new ImagePuller(
      { pull: (image, _credentials, options) => pullImage(image, options) },
      defaultKubeletTiming,
      { monotonicMillis: () => 0 },
      { record() {} },
    );
  const container = (image: string, imagePullPolicy?: string): Container => ({
    name: 'main',
    image,
    ...(imagePullPolicy !== undefined && { imagePullPolicy }),
  });

  it('are pulled according to their pull policy', async () => {
    const pulls: unknown[] = [];
    const puller = pullerOf((image, { pulling: _pulling, ...options }) => {
      pulls.push([image, options]);
      return Promise.resolve(image);
    });
    for (const image of ['a', 'a:latest', 'a:1', 'r.io:5000/a@sha256:' + '0'.repeat(64), '/srv/root'])
      expect((await puller.pull(container(image), [])).ok).toBe(true);
    await puller.pull(container('a:1', 'Never'), []);
    expect(pulls.map((each) => (each as [string, PullOptions])[1])).toEqual([
      { always: true },
      { always: true },
      {},
      {},
      // A path is not a valid reference, so the API server also defaults it to IfNotPresent.
      {},
      { never: true },
    ]);
  });

  it('that fail to pull are retried with backoff', async () => {
    const puller = pullerOf(() => Promise.reject(new RuntimeError('ImagePull', 'no such image')));
    const failure = async (image: string, policy?: string) => {
      const pulled = await puller.pull(container(image, policy), []);
      return pulled.ok ? undefined : [pulled.error.reason, pulled.error.delayMillis];
    };
    expect(await failure('a:1')).toEqual(['ErrImagePull', 10_000]);
    expect(await failure('a:1')).toEqual(['ImagePullBackOff', 20_000]);
    for (let i = 0; i < 5; i++) await failure('a:1');
    expect(await failure('a:1')).toEqual(['ImagePullBackOff', 300_000]);
    expect(await failure('a:1', 'Never')).toEqual(['ErrImageNeverPull', 10_000]);
    for (const image of ['Not An Image', 'UPPER/case', 'a::b'])
      expect((await failure(image))?.[0]).toBe('InvalidImageName');
  });
});

it('stops waiting for a credential provider when the pull is canceled', async () => {
  const controller = new AbortController();
  const providers = { provide: () => new Promise(() => queueMicrotask(() => controller.abort())) };
  const runtime = {
    async pullImage(_image, { pulling, signal }) {
      await pulling();
      signal.throwIfAborted();
    },
  };
  const emptyDisk = { open: () => Promise.reject(new DiskError('ENOENT', '', '')) };
  const pull = new ImageAccess(emptyDisk, '/', runtime, providers).pull(
    'a:1',
    { secrets: [] },
    { signal: controller.signal },
  );
  await expect(pull).rejects.toThrow('aborted');
});
