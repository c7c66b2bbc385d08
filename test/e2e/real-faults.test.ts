/** The faults of `sim --real` for an ordinary user. Each is checked by its effect, with commands in the pods. */
import { describe, expect, it } from 'vitest';

import { requires } from '../requirements.ts';
import { oneOf } from '../thorough.ts';
import { bootUserMachine } from './user-machine.ts';

/** The faults make a request take at least 0.8 s. A busy machine can slow any one request, so `fast` tries again. */
const programs = {
  took: 'now() { read -r time _ </proc/uptime; echo ${time%.*}${time#*.}; }; start=$(now); timeout 30 wget -qO /dev/null $1 && echo $(($(now) - start))',
  slow: '[ $(took $1) -ge 80 ]',
  fast: 'for _ in $(seq 10); do [ $(took $1) -ge 40 ] || exit 0; done; exit 1',
  soon: 'for _ in $(seq 150); do sh -c "$1" && exit; sleep 0.2; done; exit 1',
};

const buildImage = `mkdir -p app/bin app/www app/tmp; cp /bin/busybox app/bin
for name in $(busybox --list); do ln -s busybox app/bin/$name 2>/dev/null || :; done
${Object.entries(programs)
  .map(([name, text]) => `printf '#!/bin/sh\\n%s\\n' '${text}' >app/bin/${name}; chmod 755 app/bin/${name}`)
  .join('\n')}
mkdir app/www/cgi-bin; printf '#!/bin/sh\\necho; echo $NODE\\n' >app/www/cgi-bin/node; chmod 755 app/www/cgi-bin/node
echo ok >app/www/index.html; head -c 250000 /dev/urandom >app/www/big
drydock image build app --tag app:1 --env PATH=/bin --cmd 'httpd -f -p 8080 -h /www' --output app.tar >&2`;

function server(name: string, node: string, hasClaim = false): readonly object[] {
  const metadata = { name, labels: { app: name } };
  const volumeMounts = hasClaim ? [{ name: 'data', mountPath: '/data' }] : [];
  const spec = {
    nodeSelector: { 'kubernetes.io/hostname': node },
    terminationGracePeriodSeconds: 0,
    securityContext: { runAsUser: 1000, fsGroup: 2000 },
    containers: [
      {
        name: 'main',
        image: 'app:1',
        volumeMounts,
        env: [{ name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'status.hostIP' } } }],
      },
    ],
    volumes: volumeMounts.map(() => ({ name: 'data', persistentVolumeClaim: { claimName: name } })),
  };
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Mi' } } };
  const ports = [{ port: 80, targetPort: 8080 }];
  return [
    { apiVersion: 'v1', kind: 'Pod', metadata, spec },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: metadata.labels, ports } },
    ...volumeMounts.map(() => ({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: claim })),
  ];
}

const exec = (pod: string, command: string) => ({ exec: { pod, command } });
const selecting = (app: string) => ({ mode: 'all', selector: { labelSelectors: { app } } });
const experiment = (kind: string, name: string, app: string, spec: object) => ({
  apiVersion: 'chaos-mesh.org/v1alpha1',
  kind,
  metadata: { name },
  spec: { ...selecting(app), ...spec },
});
const delay = (latency: string) => ({ action: 'delay', delay: { latency }, duration: '30s' });
const restarted = (pod: string, count: number) => ({
  cel: `pods.exists(p, p.metadata.name == '${pod}' && p.status.containerStatuses.exists(c, c.restartCount == ${count} && c.ready))`,
});

/** The pods use cluster IPs, because the delay of a name's lookup would also make a request slow. */
const [b, c] = ['$B_SERVICE_HOST', '$C_SERVICE_HOST'];

const reachKubelet = `nc -w 5 $(wget -qO- ${b}/cgi-bin/node) 10250 </dev/null`;

async function run(timeline: readonly object[]) {
  const sh = await bootUserMachine();
  const objects = [
    ...server('b', 'agent-2', true),
    ...server('c', 'agent-1', true),
    ...server('d', 'agent-1', true),
    ...server('a', 'agent-1'),
  ];
  const scenario = {
    name: 'faults',
    modes: ['real'],
    images: ['app.tar'],
    cluster: { servers: 1, agents: 2 },
    objects,
    timeline: timeline.map((step) => ('when' in step || 'at' in step ? step : { at: '+0s', ...step })),
    expect: timeline.some((step) => 'crash' in step)
      ? { accept: ['a crash kept the unsynced writes of pods'] }
      : {},
    duration: '1s',
  };
  // One step on each line, so that a failure names its step.
  const text = JSON.stringify(scenario).replaceAll(/\{"(at|when)"/g, '\n $&');
  const output = await sh(
    `${buildImage}\ncat >s.yaml <<'END'\n${text}\nEND\ndrydock sim s.yaml --real --json || :`,
  );
  return JSON.parse(output);
}

const isFull = 'dd if=/dev/zero bs=9000 count=1 2>&1 >>/data/more | grep "No space left"';
const write = 'head -c 3000000 /dev/zero >>/data/more';

const cases = [
  [
    'delays, limits and resets the traffic of hosts and of pods, and kills containers',
    [
      exec('a', `soon 'fast ${b}'`),
      { network: { between: ['agent-1', 'agent-2'], latency: '200ms..210ms' } },
      exec('a', `slow ${b} && fast ${c}`),
      { heal: 'agent-2' },
      exec('a', `fast ${b}`),
      { network: { from: 'agent-2', to: 'agent-1', bandwidth: '2Mbit' } },
      exec('a', `slow ${b}/big && fast ${b}`),
      { network: { from: 'agent-2', to: 'agent-1', latency: '1ms' } },
      exec('a', `slow ${b}/big && fast ${b}`),
      { heal: 'all' },
      exec('a', `fast ${b}/big`),

      exec(
        'a',
        `for to in ${b} ${c}; do sleep 50 | nc $to 80 >/dev/null 2>&1 & done >/dev/null 2>&1; soon '[ $(netstat -tn | grep -c ESTAB) = 2 ]'`,
      ),
      { reset: { between: ['agent-1', 'agent-2'] } },
      exec(
        'a',
        `soon '! netstat -tn | grep ${b}:80.*ESTAB' && netstat -tn | grep ${c}:80.*ESTAB && fast ${b}`,
      ),

      // Each of the two is too short to make a request slow, and the second delays the responses of a Service.
      { apply: experiment('NetworkChaos', 'out', 'c', delay('200ms')) },
      {
        apply: experiment('NetworkChaos', 'in', 'a', {
          ...delay('200ms'),
          direction: 'from',
          target: selecting('c'),
        }),
      },
      exec('a', `soon 'slow ${c}' && fast ${b} && fast $D_SERVICE_HOST`),
      { heal: 'all' },
      {
        apply: experiment('NetworkChaos', 'cut', 'b', {
          action: 'partition',
          direction: 'from',
          duration: '30s',
        }),
      },
      exec('a', `soon '! timeout 1 wget -qO- ${b}' && fast ${c}`),
      { heal: 'all' },
      exec('a', `fast ${b}`),

      {
        apply: experiment('NetworkChaos', 'near', 'a', {
          action: 'partition',
          target: selecting('c'),
          duration: '30s',
        }),
      },
      exec('a', `soon '! timeout 1 wget -qO- ${c}' && fast $D_SERVICE_HOST`),
      { heal: 'all' },

      { 'kill-containers': { pod: 'c' } },
      {
        chaos: experiment('PodChaos', 'kill', 'd', { action: 'container-kill', containerNames: ['main'] }),
      },
      { when: restarted('c', 1), ...exec('a', reachKubelet) },
      { terminate: 'agent-2' },
      { when: restarted('d', 1), ...exec('a', `soon '! ${reachKubelet}' && fast ${b}`) },
    ],
  ],
  [
    'fills one claim, and keeps its files and the faults over a crash',
    [
      { delete: { pod: 'c' }, user: 'system:serviceaccount:default:default', expect: 'denied' },
      exec('c', 'echo kept >/data/file; [ $(stat -c %g /data/file) = 2000 ]'),
      { volume: { pod: 'c', full: true } },
      exec('c', `${isFull} && grep kept /data/file`),
      exec('d', write),
      { volume: { pod: 'c', full: false } },
      exec('c', write),
      { volume: { pod: 'c', full: true } },
      { network: { between: ['agent-1', 'agent-2'], latency: '200ms' } },
      { crash: 'agent-1' },
      { restart: 'agent-1' },
      { when: restarted('c', 1), ...exec('c', `${isFull} && grep kept /data/file && soon 'slow ${b}'`) },
      { 'clear-faults': 'agent-1' },
      exec('c', write),
    ],
  ],
] as const;
const needs = requires('rootless-tools', 'busybox', 'kubectl', 'helm', 'workloads');

describe('a real run without root', needs, () => {
  it.each(oneOf(cases))(
    '%s',
    async (_title, timeline) => {
      const report = await run(timeline);
      expect(report).toMatchObject({ verdict: 'passed', violations: [] });
      expect(report.untested).toBeUndefined();
    },
    300_000,
  );
});
