/** Uses `drydock local` as an ordinary user does. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';

import { joinSteps, readSteps } from '../docs/pages.ts';
import { requires } from '../requirements.ts';
import { runDrydock } from './etcd-tools.ts';
import { bootUserMachine, lanAddress } from './user-machine.ts';

const optionalPrograms = [
  'newuidmap',
  'newgidmap',
  'slirp4netns',
  'pasta',
  'nft',
  'conntrack',
  'runc',
  'crun',
];

const buildApp = `mkdir -p app/bin app/www; cp /bin/busybox app/bin; echo hello >app/www/index.html
for name in sh httpd wget sleep id cat timeout; do ln -s busybox app/bin/$name; done
drydock image build app --tag app:1 --env PATH=/bin --cmd 'httpd -f -p 8080 -h /www' --output app.tar >&2`;

const use = (name) => `export KUBECONFIG=~/.local/share/drydock/clusters/${name}/kubeconfig
eventually() { local end=$((SECONDS + 60)); until "$@"; do ((SECONDS < end)) || return 1; sleep 0.5; done; }`;

/** Prints the user's processes other than the script, and the files and mounts of clusters. */
const listLeftovers = `grep drydock/clusters /proc/self/mounts || true; find ~/.local/share/drydock/clusters -mindepth 1 -not -name 'LOCK*'
for entry in /proc/[0-9]*; do [[ $(<$entry/status) =~ Uid:.0[^0-9]|State:.Z || $entry = /proc/$$ ]] || cat $entry/cmdline; done`;

const pod = (name, spec = {}, container = {}) => {
  const containers = [{ name: 'c', image: 'app:1', ...container }];
  const metadata = { name, labels: { app: name } };
  const object = { apiVersion: 'v1', kind: 'Pod', metadata, spec: { ...spec, containers } };
  return `echo '${JSON.stringify(object)}' | kubectl apply -f - >&2`;
};

const ready = (...names) => `kubectl wait --for condition=Ready --timeout 90s pod ${names.join(' ')} >&2`;

/** Serves a file on the machine's LAN address, and fetches it from the pod `client`. */
const callOutside = `/bin/busybox httpd -f -p ${lanAddress}:9000 -h app/www >&- 2>&- & server=$!
eventually kubectl exec client -- timeout 2 wget -qO- http://${lanAddress}:9000; kill $server`;

const needs = requires('rootless-tools', 'busybox', 'kubectl', 'helm', 'workloads');

describe('drydock local', { ...needs, timeout: 600_000 }, () => {
  it.each([
    ['everything', [], ['delegated cgroups']],
    [
      'only ip and unshare',
      optionalPrograms,
      ['subordinate IDs', 'slirp4netns or pasta', 'nftables', 'runc', 'delegated cgroups'],
    ],
  ])('creates, uses and deletes two clusters with %s', async (_, without, missing) => {
    const run = await bootUserMachine(without);
    await run(`${buildApp}
drydock local create a --servers 1 --json >a.json & first=$!
drydock local create b --servers 1 --agents 1 --json >b.json; wait $first`);
    const [a, b] = JSON.parse(await run('drydock local list --json'));
    expect([a.state, a.mode, b.state]).toEqual(['running', 'namespaces', 'running']);
    expect(a.apiUrl).not.toBe(b.apiUrl);
    expect(a.missing.map(({ what }) => what)).toEqual(missing);

    const probe = { readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 1 } };
    const on = (nodeName) => ({ nodeName, terminationGracePeriodSeconds: 1 });
    const byName = await run(`${use('a')}; drydock image import - --cluster a <app.tar >&2
${pod('web', on('agent-1'), probe)}; ${pod('client', on('agent-2'))}
${pod('silent', on('agent-1'), { ...probe, command: ['sleep', '600'] })}
kubectl expose pod web --port 80 --target-port 8080 --type LoadBalancer >&2; ${ready('web', 'client')}
eventually kubectl exec client -- timeout 2 wget -qO- http://web
eventually curl -sf 127.0.0.1:18080
eventually sh -c 'kubectl events --for pod/silent | grep -q "Readiness probe failed"'
kubectl get service web -o jsonpath='{.status.loadBalancer.ingress[*].ip}'`);
    expect(byName).toBe('hello\nhello\n127.0.0.1');
    const listeners = await run(`ss -Hltun | awk '{ print $5 }' | cut -d: -f1 | sort -u`);
    expect(listeners).toBe('127.0.0.1\n');

    const calls = await run(`drydock local stop a --node agent-2 >&2 & stop=$!
while kill -0 $stop 2>/dev/null; do curl -s --retry 1 --retry-all-errors 127.0.0.1:18080; done; wait $stop
for _ in 1 2 3 4; do curl -s 127.0.0.1:18080; done`);
    expect(calls).toMatch(/^(hello\n){5,}$/);

    const stopped = await run(`${use('a')}; kubectl get node agent-2 | grep -o NotReady
kubectl get pods --field-selector spec.nodeName=agent-2,status.phase=Running -o name`);
    expect(stopped).toBe('NotReady\n');

    const otherUser = await run(`${use('b')}; drydock image import app.tar --cluster b >&2
${pod('other', { securityContext: { runAsUser: 65_532, fsGroup: 1000 } })}
eventually sh -c 'kubectl exec other -- id || kubectl events --for pod/other | grep -o "install newuidmap" -m 1'`);
    expect(otherUser).toMatch(without.length === 0 ? /^uid=65532 .*1000/ : /^install newuidmap/);

    await run('drydock local delete a; drydock local delete b');
    expect(await run(listLeftovers)).toBe('');
  });

  it('runs the guide, a chart behind an Ingress, a claim and a NetworkPolicy', async () => {
    const run = await bootUserMachine();
    const steps = readSteps('docs/guides/local-cluster.md');
    const guide = await run(`${buildApp}\n${joinSteps(steps.slice(0, -1))}`);
    expect(guide).toMatch(/^hello$/m);

    const page =
      await run(`${use('dev')}; cp -a ../workloads/nginx nginx; mkdir -p nginx/var/{log,lib}/nginx nginx/run
echo 'user nginx; daemon off; events {} http { server { listen 80; return 200 "nginx\\n"; } }' >nginx/etc/nginx/nginx.conf
{ helm create site
drydock image build nginx --cluster dev --tag nginx:1.16.0 --entrypoint /usr/sbin/nginx
drydock addon traefik >traefik.yaml
drydock image build ../workloads/traefik --cluster dev --tag $(grep -m 1 -oP 'image: \\K.*' traefik.yaml) --entrypoint /traefik
kubectl apply -f traefik.yaml; helm install site ./site --set ingress.enabled=true --wait; } >&2
eventually curl -sf -H 'Host: chart-example.local' 127.0.0.1:8081`);
    expect(page).toBe('nginx\n');

    const resources = { requests: { storage: '1Mi' } };
    const claim = { spec: { accessModes: ['ReadWriteOnce'], resources } };
    const volumes = [{ name: 'data', ephemeral: { volumeClaimTemplate: claim } }];
    const securityContext = { runAsUser: 999, fsGroup: 999 };
    const policy = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}}}`;
    const outside = await run(`${use('dev')}
${pod('client', { securityContext, volumes }, { volumeMounts: [{ name: 'data', mountPath: '/data' }] })}; ${ready('client')}
kubectl exec client -- sh -c 'echo kept >/data/file'
${callOutside}
call() { kubectl exec client -- timeout 2 wget -qO- http://app:8080; }; denied() { ! call >&2; }
eventually call; echo '${policy}' | kubectl apply -f - >&2; eventually denied`);
    expect(outside).toBe('hello\nhello\n');

    const afterCrash = await run(`${use('dev')}
kill -9 $(drydock local list dev --json | grep -m 1 -oP '"pid": \\K\\d+'); drydock local start dev >&2
eventually kubectl exec client -- cat /data/file`);
    expect(afterCrash).toBe('kept\n');

    await run(joinSteps(steps.slice(-1)));
    expect(await run(listLeftovers)).toBe('');
  });

  it('runs an imported image with the tag latest, and reaches the outside through pasta', async () => {
    const run = await bootUserMachine(['slirp4netns']);
    const output = await run(`${buildApp}; drydock local create --servers 1 --agents 1 >&2; ${use('default')}
drydock image import app.tar --name app >&2; kubectl run client --image app >&2; ${ready('client')}
${callOutside}`);
    expect(output).toBe('hello\n');
  });

  it('runs pods for root, whose user namespace has almost all IDs', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'drydock-local-'));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const flags = ['--once', '--servers', '1', '--agents', '1', '--data-dir', directory];
    const { code, output } = await runDrydock(['local', 'run', ...flags], { millisMax: 120_000 });
    expect(code, output).toBe(0);
    expect(output).toContain('10.77.0.21');
  });

  it('creates no cluster if it cannot create hosts, and says why', async () => {
    const run = await bootUserMachine(['ip']);
    const output = await run('! drydock local create --servers 1 --agents 1 2>&1');
    expect(output).toMatch(/sudo apt install iproute2; or run `drydock up`/);
    expect(await run(listLeftovers)).toBe('');
  });

  it('runs in the foreground without user namespaces, and holds back the pods that need them', async () => {
    const run = await bootUserMachine(['user namespaces']);
    const host = (name, spec, container) =>
      pod(name, spec, { image: 'host', command: ['sleep', '600'], ...container });
    const spec = '{podSelector: {matchLabels: {app: walled}}}';
    const policy = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: ${spec}}`;
    const output = await run(`if unshare --user true; then exit 1; fi
${use('none')}; export KUBECONFIG=~/.drydock/kubeconfig
drydock local run --servers 1 --agents 1 >log 2>&1 & cluster=$!; eventually grep -q 'everything verified' log
${host('good', {}, { command: ['busybox', 'httpd', '-f', '-p', '31150'], ports: [{ containerPort: 31_150, hostPort: 31_150 }], readinessProbe: { tcpSocket: { port: 31_150 }, periodSeconds: 1 } })}
${host('walled')}; ${ready('good', 'walled')}; echo '${policy}' | kubectl apply -f - >&2
${host('broken', {}, { readinessProbe: { tcpSocket: { port: 31_150 }, periodSeconds: 1 } })}
${host('other', { securityContext: { runAsUser: 7 } })}
${host('exposed', {}, { command: ['busybox', 'httpd', '-f', '-p', '31151'] })}
reports() { kubectl events --for pod/$1 | grep -q "$2"; }
eventually reports broken 'outside the pod'; eventually reports other 'support runAsUser: 7'
eventually sh -c 'kubectl get pod exposed -o jsonpath={..terminated.message} | grep -q "opened TCP port 31151"'
eventually sh -c 'kubectl get pod walled -o jsonpath={..waiting.message} | grep -q "cannot enforce the NetworkPolicy deny"'
kubectl get pods broken good other walled --no-headers | awk '{ print $1, $2 }'; kill $cluster; wait $cluster`);
    expect(output).toBe('broken 0/1\ngood 1/1\nother 0/1\nwalled 0/1\n');
  });
});
