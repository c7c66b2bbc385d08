/** What a local cluster of an ordinary user reaches of the machine: named ports, registries, the proxy and DNS. */
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { requires } from '../requirements.ts';
import { toolCache } from '../tools.ts';
import { bootUserMachine, lanAddress } from './user-machine.ts';

const machine = 'host.drydock.internal';
/** The machine has a route into the default range of the hosts. */
const range = '10.78';

const helpers = `export KUBECONFIG=~/.local/share/drydock/clusters/default/kubeconfig
eventually() { local end=$((SECONDS + 60)); until "$@"; do ((SECONDS < end)) || return 1; sleep 0.3; done; }
serve() { "$@" >>services.log 2>&1 & echo $! >>services.pids; }`;

/** As a VPN client does, it replaces the file by a rename. */
const setResolver = (...lines) =>
  `printf '%s\\n' '${lines.join("' '")}' >/etc/resolv.new; chmod 644 /etc/resolv.new; mv /etc/resolv.new /etc/resolv.conf`;

/** The layout of systemd-resolved and resolvconf. */
const linkResolver = `mount -t tmpfs -o mode=755 tmpfs /run; mkdir -m 755 /run/resolve
mv /etc/resolv.conf /run/resolve; ln -s ../run/resolve/resolv.conf /etc`;

const prepareMachine = `cp -a /etc ../etc; mount --bind ../etc /etc; cp ${join(toolCache, 'registry')}/* ../bin
echo 127.0.0.1 registry.corp.test >>/etc/hosts
echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start; ip route add 10.77.8.0/22 dev lan
${setResolver('search corp.test', 'nameserver 127.0.0.9', 'nameserver ::1')}`;

const registryConfig = (http) =>
  `{version: 0.1, storage: {filesystem: {rootdirectory: storage}}, http: ${http}}`;

const startServices = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem \\
  -subj /CN=machine -addext subjectAltName=DNS:${machine},DNS:registry.corp.test,DNS:localhost
serve node ../drydock/test/e2e/machine-services.js ${range}.0.2; eventually grep -q ^listening services.log
echo '${registryConfig('{addr: "127.0.0.1:5000"}')}' >plain.yaml; serve docker-registry serve plain.yaml
eventually curl -sf 127.0.0.1:5000/v2/`;

/** Leaves the manifest's digest in the file `digest`. */
const pushApp = `mkdir -p app/bin layout; cp /bin/busybox app/bin
for name in sh wget sleep cat timeout nc od; do ln -s busybox app/bin/$name; done
drydock image build app --tag app:1 --env PATH=/bin --cmd 'sleep 600' --output app.tar; tar -xf app.tar -C layout
for blob in layout/blobs/sha256/*; do
  upload=$(curl -sf -X POST -w '%header{location}' 127.0.0.1:5000/v2/app/blobs/uploads/)
  curl -sf -T $blob "$upload&digest=sha256:\${blob##*/}"
done
grep -oP 'sha256:\\w+' layout/index.json >digest
curl -sf -T layout/blobs/$(tr : / <digest) -H 'content-type: application/vnd.oci.image.manifest.v1+json' \\
  127.0.0.1:5000/v2/app/manifests/1`;

/** PostgreSQL runs as a service of the machine, with its own libraries. */
const startPostgres = `cd ..; mkdir -m 755 postgres; mkdir -m 1777 postgres/tmp
for source in workloads/postgres/{bin,etc,lib*,usr} /dev; do
  mkdir postgres/\${source##*/}; mount --rbind $source postgres/\${source##*/}
done
PATH=/usr/lib/postgresql/15/bin:$PATH /usr/sbin/chroot --userspec 999:999 postgres sh -ec 'initdb --no-sync -A trust /tmp/data
pg_ctl start -D /tmp/data -l /tmp/log -o "-h ::1 -k /tmp"'`;

/** The startup message, a query and the termination message of PostgreSQL's protocol. */
const query = String.raw`\0\0\0\027\0\3\0\0user\0postgres\0\0Q\0\0\0\035select chr(110)||6*7||0;\0X\0\0\0\4`;
/** A query for the address of git.corp.test, with the length that precedes it over TCP. */
const tcpQuery = String.raw`\0\037\0\1\1\0\0\1\0\0\0\0\0\0\003git\004corp\004test\0\0\1\0\1`;

const apply = (object) => `echo '${JSON.stringify(object)}' | kubectl apply -f - >&2`;

const pod = (name, image, spec = {}) => {
  const containers = [{ name: 'c', image, imagePullPolicy: 'Always' }];
  const whole = { terminationGracePeriodSeconds: 0, ...spec, containers };
  return apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec: whole });
};

const ready = (...names) => `kubectl wait --for condition=Ready --timeout 90s pod ${names.join(' ')} >&2 ||
{ kubectl events >&2; false; }`;

const writeCluster = (agents, more = {}) => {
  const file = { cluster: { servers: 1, agents }, 'host-cidr': `${range}.0.0/16`, ...more };
  return `echo '${JSON.stringify({ 'machine-ports': [5432, 8080, 8081, 9443], ...file })}' >cluster.yaml`;
};

async function bootDeveloperMachine(without = []) {
  const bare = await bootUserMachine(without);
  const run = (script) => bare(`${helpers}\n${script}`);
  await bare.asRoot(prepareMachine);
  await run(`${startServices}\n${pushApp}`);
  return Object.assign(run, { asRoot: bare.asRoot });
}

/** Needs the pods `client`, and `on-node` with the node's network and resolver. */
async function expectOnlyNamedPorts(run) {
  const named = await run(`for pod in client on-node; do
  kubectl exec $pod -- sh -ec 'wget -qO- ${machine}:8080; wget -qO- git:8080'
done`);
  expect(named).toBe('named\n'.repeat(4));
  await run('kubectl exec client -- nc -w 5 kubernetes.default.svc.cluster.local 443');

  const gateway = [1, 2, 3, 100].map((last) => `${range}.255.${last}`);
  const hosts = [machine, `${range}.0.1`, ...gateway, '127.0.0.1', '0.0.0.0', lanAddress];
  const open = await run(`curl -s 127.0.0.1:8090
kubectl exec on-node -- sh -c 'for host in ${hosts.join(' ')}; do for port in 5000 8090; do
  timeout 2 wget -qO- $host:$port/v2/ && echo $host:$port &
done; done; wait'`);
  expect(open).toBe('private\n');
}

const needs = requires('rootless-tools', 'busybox', 'kubectl', 'helm', 'workloads', 'registry');

describe('a local cluster and its machine', { ...needs, timeout: 600_000 }, () => {
  it('deploys from a registry, and uses a database, a webhook and a proxy, all on the loopback', async () => {
    const run = await bootDeveloperMachine();
    await run.asRoot(startPostgres);
    const digest = (await run('cat digest')).trim();
    const zones = [{ zone: 'a' }, { zone: 'b' }, { zone: 'c' }];
    const mirrors = {
      'mirrored.test': { endpoint: ['http://localhost:5000'] },
      'proxied.test': { endpoint: ['http://registry.corp.test:5000'] },
      'redirecting.test': { endpoint: [`http://${machine}:8081`] },
    };
    const secure = registryConfig('{addr: "127.0.0.1:5443", tls: {certificate: cert.pem, key: key.pem}}');
    const variables = `HTTP_PROXY=localhost:3128 HTTPS_PROXY=http://127.0.0.1:3128 NO_PROXY=.direct.test NODE_EXTRA_CA_CERTS=~/cert.pem`;
    const created = await run(`echo '${secure}' >secure.yaml; serve docker-registry serve secure.yaml
printf 'Listen 127.0.0.1\\nPort 3128\\nLogFile "proxy.log"\\n' >proxy.conf; serve tinyproxy -d -c proxy.conf
${writeCluster(zones, { mirrors })}; ${variables} drydock local create --config cluster.yaml 2>&1`);
    expect(created).not.toContain('overlaps');

    const inZone = (zone) => ({ nodeSelector: { 'topology.kubernetes.io/zone': zone } });
    await run(`${pod('client', `127.0.0.1:5000/app@${digest}`, inZone('a'))}
${pod('on-node', 'localhost:5000/app:1', { hostNetwork: true, ...inZone('b') })}
${pod('with-tls', 'localhost:5443/app:1', inZone('c'))}; ${pod('mirrored', 'mirrored.test/app:1', inZone('c'))}
${pod('forwarded', 'proxied.test/app:1', inZone('c'))}; ${pod('tunneled', 'registry.corp.test:5443/app:1', inZone('c'))}
${pod('redirected', 'redirecting.test/app:1')}; ${pod('excepted', 'registry.direct.test/app:1')}
${ready('client', 'on-node', 'with-tls', 'mirrored', 'forwarded', 'tunneled')}`);
    await expectOnlyNamedPorts(run);

    const failures =
      await run(`failure() { kubectl get events --field-selector involvedObject.name=$1 | grep /v2/; }
eventually failure excepted >&2; eventually failure redirected`);
    expect(failures).toContain('connection to 127.0.0.1:5000 failed: connection refused');
    const proxied = await run(
      `grep -oP 'Request .*: (CONNECT |\\w+ http://)\\K[^/ ]+' proxy.log | grep -v -e ^redirecting.test | sort -u`,
    );
    expect(proxied).toBe('registry.corp.test:5000\nregistry.corp.test:5443\n');

    const row = await run(
      `printf '${query}' | kubectl exec -i client -- nc ${machine} 5432 | tr -cd '[:print:]'`,
    );
    expect(row).toContain('n420');

    const webhook = {
      name: 'deny.corp.test',
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['secrets'] }],
      clientConfig: { url: `https://${machine}:9443`, caBundle: await run('base64 -w 0 cert.pem') },
    };
    const configuration = {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingWebhookConfiguration',
    };
    const denial = await run(`${apply({ ...configuration, metadata: { name: 'deny' }, webhooks: [webhook] })}
denied() { ! kubectl create secret generic key --dry-run=server >denial 2>&1; }; eventually denied; cat denial`);
    expect(denial).toContain('the machine denies key');

    const added = await run(`kubectl delete pod --all >&2
${writeCluster([...zones, { zone: 'd' }], { mirrors })}; drydock local start >&2
${pod('added', `localhost:5000/app@${digest}`, inZone('d'))}; ${ready('added')}
kubectl exec added -- wget -qO- ${machine}:8080`);
    expect(added).toBe('named\n');

    const left = await run(`drydock local delete >&2
for entry in /proc/[0-9]*; do
  [[ $(<$entry/status) =~ Uid:.(0|999)[^0-9]|State:.Z || $entry = /proc/$$ ]] ||
    grep -qx \${entry#/proc/} services.pids || cat $entry/cmdline
done
grep drydock/clusters /proc/self/mounts || true
cd ~/.local/share/drydock; find . -path ./images -prune -o -not -type d -not -name 'LOCK*' -print`);
    expect(left).toBe('');
  });

  it.each([
    ['pasta, and a resolv.conf below /run', ['slirp4netns'], linkResolver],
    ['no gateway, no nftables and no LAN', ['slirp4netns', 'pasta', 'nft'], 'ip link delete lan'],
  ])("follows the machine's DNS, and reaches only the named ports, with %s", async (_, without, change) => {
    const run = await bootDeveloperMachine(without);
    await run.asRoot(change);
    const created = await run(`${writeCluster(1, { server: { 'service-cidr': '10.77.0.0/16' } })}
drydock local create --config cluster.yaml 2>&1
${pod('client', 'localhost:5000/app:1')}; ${pod('on-node', 'localhost:5000/app:1', { hostNetwork: true })}
${ready('client', 'on-node')}`);
    expect(/route 10.77.8.0\/22 on lan.*server.service-cidr/s.test(created), created).toBe(
      change === linkResolver,
    );
    expect(created.includes('slirp4netns or pasta'), created).toBe(without.includes('pasta'));
    await expectOnlyNamedPorts(run);

    const overTcp =
      await run(`server=$(kubectl exec client -- cat /etc/resolv.conf | grep -oP 'nameserver \\K.*')
printf '${tcpQuery}' | kubectl exec -i client -- nc $server 53 | tail -c 4 | od -An -tu1`);
    expect(overTcp.trim().split(/\s+/).join('.')).toBe(`${range}.0.2`);

    await run.asRoot(setResolver('search vpn.test', 'nameserver 127.0.0.53'));
    const changed = await run(`eventually kubectl exec client -- wget -qO- wiki.vpn.test:8080
${pod('later', 'localhost:5000/app:1', { dnsPolicy: 'Default' })}; ${ready('later')}
kubectl exec later -- sh -ec 'wget -qO- wiki:8080; wget -qO- ${machine}:8080'`);
    expect(changed).toBe('named\n'.repeat(3));
    await run('drydock local delete');
  });
});
