import {
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { hostname } from 'node:os';

import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { requires } from '../../requirements.ts';
import { image, startRealNode } from './real-node.ts';

/** For each group of fields, a shell command and its expected output, with white space collapsed. */
type Checks = Record<string, readonly [command: string, output: unknown]>;

const shell = (name: string, script: string, more = {}) => ({
  name,
  image,
  imagePullPolicy: 'Never',
  command: ['sh', '-c'],
  args: [script],
  ...more,
});
const checking = (name: string, checks: Checks, more = {}) =>
  shell(
    name,
    Object.entries(checks)
      .map(([fields, [command]]) => `echo "${fields} ->" $( (${command}) 2>&1)`)
      .join('\n'),
    more,
  );

function expectOutputs(log: string, checks: Checks): void {
  const seen = log
    .trim()
    .split(/\r?\n/)
    .map((line) => line.split(/ -> ?/));
  const expected = Object.entries(checks).map(([fields, [, output]]) => [fields, output]);
  expect(Object.fromEntries(seen)).toEqual(Object.fromEntries(expected));
}

const readOnly = expect.stringContaining('Read-only file system');
const processStatus = (name: string) => `awk '/^${name}:/ {print $2}' /proc/self/status`;
const cgroupFile = (v1: string, v2: string) =>
  `cd /sys/fs/cgroup; cat ${v1} ${v2} 2>/dev/null | cut -d' ' -f1`;
const awaitFile = (path: string) => `until [ -s ${path} ]; do sleep 0.2; done; cat ${path}`;
const mountAll = (volumes: readonly { name: string }[]) =>
  volumes.map(({ name }) => ({ name, mountPath: `/${name}` }));

describe(
  'honoured fields, seen from a container',
  { ...requires('busybox', 'oci'), timeout: 180_000 },
  () => {
    let node: Awaited<ReturnType<typeof startRealNode>>;
    const put = (kind: string, name: string, fields: object) =>
      node.api.put(`${kind.toLowerCase()}s`, {
        apiVersion: 'v1',
        kind,
        metadata: { name, namespace: 'default' },
        ...fields,
      });

    /** Binds a claim to a hostPath volume, and returns the volume's path. */
    function bindClaim(name: string, annotations = {}): string {
      const { metadata } = put('PersistentVolumeClaim', name, {
        spec: { volumeName: name },
        status: { phase: 'Bound' },
      });
      const hostPath = { path: `${node.directory}/claims/${name}`, type: 'DirectoryOrCreate' };
      put('PersistentVolume', name, {
        metadata: { name, annotations },
        spec: { claimRef: metadata, hostPath },
      });
      return hostPath.path;
    }

    beforeAll(async () => {
      node = await startRealNode();
      put('ConfigMap', 'settings', { data: { color: 'blue', size: 'L' } });
      put('Secret', 'key', { data: { key: btoa('hidden') } });
      put('Service', 'db', { spec: { clusterIP: '127.23.1.20', ports: [{ port: 5432, protocol: 'TCP' }] } });
    }, 180_000);
    afterAll(() => node?.close(), 180_000);

    it('a memory volume’s size and mode, and the owner of a token', async () => {
      const checks: Checks = {
        sizeLimit: ["df -k /memory | awk 'NR == 2 {print $2}'", '10240'],
        subPath: ['stat -c %a:%u:%g /part', '3777:0:123'],
        'runAsUser fsGroup': ['stat -L -c %a:%u:%g /token/token', '640:1000:123'],
      };
      const volumes = [
        { name: 'memory', emptyDir: { medium: 'Memory', sizeLimit: '10Mi' } },
        { name: 'token', projected: { sources: [{ serviceAccountToken: { path: 'token' } }] } },
      ];
      const volumeMounts = [...mountAll(volumes), { name: 'memory', mountPath: '/part', subPath: 'part' }];
      const { logs } = await node.run('memory', {
        securityContext: { runAsUser: 1000, fsGroup: 123 },
        volumes,
        containers: [checking('main', checks, { volumeMounts })],
      });
      expectOutputs(logs['main'], checks);
    });

    it('identity, limits, names, environment and volumes', async () => {
      const existing = bindClaim('existing');
      mkdirSync(existing, { recursive: true, mode: 0o755 });
      writeFileSync(`${existing}/private`, '', { mode: 0o600 });
      const fieldRef = { fieldPath: "metadata.labels['app']" };
      const resourceFieldRef = { containerName: 'main', resource: 'limits.memory', divisor: '1Mi' };
      const items = [{ key: 'color', path: 'deep/color', mode: 0o555 }];
      const downwardAPI = {
        items: [
          { path: 'app', fieldRef },
          { path: 'memory', resourceFieldRef },
        ],
      };
      const sources = [
        { configMap: { name: 'settings', items } },
        { secret: { name: 'key' } },
        { downwardAPI },
      ];
      const volumes = [
        { name: 'map', configMap: { name: 'settings', items } },
        { name: 'absent', configMap: { name: 'absent', optional: true } },
        { name: 'key', secret: { secretName: 'key', defaultMode: 0o400 } },
        { name: 'own', downwardAPI },
        { name: 'all', projected: { sources, defaultMode: 0o444 } },
        { name: 'scratch', emptyDir: {} },
        { name: 'tools', image: { reference: image, pullPolicy: 'Never' } },
        { name: 'file', hostPath: { path: `${node.directory}/created`, type: 'FileOrCreate' } },
        { name: 'claim', persistentVolumeClaim: { claimName: 'existing' } },
        { name: 'frozen', persistentVolumeClaim: { claimName: 'existing', readOnly: true } },
      ];
      const checks: Checks = {
        'runAsUser, runAsGroup': ['id -u; id -g', '1001 3000'],
        'supplementalGroups, fsGroup': ['id -G | xargs -n1 | sort -u', '2000 3000 4000'],
        capabilities: [processStatus('CapBnd'), '0000000000000400'],
        allowPrivilegeEscalation: [processStatus('NoNewPrivs'), '1'],
        seccompProfile: [processStatus('Seccomp'), '2'],
        readOnlyRootFilesystem: ['touch /new', readOnly],
        sysctls: ['cat /proc/sys/kernel/shm_rmid_forced', '1'],
        'limits.memory': [cgroupFile('memory/memory.limit_in_bytes', 'memory.max'), '67108864'],
        'limits.cpu': [cgroupFile('cpu/cpu.cfs_quota_us', 'cpu.max'), '150000'],
        'hostname, subdomain, setHostnameAsFQDN': ['hostname', 'one.web.default.svc.cluster.local'],
        hostAliases: ['grep alias /etc/hosts', '127.23.1.30 alias'],
        'dnsPolicy, dnsConfig': [
          'sort /etc/resolv.conf',
          'nameserver 127.23.1.53 options ndots:2 search a.test',
        ],
        enableServiceLinks: ['echo ${DB_SERVICE_HOST-unset}', 'unset'],
        workingDir: ['pwd', '/scratch'],
        env: ['echo $APP $MEMORY $COLOR $KEY $BOTH ${ABSENT-unset}', 'demo 64 blue hidden demo-blue unset'],
        envFrom: ['echo $MAP_size $key', 'L hidden'],
        configMap: ['ls /map; ls /absent; stat -Lc %a /map/deep/color; cat /map/deep/color', 'deep 555 blue'],
        secret: ['stat -Lc %a:%g /key/key; cat /key/key', '440:2000 hidden'],
        downwardAPI: ['cat /own/app /own/memory', 'demo64'],
        projected: ['cd /all; stat -Lc %a key; cat deep/color key app', '444 bluehiddendemo'],
        'emptyDir, initContainers': ['stat -c %u:%g /scratch/demo/f', '1000:2000'],
        'subPath, subPathExpr': ['cat /one /part/f', 'first first'],
        'volumeMounts.readOnly': ['touch /part/g', readOnly],
        'image volume': ['ls /tools/bin/busybox', '/tools/bin/busybox'],
        hostPath: ['stat -c %F:%g /file', 'regular empty file:0'],
        'hostPath claim under fsGroup': ['stat -c %a:%g /claim /claim/private', '755:0 600:0'],
        'persistentVolumeClaim.readOnly': ['touch /frozen/f', readOnly],
        terminationMessagePath: ['echo done >/dev/result', ''],
      };
      const main = checking('main', checks, {
        workingDir: '/scratch',
        terminationMessagePath: '/dev/result',
        resources: { requests: { cpu: '1' }, limits: { cpu: '1500m', memory: '64Mi' } },
        securityContext: {
          runAsUser: 1001,
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ['ALL'], add: ['NET_BIND_SERVICE'] },
        },
        env: [
          { name: 'APP', valueFrom: { fieldRef } },
          { name: 'MEMORY', valueFrom: { resourceFieldRef } },
          { name: 'COLOR', valueFrom: { configMapKeyRef: { name: 'settings', key: 'color' } } },
          { name: 'KEY', valueFrom: { secretKeyRef: { name: 'key', key: 'key' } } },
          { name: 'ABSENT', valueFrom: { secretKeyRef: { name: 'key', key: 'absent', optional: true } } },
          { name: 'BOTH', value: '$(APP)-$(COLOR)' },
        ],
        envFrom: [{ prefix: 'MAP_', configMapRef: { name: 'settings' } }, { secretRef: { name: 'key' } }],
        volumeMounts: [
          ...mountAll(volumes),
          { name: 'scratch', mountPath: '/one', subPath: 'demo/f' },
          { name: 'scratch', mountPath: '/part', subPathExpr: '$(APP)', readOnly: true },
        ],
      });
      const volumeMounts = [{ name: 'scratch', mountPath: '/out', subPath: 'demo' }];
      const { logs, status } = await node.run('confined', {
        initContainers: [shell('setup', 'echo first >/out/f', { volumeMounts })],
        containers: [main],
        volumes,
        os: { name: 'linux' },
        hostname: 'one',
        subdomain: 'web',
        setHostnameAsFQDN: true,
        hostAliases: [{ ip: '127.23.1.30', hostnames: ['alias'] }],
        dnsPolicy: 'None',
        dnsConfig: {
          nameservers: ['127.23.1.53'],
          searches: ['a.test'],
          options: [{ name: 'ndots', value: '2' }],
        },
        enableServiceLinks: false,
        securityContext: {
          runAsNonRoot: true,
          runAsUser: 1000,
          runAsGroup: 3000,
          fsGroup: 2000,
          supplementalGroups: [4000],
          seccompProfile: { type: 'RuntimeDefault' },
          sysctls: [{ name: 'kernel.shm_rmid_forced', value: '1' }],
        },
      });
      expectOutputs(logs['main'], checks);
      expect(status.containerStatuses[0].state.terminated.message).toBe('done\n');
      expect(node.api.list('events').filter(({ reason }) => reason === 'UnsupportedField')).toEqual([]);
    });

    it('a runtime class, shared processes, a sidecar, hooks, probes, restart rules and a new claim', async () => {
      bindClaim('new', { 'pv.kubernetes.io/provisioned-by': 'drydock.dev/local-path' });
      node.api.put('runtimeclasses', {
        kind: 'RuntimeClass',
        metadata: { name: 'standard' },
        handler: 'runc',
      });
      const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'new' } }];
      const volumeMounts = mountAll(volumes);
      const writing = (name: string) => ({
        exec: { command: ['sh', '-c', `[ -s /v/${name} ] || echo ${name} >/v/${name}`] },
      });
      const probe = (name: string) => ({ ...writing(name), periodSeconds: 1, timeoutSeconds: 60 });
      const sidecar = shell(
        'sidecar',
        "trap 'cat /v/preStop; exit 0' USR1; sleep 987 & echo $! >/v/pid; wait",
        {
          restartPolicy: 'Always',
          volumeMounts,
          lifecycle: { postStart: writing('postStart'), preStop: writing('preStop'), stopSignal: 'SIGUSR1' },
          startupProbe: probe('startup'),
          readinessProbe: probe('readiness'),
          livenessProbe: probe('liveness'),
        },
      );
      const retried = shell('retried', 'cat /v/once || { echo again >/v/once; exit 42; }', {
        volumeMounts,
        restartPolicy: 'Never',
        restartPolicyRules: [{ action: 'Restart', exitCodes: { operator: 'In', values: [42] } }],
      });
      const checks: Checks = {
        'postStart, startupProbe': ['cat /v/postStart /v/startup', 'postStart startup'],
        readinessProbe: [awaitFile('/v/readiness'), 'readiness'],
        livenessProbe: [awaitFile('/v/liveness'), 'liveness'],
        shareProcessNamespace: [
          `xargs -0 </proc/$(${awaitFile('/v/pid')})/cmdline`,
          expect.stringContaining('sleep 987'),
        ],
        hostnameOverride: ['hostname', 'other.test'],
        enableServiceLinks: ['echo $DB_SERVICE_HOST', '127.23.1.20'],
        'pod resources': [cgroupFile('memory/memory.limit_in_bytes', 'memory.max'), '268435456'],
        'stdin, tty': ['[ -t 0 ] && echo terminal', 'terminal'],
      };
      const { logs } = await node.run('shared', {
        initContainers: [retried, sidecar],
        containers: [checking('main', checks, { volumeMounts, stdin: true, tty: true })],
        volumes,
        runtimeClassName: 'standard',
        shareProcessNamespace: true,
        hostnameOverride: 'other.test',
        resources: { requests: { cpu: '1' }, limits: { memory: '256Mi' } },
        securityContext: { runAsUser: 1000 },
      });
      expectOutputs(logs['main'], checks);
      expect(logs).toMatchObject({ retried: 'again\n', sidecar: 'preStop\n' });
    });

    it('a user namespace, with volumes and a debug container', requires('id-mapped-mounts'), async () => {
      const volumes = [
        { name: 'disk', emptyDir: {} },
        { name: 'memory', emptyDir: { medium: 'Memory' } },
        { name: 'settings', configMap: { name: 'settings' } },
        { name: 'image', image: { reference: image, pullPolicy: 'Never' } },
      ];
      const recursive = { name: 'disk', mountPath: '/ro', readOnly: true, recursiveReadOnly: 'IfPossible' };
      const volumeMounts = [...mountAll(volumes), recursive];
      const checks: Checks = {
        hostUsers: ['cat /proc/self/uid_map', expect.stringMatching(/^0 \d{10} 65536$/)],
        fsGroup: ['touch /memory/f; stat -Lc %u:%g /memory/f /settings/color /image/bin', '7:200 0:200 0:0'],
        procMount: ["grep -c ' /proc/' /proc/mounts", '0'],
        'unsafe sysctls': ['cat /proc/sys/kernel/msgmax', '9000'],
        targetContainerName: [awaitFile('/disk/seen'), 'ROLE=target'],
      };
      const env = [{ name: 'ROLE', value: 'target' }];
      const debug = 'xargs -0n1 </proc/1/environ | grep ROLE >/disk/seen';
      const create = vi.spyOn(node.runtime, 'createContainer');
      onTestFinished(() => create.mockRestore());
      const { logs, status } = await node.run('mapped', {
        hostUsers: false,
        initContainers: [
          shell('host', 'test -O /usr/bin', {
            image: 'host',
            tty: true,
            securityContext: { privileged: true, runAsUser: 0 },
          }),
        ],
        containers: [
          checking('main', checks, { env, volumeMounts, securityContext: { procMount: 'Unmasked' } }),
        ],
        ephemeralContainers: [shell('debug', debug, { targetContainerName: 'main', volumeMounts })],
        volumes,
        securityContext: {
          runAsUser: 7,
          fsGroup: 200,
          supplementalGroupsPolicy: 'Strict',
          sysctls: [{ name: 'kernel.msgmax', value: '9000' }],
        },
      });
      expectOutputs(logs['main'], checks);
      expect(create.mock.lastCall[1]).toMatchObject({
        security: { hasStrictGroups: true },
        mounts: expect.arrayContaining([
          expect.objectContaining({ containerPath: '/ro', recursiveReadOnly: true }),
        ]),
      });
      expect(status.containerStatuses[0]).toMatchObject({
        user: { linux: { uid: 7, gid: 0, supplementalGroups: [0, 200] } },
        volumeMounts: expect.arrayContaining([{ ...recursive, recursiveReadOnly: 'Enabled' }]),
      });
      expect(node.api.get('nodes', 'node-1').status.runtimeHandlers).toContainEqual({
        name: 'runc',
        features: { recursiveReadOnlyMounts: true, userNamespaces: true },
      });
    });

    it("the host's namespaces and privileges", async () => {
      const shares = (name: string) =>
        [`readlink /proc/self/ns/${name}`, readlinkSync(`/proc/self/ns/${name}`)] as const;
      const checks: Checks = {
        hostPID: shares('pid'),
        hostIPC: shares('ipc'),
        hostNetwork: ['hostname', hostname()],
        dnsPolicy: ['grep nameserver /etc/resolv.conf', 'nameserver 127.23.1.10'],
        privileged: [
          processStatus('CapEff'),
          /CapBnd:\s(\w+)/.exec(readFileSync('/proc/self/status', 'utf8'))![1],
        ],
      };
      const resources = { requests: { cpu: '1' } };
      const { logs } = await node.run('open', {
        containers: [checking('main', checks, { resources, securityContext: { privileged: true } })],
        hostPID: true,
        hostIPC: true,
        hostNetwork: true,
        dnsPolicy: 'ClusterFirstWithHostNet',
      });
      expectOutputs(logs['main'], checks);
    });

    it('variables from files, and volumes where a backup agent looks for them', async () => {
      const [claim, pods] = [bindClaim('saved'), `${node.directory}/kubelet/pods`];
      const volumes = [
        { name: 'scratch', emptyDir: {} },
        { name: 'data', persistentVolumeClaim: { claimName: 'saved' } },
        { name: 'host_pods', hostPath: { path: pods, type: 'DirectoryOrCreate' } },
      ];
      const volumeMounts = mountAll(volumes);
      const env = [
        { name: 'A', valueFrom: { fileKeyRef: { volumeName: 'scratch', path: 'env', key: 'K' } } },
        { name: 'B', value: '$(A)!' },
      ];
      const script = `echo $B; cd /host_pods/backup-${process.pid}/volumes; cat */scratch/env */saved/row /mover/row`;
      // Velero's data mover mounts a single volume in this way.
      const path = `${pods}/backup-${process.pid}/volumes/kubernetes.io~local-volume/saved`;
      const mover = { name: 'mover', mountPath: '/mover', mountPropagation: 'HostToContainer' };
      const { logs } = await node.run('backup', {
        initContainers: [
          shell('init', `echo "K='a b'" >/scratch/env; echo row >/data/row`, { volumeMounts }),
        ],
        containers: [shell('main', script, { env, volumeMounts: [volumeMounts[2], mover] })],
        volumes: [...volumes, { name: 'mover', hostPath: { path } }],
      });
      expect(logs['main']).toBe("a b!\nK='a b'\nrow\nrow\n");
      await vi.waitFor(() => expect(readdirSync(pods)).not.toContain(`backup-${process.pid}`), 30_000);
      expect(readdirSync(claim)).toEqual(['row']);
    });

    it('a subPath that becomes a link while the container starts', async () => {
      const [inside, outside] = [`${bindClaim('changing')}/inside`, `${node.directory}/outside`];
      mkdirSync(`${inside}/own`, { recursive: true });
      mkdirSync(`${outside}/marker`, { recursive: true });
      const create = node.runtime.createContainer.bind(node.runtime);
      const replaced = vi.spyOn(node.runtime, 'createContainer').mockImplementationOnce((...args) => {
        renameSync(inside, `${inside}.old`);
        symlinkSync(outside, inside);
        return create(...args);
      });
      const volumeMounts = [{ name: 'v', mountPath: '/v', subPath: 'inside' }];
      const { logs } = await node.run('swapped', {
        containers: [shell('main', 'ls /v', { volumeMounts, resources: { requests: { cpu: '1' } } })],
        volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'changing' } }],
      });
      expect(replaced).toHaveBeenCalledOnce();
      expect(logs['main']).toBe('own\n');
    });
  },
);
