import { spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { apiVersionOf } from '../../src/api/meta/resource.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';
import type { ReplicationController } from '../../src/api/types/core.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { certificateRequest } from '../controllers/certificates/requests.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { drydock, eventually, LiveCluster, runCommand, type Summary } from './live-cluster.ts';
import { documentsOf, generateRelease, rolloutFindings } from '../sim/application/hook-charts.ts';
import { seedsUpTo, shareOf } from '../thorough.ts';

const binary = findTool('kubectl');

/** A container that runs until it is terminated. */
const sleeper = { name: 'main', image: 'host', command: ['sleep', '3600'] };
const quick = { terminationGracePeriodSeconds: 1 };

const settings = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: 'settings', labels: { app: 'demo' } },
  data: { colour: 'blue' },
};
const solo = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'solo', labels: { app: 'demo' } },
  spec: {
    ...quick,
    containers: [
      {
        name: 'main',
        image: 'host',
        command: ['sh', '-c', 'echo one; echo two; while sleep 0.2; do echo tick; done'],
      },
    ],
  },
};
const web = {
  apiVersion: 'v1',
  kind: 'ReplicationController',
  metadata: { name: 'web', labels: { app: 'web' } },
  spec: {
    replicas: 2,
    selector: { app: 'web' },
    template: { metadata: { labels: { app: 'web' } }, spec: { ...quick, containers: [sleeper] } },
  },
};
const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'web' },
  spec: { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080 }] },
};

/** Runs the real kubectl against a live cluster. The tests are consecutive steps on one cluster. */
describe('kubectl', requires('kubectl'), () => {
  const cluster = new LiveCluster({ basePort: 17_540, loopbackBlock: 96 });
  let summary: Summary;

  beforeAll(async () => {
    expect(existsSync(drydock), 'run `npm run build` first').toBe(true);
    summary = await cluster.start();
  });

  afterAll(() => cluster.close());

  const common = (): string[] => [
    '--kubeconfig',
    summary.kubeconfig,
    '--cache-dir',
    join(cluster.directory, 'kubectl-cache'),
  ];
  const run = (args: readonly string[]) => runCommand(binary!, [...common(), ...args], cluster.directory);

  /** Runs kubectl and returns its standard output. Throws with its output if it fails. */
  const kubectl = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(args);
    if (code !== 0) throw new Error(`kubectl ${args.join(' ')} exited with ${code}:\n${stderr}${stdout}`);
    return stdout;
  };
  /** Runs a kubectl command that must fail, and returns its standard error. */
  const kubectlFailure = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(args);
    expect(code, stdout).toBe(1);
    return stderr.trim();
  };
  const get = async <T>(...args: readonly string[]): Promise<T> =>
    JSON.parse(await kubectl('get', ...args, '-o', 'json')) as T;
  const listPods = async (selector: string): Promise<readonly Pod[]> =>
    (await get<{ items: readonly Pod[] }>('pods', '-l', selector)).items;

  /**
   * Runs a streaming command until its output matches `wanted`, then terminates it. `meanwhile` starts at its
   * first output.
   */
  const follow = (
    args: readonly string[],
    wanted: RegExp,
    meanwhile?: () => Promise<void>,
  ): Promise<string> =>
    new Promise((resolve, reject) => {
      const child = spawn(binary!, [...common(), ...args], { cwd: cluster.directory });
      let output = '';
      let started = false;
      const timer = setTimeout(() => child.kill('SIGKILL'), 15_000);
      const read = (chunk: Buffer): void => {
        output += chunk.toString();
        if (wanted.test(output)) child.kill('SIGTERM');
        if (started || meanwhile === undefined) return;
        started = true;
        void meanwhile().catch(reject);
      };
      child.stdout.on('data', read);
      child.stderr.on('data', read);
      child.once('close', () => {
        clearTimeout(timer);
        if (wanted.test(output)) resolve(output);
        else reject(new Error(`kubectl ${args.join(' ')} never printed ${String(wanted)}:\n${output}`));
      });
    });
  /** Writes the objects to a multi-document YAML file and returns its path. */
  const manifest = (name: string, ...objects: readonly unknown[]): string => {
    const path = join(cluster.directory, name);
    writeFileSync(path, objects.map((object) => `---\n${JSON.stringify(object)}\n`).join(''));
    return path;
  };

  it('shows the server version and discovers its resources', async () => {
    const release = await kubectl('version');
    console.log(`${binary!}: ${release.split('\n', 1)[0]!}`);
    expect(release).toMatch(/^Server Version: v1\.\d+\.\d+\+drydock$/m);
    expect(await kubectl('cluster-info')).toContain(`control plane is running at ${summary.apiUrl}`);
    expect(await kubectl('api-resources')).toMatch(
      /^replicationcontrollers\s+rc\s+v1\s+true\s+ReplicationController$/m,
    );
    const served = builtinResources.map((resource) => apiVersionOf(resource));
    const reviews = ['authentication.k8s.io/v1', 'authorization.k8s.io/v1'];
    const extensions = ['apiextensions.k8s.io/v1', 'apiregistration.k8s.io/v1'];
    // The metrics API is served because the cluster has kubelets.
    const metrics = 'metrics.k8s.io/v1beta1';
    const versions = [...new Set([...served, ...reviews, ...extensions, metrics])].toSorted();
    expect((await kubectl('api-versions')).trim().split('\n')).toEqual(versions);
    expect(await kubectl('explain', 'pod.spec.containers.command')).toMatch(/FIELD: command <\[\]string>/);
  });

  it('gets objects as tables, in wide format, across namespaces, by selector, and as YAML', async () => {
    expect(await kubectl('get', 'nodes')).toMatch(
      /^NAME +STATUS +ROLES +AGE +VERSION\nagent-1 +Ready +<none>/,
    );
    const wide = await kubectl('get', 'pods', '-o', 'wide');
    expect(wide).toMatch(/^NAME +READY +STATUS +RESTARTS +AGE +IP +NODE +NOMINATED NODE +READINESS GATES$/m);
    expect(wide.match(/^hello-\w{5} +1\/1 +Running +0 +\d+s +127\.\d+\.0\.\d+ +agent-[12]/gm)).toHaveLength(
      3,
    );
    expect(await kubectl('get', 'all', '-A')).toMatch(/^default +replicationcontroller\/hello +3 +3 +3/m);
    expect(await kubectl('get', 'ns')).toMatch(/^kube-system +Active/m);
    expect(await kubectl('get', 'pods', '-l', 'app=hello', '-o', 'name')).toMatch(
      /^(pod\/hello-\w{5}\n){3}$/,
    );
    const onAgent = await kubectl('get', 'pods', '--field-selector', 'spec.nodeName=agent-1', '-o', 'name');
    expect(onAgent.trim().split('\n').length).toBeLessThan(3);
    expect(await kubectl('get', 'rc', 'hello', '-o', 'yaml')).toMatch(/^kind: ReplicationController$/m);
    expect(await kubectl('get', 'rc', 'hello', '-o', 'jsonpath={.status.readyReplicas}')).toBe('3');
    expect(await kubectl('get', 'pods', '-A', '--chunk-size=1', '--no-headers')).toMatch(
      /^(default .*\n){3}$/,
    );
  });

  it('reports errors with the same messages as kube-apiserver', async () => {
    expect(await kubectlFailure('get', 'pod', 'nothing')).toBe(
      'Error from server (NotFound): pods "nothing" not found',
    );
    expect(await kubectlFailure('get', 'pods', '--field-selector', 'no=x')).toContain(
      'field label not supported: no',
    );
    expect(await kubectlFailure('create', 'namespace', 'default')).toBe(
      'Error from server (AlreadyExists): namespaces "default" already exists',
    );
    expect(await kubectlFailure('delete', 'namespace', 'default')).toBe(
      'Error from server (Forbidden): namespaces "default" is forbidden: this namespace may not be deleted',
    );
    expect(await kubectlFailure('rollout', 'status', 'rc/hello')).toContain(
      'no status viewer has been implemented for ReplicationController',
    );
    const typo = { ...solo, spec: { containers: [{ ...sleeper, comand: ['x'] }] } };
    const path = manifest('typo.yaml', typo);
    expect(await kubectlFailure('create', '-f', path, '--validate=strict')).toContain(
      'Pod in version "v1" cannot be handled as a Pod: strict decoding error: unknown field "spec.containers[0].comand"',
    );
    const dry = await run(['create', '-f', path, '--validate=warn', '--dry-run=server']);
    expect(dry.stderr).toContain('Warning: unknown field "spec.containers[0].comand"');
    expect(dry.stdout).toBe('pod/solo created (server dry run)\n');
    expect(await kubectlFailure('get', 'pod', 'solo')).toContain('not found');
  });

  it('prints a warning for an unsupported field', async () => {
    const path = manifest('fixed.yaml', {
      ...service,
      spec: { ...service.spec, ports: [{ port: 80, protocol: 'SCTP' }] },
    });
    const { stderr } = await run(['create', '-f', path, '--dry-run=server']);
    expect(stderr).toContain(
      'Warning: spec.ports[0].protocol: nodes with the userspace proxy do not forward SCTP',
    );
  });

  it('provisions a claim of the default class, and removes its directory with it', async () => {
    const metadata = { name: 'scratch' };
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
    const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'scratch' } }];
    const containers = [{ ...sleeper, volumeMounts: [{ name: 'v', mountPath: '/v' }] }];
    const path = manifest(
      'scratch.yaml',
      { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec },
      { ...solo, metadata, spec: { ...quick, containers, volumes } },
    );
    const directories = () => kubectl('get', 'pv', '-o', 'jsonpath={.items[*].spec.local.path}');
    const waiting = { timeout: 80_000, interval: 500 };
    await kubectl('create', '-f', path);
    const directory = await vi.waitUntil(directories, waiting);
    await vi.waitFor(() => expect(statSync(directory).mode & 0o777).toBe(0o777), waiting);
    await kubectl('delete', '-f', path, '--wait=false');
    await vi.waitUntil(async () => (await directories()) === '', waiting);
    expect(existsSync(directory)).toBe(false);
  }, 240_000);

  it('creates objects from manifests and with its typed commands, which use protobuf', async () => {
    expect(await kubectl('create', '-f', manifest('all.yaml', settings, solo, web, service))).toBe(
      'configmap/settings created\npod/solo created\nreplicationcontroller/web created\nservice/web created\n',
    );
    expect(await kubectl('create', 'namespace', 'blue')).toBe('namespace/blue created\n');
    await kubectl('create', 'configmap', 'made', '--from-literal=a=b', '-n', 'blue');
    expect(await kubectl('get', 'configmap', 'made', '-n', 'blue', '-o', 'jsonpath={.data.a}')).toBe('b');
    await kubectl('create', 'secret', 'generic', 'made', '--from-literal=a=b', '-n', 'blue');
    expect(await kubectl('wait', '--for=condition=Ready', 'pod/solo', '--timeout=15s')).toBe(
      'pod/solo condition met\n',
    );
    expect(
      await kubectl('wait', '--for=jsonpath={.status.readyReplicas}=2', 'rc/web', '--timeout=15s'),
    ).toContain('condition met');
  });

  it('validates a List on the client against the published schema', async () => {
    const list = (...items: readonly unknown[]) => ({ apiVersion: 'v1', kind: 'List', items });
    const made = { ...settings, metadata: { name: 'listed' } };
    expect(
      await kubectlFailure('create', '-f', manifest('list.yaml', list({ ...made, dota: {} }))),
    ).toContain('ValidationError(ConfigMap): unknown field "dota" in io.k8s.api.core.v1.ConfigMap');
    expect(await kubectl('create', '-f', manifest('list.yaml', list(made)))).toBe(
      'configmap/listed created\n',
    );
    expect(await kubectl('delete', '-f', manifest('list.yaml', list(made)))).toContain('"listed" deleted');
  });

  it('applies a manifest, and applies it again after a change', async () => {
    const path = manifest('settings.yaml', settings);
    expect(await kubectl('apply', '-f', path)).toBe('configmap/settings configured\n');
    expect(await kubectl('apply', '-f', path)).toBe('configmap/settings unchanged\n');
    manifest('settings.yaml', { ...settings, data: { size: '2' } });
    expect(await kubectl('apply', '-f', path, '--dry-run=server')).toContain('configured (server dry run)');
    expect(await kubectl('apply', '-f', path)).toBe('configmap/settings configured\n');
    // The three-way merge removes the key that the manifest no longer has.
    expect(await kubectl('get', 'configmap', 'settings', '-o', 'jsonpath={.data}')).toBe('{"size":"2"}');
  });

  it('changes labels, annotations and fields', async () => {
    expect(await kubectl('label', 'pod', 'solo', 'tier=back')).toBe('pod/solo labeled\n');
    expect(await kubectlFailure('label', 'pod', 'solo', 'tier=front')).toContain(
      "'tier' already has a value (back)",
    );
    await kubectl('label', 'pod', 'solo', 'tier=front', '--overwrite');
    expect(await kubectl('get', 'pods', '-l', 'tier in (front)', '-L', 'tier')).toMatch(/^solo .* front$/m);
    expect(await kubectl('annotate', 'pod', 'solo', 'note=hi')).toBe('pod/solo annotated\n');
    const patches: readonly (readonly [string, string])[] = [
      ['strategic', '{"data":{"a":"1","b":"2"}}'],
      ['merge', '{"data":{"a":null}}'],
      ['json', '[{"op":"replace","path":"/data/b","value":"3"}]'],
    ];
    for (const [type, patch] of patches) {
      await kubectl('patch', 'configmap', 'settings', '--type', type, '-p', patch);
    }
    expect((await get<{ data: unknown }>('configmap', 'settings')).data).toEqual({ b: '3', size: '2' });
    expect(await kubectlFailure('patch', 'pod', 'solo', '-p', '{"spec":{"nodeName":"x"}}')).toContain(
      'The Pod "solo" is invalid: spec: Forbidden: pod updates may not change fields other than',
    );
  });

  it('reads whole logs, tails and follows them, and reads those of the previous container', async () => {
    expect(await kubectl('logs', 'solo')).toMatch(/^one\ntwo\ntick\n/);
    expect(await kubectl('logs', 'solo', '--tail=1')).toBe('tick\n');
    expect(await kubectl('logs', 'solo', '--timestamps')).toMatch(
      /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z one$/m,
    );
    await follow(['logs', '-f', 'solo', '--tail=1'], /^(tick\n){4}/);
    const script = 'if [ -e seen ]; then echo second; sleep 3600; else touch seen; echo first; exit 3; fi';
    const crash = {
      ...solo,
      metadata: { name: 'crash' },
      spec: { ...quick, containers: [{ ...sleeper, command: ['sh', '-c', script] }] },
    };
    await kubectl('create', '-f', manifest('crash.yaml', crash));
    await eventually(
      'the restarted container',
      10_000,
      async () => (await kubectl('logs', 'crash')) === 'second\n',
    );
    expect(await kubectl('logs', 'crash', '--previous')).toBe('first\n');
    expect(await kubectl('get', 'pod', 'crash')).toMatch(/^crash +1\/1 +Running +1 \(\d+s ago\)/m);
    expect(await kubectlFailure('logs', 'nothing')).toContain('pods "nothing" not found');
  });

  it('executes commands in pods, copies files in both directions, and forwards ports', async () => {
    const inSolo = ['exec', 'solo', '--'];
    expect(await kubectl(...inSolo, 'sh', '-c', 'echo $HOSTNAME; echo told >&2')).toBe('solo\n');
    const failed = await run([...inSolo, 'sh', '-c', 'echo why >&2; exit 7']);
    expect([failed.code, failed.stderr]).toEqual([7, 'why\ncommand terminated with exit code 7\n']);
    expect(await kubectlFailure('exec', 'nothing', '--', 'true')).toContain('pods "nothing" not found');
    const bytes = Buffer.alloc(3_000_000, 'drydock');
    writeFileSync(join(cluster.directory, 'there'), bytes);
    // Without root, a container has only one user, so tar cannot restore the file's owner.
    await kubectl('cp', '--no-preserve', 'there', 'solo:copied');
    await kubectl('cp', 'solo:copied', 'back');
    expect(readFileSync(join(cluster.directory, 'back')).equals(bytes)).toBe(true);
    await follow(['attach', 'solo'], /tick/);
    const server =
      "require('node:http').createServer((_, response) => response.end('reached')).listen(8080, process.env.POD_IP)";
    const served = {
      ...solo,
      metadata: { name: 'served' },
      spec: { ...quick, containers: [{ ...sleeper, command: ['node', '-e', server] }] },
    };
    await kubectl('create', '-f', manifest('served.yaml', served));
    await kubectl('wait', '--for=condition=Ready', 'pod/served', '--timeout=20s');
    await follow(['port-forward', 'pod/served', '17598:8080'], /Handling connection/, async () => {
      await eventually('the forwarded port', 10_000, async () => {
        const response = await fetch('http://127.0.0.1:17598/').catch(() => undefined);
        return (await response?.text()) === 'reached';
      });
    });
    await kubectl('delete', 'pod', 'served');
  });

  it('does not let a node create an ordinary pod', async () => {
    const asNode = ['--as=system:node:agent-1', '--as-group=system:nodes'];
    await expect(kubectl('run', 'stowaway', '--image=host', ...asNode)).rejects.toThrow(
      'can only create mirror pods',
    );
  });

  it('debugs a pod with an ephemeral container, and resizes a container with a restart', async () => {
    const resizePolicy = [{ resourceName: 'memory', restartPolicy: 'RestartContainer' }];
    const containers = [{ ...sleeper, resizePolicy, resources: { requests: { memory: '10Mi' } } }];
    await kubectl(
      'create',
      '-f',
      manifest('ill.yaml', { ...solo, metadata: { name: 'ill' }, spec: { ...quick, containers } }),
    );
    const reaches = (condition: string): Promise<string> =>
      kubectl('wait', 'pod/ill', `--for=jsonpath=${condition}`, '--timeout=40s');
    await reaches('{.status.phase}=Running');
    await kubectl(
      'debug',
      'ill',
      '--image=host',
      '--container=doctor',
      '--profile=baseline',
      '--',
      'sh',
      '-c',
      'echo in $HOSTNAME',
    );
    await reaches('{.status.ephemeralContainerStatuses[0].state.terminated.reason}=Completed');
    expect(await kubectl('logs', 'ill', '--container=doctor')).toBe('in ill\n');
    const larger = {
      spec: { containers: [{ name: sleeper.name, resources: { requests: { memory: '20Mi' } } }] },
    };
    await kubectl('patch', 'pod/ill', '--subresource=resize', '--patch', JSON.stringify(larger));
    await reaches('{.status.containerStatuses[0].restartCount}=1');
    await kubectl('delete', 'pod/ill');
  }, 120_000);

  it('describes pods, controllers, nodes and Services', async () => {
    const pod = await kubectl('describe', 'pod', 'crash');
    expect(pod).toMatch(/Last State: +Terminated\n +Reason: +Error\n +Exit Code: +3$/m);
    expect(pod).toMatch(/Normal +Scheduled .* Successfully assigned default\/crash to agent-[12]$/m);
    const controller = await kubectl('describe', 'rc', 'web');
    expect(controller).toMatch(/^Replicas: +2 current \/ 2 desired\nPods Status: +2 Running \/ 0 Waiting/m);
    expect(controller).toMatch(/SuccessfulCreate .* Created pod: web-\w{5}$/m);
    const node = await kubectl('describe', 'node', 'agent-1');
    expect(node).toMatch(/^Lease:\n +HolderIdentity: +agent-1$/m);
    expect(node).toMatch(/^Non-terminated Pods: +\([1-9]\d* in total\)$/m);
    expect(await kubectl('describe', 'service', 'hello')).toMatch(/^Endpoints: +127\.\d+\.0\.\d+:8080,/m);
    expect(await kubectl('get', 'events')).toMatch(/Normal +Started +pod\/solo +Container main started/);
  });

  it('scales a controller and watches its replicas become ready', async () => {
    const seen = await follow(
      ['get', 'rc', 'web', '-w', '-o', 'jsonpath={.status.readyReplicas}{"\\n"}'],
      /^4$/m,
      async () => {
        expect(await kubectl('scale', 'rc', 'web', '--replicas=4')).toBe(
          'replicationcontroller/web scaled\n',
        );
      },
    );
    expect(seen).toMatch(/^2\n/);
    expect(await kubectlFailure('scale', 'rc', 'web', '--replicas=9', '--current-replicas=2')).toContain(
      'Expected replicas to be 2, was 4',
    );
    await kubectl('scale', 'rc', 'web', '--replicas=2');
    await eventually('two pods', 10_000, async () => (await listPods('app=web')).length === 2);
  });

  it('exposes a controller as a Service with endpoints for its pods', async () => {
    expect(await kubectl('expose', 'rc', 'web', '--name=web2', '--port=81', '--target-port=8080')).toBe(
      'service/web2 exposed\n',
    );
    const addresses = (await listPods('app=web')).map((pod) => pod.status!.podIP!).toSorted();
    await eventually('endpoints', 5000, async () => {
      const found = await kubectl(
        'get',
        'endpointslices',
        '--selector=kubernetes.io/service-name=web2',
        '--output=jsonpath={.items[*].endpoints[*].addresses[0]}',
      );
      return found.split(' ').toSorted().join() === addresses.join();
    });
    expect(await kubectl('delete', 'service', 'web', 'web2')).toContain('service "web2" deleted');
    const listSlices = () =>
      kubectl('get', 'endpointslices', '-o', 'name', '-l', 'kubernetes.io/service-name!=kubernetes');
    await eventually('the endpoints to be deleted', 5000, async () =>
      (await listSlices()).startsWith('endpointslice.discovery.k8s.io/hello-'),
    );
    expect((await listSlices()).trim().split('\n')).toHaveLength(1);
  });

  it('deletes a pod, which its controller replaces', async () => {
    const [victim, other] = await listPods('app=web');
    expect(await kubectl('delete', 'pod', victim!.metadata.name)).toContain(
      `pod "${victim!.metadata.name}" deleted`,
    );
    await kubectl('wait', '--for=jsonpath={.status.readyReplicas}=2', 'rc/web', '--timeout=15s');
    const names = (await listPods('app=web')).map((pod) => pod.metadata.name);
    expect(names).toHaveLength(2);
    expect(names).toContain(other!.metadata.name);
    expect(names).not.toContain(victim!.metadata.name);
  });

  it('deletes a controller with orphan, foreground and background cascading', async () => {
    const path = manifest('web.yaml', web);
    const before = (await listPods('app=web')).map((pod) => pod.metadata.uid).toSorted();
    await kubectl('delete', 'rc', 'web', '--cascade=orphan');
    const left = await listPods('app=web');
    expect(left.map((pod) => pod.metadata.uid).toSorted()).toEqual(before);
    expect(left.flatMap((pod) => pod.metadata.ownerReferences ?? [])).toEqual([]);

    // A new controller adopts the orphans and creates no pods.
    await kubectl('create', '-f', path);
    await kubectl('wait', '--for=jsonpath={.status.readyReplicas}=2', 'rc/web', '--timeout=15s');
    const { metadata } = await get<ReplicationController>('rc', 'web');
    const adopted = await listPods('app=web');
    expect(adopted.map((pod) => pod.metadata.uid).toSorted()).toEqual(before);
    expect(adopted.map((pod) => pod.metadata.ownerReferences![0]!.uid)).toEqual([metadata.uid, metadata.uid]);

    await kubectl('delete', 'rc', 'web', '--cascade=foreground');
    expect(await listPods('app=web')).toEqual([]);

    await kubectl('create', '-f', path);
    await eventually('pods', 5000, async () => (await listPods('app=web')).length === 2);
    await kubectl('delete', 'rc', 'web');
    await eventually('the pods to be deleted', 10_000, async () => (await listPods('app=web')).length === 0);
  });

  it('rolls a Deployment out and back, and diffs a change', async () => {
    const site = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'site' },
      spec: {
        replicas: 2,
        selector: { matchLabels: { app: 'site' } },
        template: { metadata: { labels: { app: 'site' } }, spec: { ...quick, containers: [sleeper] } },
      },
    };
    const path = manifest('site.yaml', site);
    await kubectl('apply', '-f', path);
    const rolledOut = async (): Promise<void> =>
      expect(await kubectl('rollout', 'status', 'deploy/site', '--timeout=20s')).toContain(
        'deployment "site" successfully rolled out',
      );
    await rolledOut();
    await kubectl('set', 'env', 'deploy/site', 'COLOUR=blue');
    await rolledOut();
    expect(await kubectl('exec', 'deploy/site', '--', 'sh', '-c', 'echo $COLOUR')).toBe('blue\n');
    expect(await kubectl('rollout', 'history', 'deploy/site')).toMatch(/^1 +<none>\n2 +<none>$/m);
    expect(await kubectl('rollout', 'history', 'deploy/site', '--revision=2')).toMatch(/COLOUR:\s+blue/);
    expect(await kubectl('rollout', 'pause', 'deploy/site')).toBe('deployment.apps/site paused\n');
    expect(await kubectlFailure('rollout', 'undo', 'deploy/site')).toContain(
      'cannot rollback a paused deployment',
    );
    await kubectl('rollout', 'resume', 'deploy/site');
    expect(await kubectl('rollout', 'undo', 'deploy/site')).toBe('deployment.apps/site rolled back\n');
    await kubectl('rollout', 'restart', 'deploy/site');
    await rolledOut();

    // Switching to server-side apply transfers the fields that client-side apply owned.
    expect(await kubectl('apply', '--server-side', '-f', path)).toBe(
      'deployment.apps/site serverside-applied\n',
    );
    expect(await kubectl('diff', '-f', path)).toBe('');
    manifest('site.yaml', { ...site, spec: { ...site.spec, replicas: 1 } });
    expect((await run(['diff', '-f', path])).stdout).toMatch(/^-  replicas: 2\n\+  replicas: 1$/m);
    // kubectl reads the resourceVersion first, so a status update by the controller can cause a conflict.
    const replaced = await vi.waitFor(() => kubectl('replace', '-f', path), 10_000);
    expect(replaced).toBe('deployment.apps/site replaced\n');
    await kubectlFailure('apply', '--server-side', '-f', manifest('two.yaml', site)).then((stderr) =>
      expect(stderr).toContain('conflict with "kubectl-replace" using apps/v1: .spec.replicas'),
    );
    await kubectl('apply', '--server-side', '--force-conflicts', '-f', manifest('two.yaml', site));
    const edited = await runCommand(
      'env',
      ['EDITOR=sed -i "s/replicas: 2/replicas: 1/"', binary!, ...common(), 'edit', 'deploy/site'],
      cluster.directory,
    );
    expect(edited.stdout).toBe('deployment.apps/site edited\n');
    await kubectl('autoscale', 'deploy/site', '--min=1', '--max=3');
    await kubectl('delete', 'deploy/site', 'hpa/site', '--cascade=foreground');
    expect(await listPods('app=site')).toEqual([]);
  }, 120_000);

  it('finds the root CA certificate in a new namespace', async () => {
    await kubectl('create', 'namespace', 'trusting');
    const known = ['-n', 'trusting', 'configmap/kube-root-ca.crt'];
    await kubectl('wait', '--for=create', ...known, '--timeout=15s');
    expect(await kubectl('get', ...known, '-o', 'jsonpath={.data.ca\\.crt}')).toContain('BEGIN CERTIFICATE');
    await kubectl('delete', 'namespace', 'trusting', '--wait=false');
  });

  it('gets a certificate after manual approval, and automatically for a bootstrapping node', async () => {
    const requestCertificate = async (
      name: string,
      subject: string,
      signer: string,
      ...flags: readonly string[]
    ) => {
      const request = await certificateRequest(subject);
      const usages = ['digital signature', 'client auth'];
      const signerName = `kubernetes.io/${signer}`;
      const file = manifest(`${name}.yaml`, {
        apiVersion: 'certificates.k8s.io/v1',
        kind: 'CertificateSigningRequest',
        metadata: { name },
        spec: { request, signerName, usages, expirationSeconds: 3600 },
      });
      await kubectl('create', '-f', file, ...flags);
    };
    const issued = (name: string) =>
      kubectl('wait', `csr/${name}`, '--for=jsonpath={.status.certificate}', '--timeout=15s');
    await requestCertificate('kim', 'CN=kim, O=builders', 'kube-apiserver-client');
    expect(await kubectl('get', 'csr', 'kim')).toMatch(/kubernetes-admin +60m +Pending/);
    await kubectl('certificate', 'approve', 'kim');
    await issued('kim');
    expect(await kubectl('get', 'csr', 'kim')).toMatch(/Approved,Issued/);
    const joiner = ['--as=system:bootstrap:abcdef', '--as-group=system:bootstrappers'];
    await requestCertificate(
      'n9',
      'CN=system:node:n9, O=system:nodes',
      'kube-apiserver-client-kubelet',
      ...joiner,
    );
    await issued('n9');
    const pem = atob(await kubectl('get', 'csr', 'n9', '-o', 'jsonpath={.status.certificate}'));
    const authority = new X509Certificate(readFileSync(join(cluster.dataDirectory, 'pki/ca.crt')));
    expect(new X509Certificate(pem).verify(authority.publicKey)).toBe(true);
  });

  it('shows the current identity and checks its permissions', async () => {
    expect(await kubectl('auth', 'whoami')).toMatch(/^Username +kubernetes-admin$/m);
    const bot = '--as=system:serviceaccount:default:bot';
    expect((await run(['auth', 'can-i', 'get', 'pods', bot])).stdout).toBe('no\n');
    await kubectl('create', 'serviceaccount', 'bot');
    await kubectl('create', 'role', 'reader', '--verb=get', '--resource=pods');
    await kubectl('create', 'rolebinding', 'bot', '--role=reader', '--serviceaccount=default:bot');
    expect(await kubectl('auth', 'can-i', 'get', 'pods', bot)).toBe('yes\n');
    expect((await kubectl('create', 'token', 'bot')).split('.')).toHaveLength(3);
    const metadata = { name: 'bot', annotations: { 'kubernetes.io/service-account.name': 'bot' } };
    await kubectl(
      'create',
      '-f',
      manifest('token.yaml', {
        apiVersion: 'v1',
        kind: 'Secret',
        type: 'kubernetes.io/service-account-token',
        metadata,
      }),
    );
    await kubectl('wait', 'secret/bot', '--for=jsonpath={.data.token}');
    const token = atob(await kubectl('get', 'secret/bot', '-o', 'jsonpath={.data.token}'));
    const review = manifest('review.yaml', {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenReview',
      spec: { token },
    });
    expect(
      await kubectl('create', '--validate=false', '-f', review, '-o', 'jsonpath={.status.user.username}'),
    ).toBe('system:serviceaccount:default:bot');
    await kubectl('create', 'quota', 'few', '--hard=count/roles.rbac.authorization.k8s.io=1');
    await eventually('the quota to be counted', 10_000, async () =>
      /^count\/roles\S+ +1 +1$/m.test(await kubectl('describe', 'quota', 'few')),
    );
    expect(await kubectlFailure('create', 'role', 'more', '--verb=get', '--resource=pods')).toContain(
      'exceeded quota: few',
    );
    await kubectl('delete', 'quota/few', 'role/reader', 'rolebinding/bot', 'serviceaccount/bot');
  });

  it('runs init and sidecar containers, with environment variables from a Secret', async () => {
    await kubectl('create', 'secret', 'generic', 'word', '--from-literal=WORD=sesame');
    const printWord = ['sh', '-c', 'echo $WORD'];
    const envFrom = [{ secretRef: { name: 'word' } }];
    const spec = {
      ...quick,
      restartPolicy: 'Never',
      initContainers: [
        { name: 'setup', image: 'host', command: printWord, envFrom },
        { name: 'beside', image: 'host', command: ['sleep', '1000'], restartPolicy: 'Always' },
      ],
      containers: [{ name: 'main', image: 'host', command: printWord, envFrom }],
    };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'ordered' }, spec };
    await kubectl('create', '-f', manifest('ordered.yaml', pod));
    await kubectl('wait', '--for=jsonpath={.status.phase}=Succeeded', 'pod/ordered', '--timeout=20s');
    expect(await kubectl('logs', 'ordered', '-c', 'setup')).toBe('sesame\n');
    expect(await kubectl('logs', 'ordered', '-c', 'main')).toBe('sesame\n');
    await kubectl('delete', 'pod/ordered', 'secret/word');
  });

  it('runs StatefulSets, DaemonSets, Jobs and CronJobs', async () => {
    const made = (kind: string, name: string, more: object) => ({
      apiVersion: 'apps/v1',
      kind,
      metadata: { name },
      spec: {
        selector: { matchLabels: { app: name } },
        template: { metadata: { labels: { app: name } }, spec: { ...quick, containers: [sleeper] } },
        ...more,
      },
    });
    const path = manifest(
      'kinds.yaml',
      made('StatefulSet', 'db', { replicas: 2 }),
      made('DaemonSet', 'agent', {}),
    );
    await kubectl('create', '-f', path);
    await kubectl('create', 'job', 'once', '--image=host', '--', 'sh', '-c', 'echo done');
    await kubectl('create', 'cronjob', 'tick', '--image=host', '--schedule=* * * * *', '--', 'true');
    await kubectl('rollout', 'status', 'sts/db', '--timeout=20s');
    await kubectl('rollout', 'status', 'ds/agent', '--timeout=20s');
    await kubectl('wait', '--for=condition=Complete', 'job/once', '--timeout=20s');
    expect(await kubectl('logs', 'job/once')).toBe('done\n');
    expect((await listPods('app=db')).map((pod) => pod.metadata.name).toSorted()).toEqual(['db-0', 'db-1']);
    expect((await listPods('app=agent')).map((pod) => pod.spec.nodeName).toSorted()).toEqual([
      'agent-1',
      'agent-2',
    ]);
    await kubectl('create', 'job', 'now', '--from=cronjob/tick');
    await kubectl('wait', '--for=condition=Complete', 'job/now', '--timeout=20s');
    await kubectl('delete', 'sts/db', 'ds/agent', 'job/once', 'cronjob/tick', '--cascade=foreground');
    expect((await listPods('app in (db, agent)')).length).toBe(0);
  });

  it('deletes a namespace and its contents', async () => {
    await kubectl('create', '-f', manifest('blue.yaml', { ...web, metadata: { name: 'web' } }), '-n', 'blue');
    expect(await kubectl('delete', 'namespace', 'blue')).toBe('namespace "blue" deleted\n');
    expect(await kubectlFailure('get', 'namespace', 'blue')).toContain('namespaces "blue" not found');
    expect(await kubectl('get', 'pods,configmaps,secrets', '-n', 'blue', '-o', 'name')).toBe('');
  });

  it('cordons, drains and taints nodes', async () => {
    const nodesOf = async (selector: string) =>
      (await listPods(selector)).flatMap((pod) => pod.spec.nodeName ?? []);
    const path = manifest('web.yaml', { ...web, spec: { ...web.spec, replicas: 3 } });
    expect(await kubectl('cordon', 'agent-2')).toBe('node/agent-2 cordoned\n');
    expect(await kubectl('get', 'nodes')).toMatch(/^agent-2 +Ready,SchedulingDisabled/m);
    await kubectl('create', '-f', path);
    await kubectl('wait', '--for=jsonpath={.status.readyReplicas}=3', 'rc/web', '--timeout=15s');
    expect(await nodesOf('app=web')).toEqual(['agent-1', 'agent-1', 'agent-1']);
    expect(await kubectl('uncordon', 'agent-2')).toBe('node/agent-2 uncordoned\n');

    await kubectl('create', 'poddisruptionbudget', 'web', '--selector=app=web', '--min-available=2');
    await kubectl('wait', '--for=jsonpath={.status.disruptionsAllowed}=1', 'pdb/web', '--timeout=15s');
    const drained = await kubectl('drain', 'agent-1', '--force', '--timeout=60s');
    expect(drained).toContain('node/agent-1 drained');
    await eventually('three pods on the other node', 15_000, async () => {
      const nodes = await nodesOf('app=web');
      return nodes.length === 3 && nodes.every((name) => name === 'agent-2');
    });
    await kubectl('uncordon', 'agent-1');

    await kubectl('taint', 'node', 'agent-1', 'reserved=yes:NoSchedule');
    const taintsOf = async () => (await get<Node>('node', 'agent-1')).spec.taints ?? [];
    expect(await taintsOf()).toContainEqual({ key: 'reserved', value: 'yes', effect: 'NoSchedule' });
    await kubectl('scale', 'rc', 'web', '--replicas=6');
    await kubectl('wait', '--for=jsonpath={.status.readyReplicas}=6', 'rc/web', '--timeout=15s');
    expect(await nodesOf('app=web')).toEqual(Array(6).fill('agent-2'));
    await kubectl('taint', 'node', 'agent-1', 'reserved-');
    await eventually('no taint', 5000, async () => (await taintsOf()).length === 0);
  });

  it('schedules a pod onto the node of the local volume that its claim binds to', async () => {
    const storage = { accessModes: ['ReadWriteOnce'], storageClassName: 'local' };
    const values = ['agent-2'];
    const term = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values }] };
    const path = manifest(
      'storage.yaml',
      {
        apiVersion: 'storage.k8s.io/v1',
        kind: 'StorageClass',
        metadata: { name: 'local' },
        provisioner: 'kubernetes.io/no-provisioner',
        volumeBindingMode: 'WaitForFirstConsumer',
      },
      {
        apiVersion: 'v1',
        kind: 'PersistentVolume',
        metadata: { name: 'disk' },
        spec: {
          ...storage,
          capacity: { storage: '1Gi' },
          local: { path: '/tmp' },
          nodeAffinity: { required: { nodeSelectorTerms: [term] } },
        },
      },
      {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { name: 'data' },
        spec: { ...storage, resources: { requests: { storage: '1Gi' } } },
      },
      {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: 'writer' },
        spec: {
          ...quick,
          containers: [sleeper],
          volumes: [{ name: 'd', persistentVolumeClaim: { claimName: 'data' } }],
        },
      },
    );
    await kubectl('create', '-f', path);
    await kubectl('wait', '--for=jsonpath={.status.phase}=Bound', 'pvc/data', '--timeout=15s');
    expect((await get<Pod>('pod', 'writer')).spec.nodeName).toBe('agent-2');
    await kubectl('delete', '-f', path, '--timeout=20s');
    expect(await kubectlFailure('get', 'pvc', 'data')).toContain('not found');
  });

  describe('beside helm', requires('helm'), () => {
    it.each(shareOf(seedsUpTo(24), 12))(
      'generated chart %i has the outcome that sim test predicts',
      async (seed) => {
        const objects = await generateRelease(seed);
        const finding = (await rolloutFindings(objects)).find(({ severity }) => severity === 'error');
        expect(finding?.cause ?? 'helm-hook').toBe('helm-hook');
        const failing = finding && (finding.stall === 'start' ? 'install' : 'upgrade');
        const name = `hooks-${seed}`;
        const chart = join(cluster.directory, name);
        mkdirSync(join(chart, 'templates'), { recursive: true });
        writeFileSync(join(chart, 'Chart.yaml'), `{apiVersion: v2, name: ${name}, version: 1.0.0}`);
        writeFileSync(join(chart, 'templates/all.yaml'), documentsOf(objects));
        for (const command of ['install', 'upgrade']) {
          // A hook that can start takes about a second, and one that cannot takes the whole timeout.
          const flags = [
            '--kubeconfig',
            summary.kubeconfig,
            '-n',
            name,
            '--create-namespace',
            `--timeout=${command === failing ? 6 : 60}s`,
          ];
          const { code, stderr } = await runCommand(
            findTool('helm'),
            [command, name, chart, ...flags],
            chart,
          );
          expect(code, `${command}: ${stderr}`).toBe(command === failing ? 1 : 0);
          if (code === 0) continue;
          expect(stderr).toContain('migrate');
          break;
        }
      },
      180_000,
    );
  });
});
