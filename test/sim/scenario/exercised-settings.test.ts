import { expect, it } from 'vitest';

import { overfilledVolumes } from '../../../sim/cluster/load/size-limits.ts';
import { unreadAnnotations, unreadFields } from '../../../sim/scenario/model-gaps/simulated-fields.ts';
import { deployment, object, parse, run, served } from './application-objects.ts';

const [nginx, alb, traefik] = ['nginx', 'alb', 'traefik'].map((name) => `${name}.ingress.kubernetes.io`);
const nlb = 'service.beta.kubernetes.io/aws-load-balancer';
const quiet = {
  hasLoad: false,
  hasFailures: false,
  isDisturbed: false,
  statesDelay: false,
  slowestMillis: 5,
  changedServices: new Set(),
};
const busy = {
  hasLoad: true,
  hasFailures: true,
  isDisturbed: true,
  statesDelay: false,
  slowestMillis: 90_000,
  changedServices: new Set(['web', 'auth']),
};
const isGap = (settings, exercise) => settings.some((one) => one.remedyAfter(exercise) !== undefined);
const annotated = (key, value) =>
  unreadAnnotations(object('v1', 'Service', 'web', {}, { annotations: { [key]: value } }));

it.each([
  [`${nginx}/proxy-body-size`, '0'],
  [`${nginx}/rewrite-target`, '/$2'],
  [`${nginx}/cors-expose-headers`, 'Retry-After, X-RateLimit'],
  [`${nginx}/configuration-snippet`, 'more_set_headers "X-Frame-Options: DENY";'],
  [`${nginx}/auth-url`, 'https://login.example.com/verify'],
  [`${nginx}/canary`, 'false'],
  [`${alb}/scheme`, 'internet-facing'],
  [`${alb}/healthcheck-path`, '/ready'],
  [`${alb}/actions.ssl-redirect`, '{"Type": "redirect"}'],
  [`${alb}/load-balancer-attributes`, 'routing.http2.enabled=true,idle_timeout.timeout_seconds=600'],
  [`${traefik}/router.middlewares`, 'default-https@kubernetescrd'],
  [`${nlb}-cross-zone-load-balancing-enabled`, 'true'],
  ['cert-manager.io/cluster-issuer', 'canary'],
  ['external-dns.alpha.kubernetes.io/hostname', 'timeout.example.com'],
])('no run exercises %s: %s', (key, value) => {
  expect(isGap(annotated(key, value), busy)).toBe(false);
});

it.each([
  [`${nginx}/proxy-read-timeout`, '60', { slowestMillis: 61_000 }],
  [`${nginx}/limit-rps`, '5', { hasLoad: true }],
  [`${nginx}/affinity`, 'cookie', { hasLoad: true }],
  [`${nginx}/proxy-next-upstream-tries`, '3', { hasLoad: true, hasFailures: true }],
  [`${nginx}/server-snippet`, 'gzip on;\nproxy_read_timeout 500ms;', { slowestMillis: 600 }],
  [`${nginx}/auth-url`, 'http://auth.default.svc/verify', { changedServices: new Set(['auth']) }],
  [`${alb}/healthcheck-interval-seconds`, '15', { isDisturbed: true }],
  [`${alb}/target-group-attributes`, 'deregistration_delay.timeout_seconds=5', { slowestMillis: 6000 }],
  [
    `${traefik}/router.middlewares`,
    'default-https@kubernetescrd,default-ratelimit@kubernetescrd',
    { hasLoad: true },
  ],
  [`${nlb}-healthcheck-unhealthy-threshold`, '3', { isDisturbed: true }],
])('%s: %s is a gap only in a run with %j', (key, value, facts) => {
  expect([quiet, { ...quiet, ...facts }].map((one) => isGap(annotated(key, value), one))).toEqual([
    false,
    true,
  ]);
});

it.each([
  [{ filters: [{ type: 'URLRewrite' }, { type: 'RequestHeaderModifier' }] }, [false, false]],
  [{ filters: [{ type: 'URLRewrite' }, { type: 'ExtensionRef' }] }, [true, true]],
  [{ retry: { attempts: 2 } }, [false, true]],
  [{ futureField: 1 }, [true, true]],
])('a quiet and a busy run exercise the rule %j: %j', (rule, expected) => {
  const route = object('gateway.networking.k8s.io/v1', 'HTTPRoute', 'web', { spec: { rules: [rule] } });
  expect([quiet, busy].map((one) => isGap(unreadFields(route), one))).toEqual(expected);
});

it.each([
  [{ sizeLimit: '1Gi' }, '1Gi', []],
  [{ sizeLimit: '1Gi' }, [{ use: '1Mi' }, { at: '9s', use: '2Gi' }], ['tmp']],
  [{ sizeLimit: '1Gi' }, [{ use: '1Mi', 'per-second': '1Ki' }], ['tmp']],
  [{ medium: 'Memory' }, '2Gi', ['tmp']],
  [{}, '2Gi', []],
])('the emptyDir %j is exceeded by the use %j: %j', (emptyDir, disk, names) => {
  const container = { volumeMounts: [{ name: 'tmp' }], resources: { limits: { memory: '1Gi' } } };
  expect(overfilledVolumes({ volumes: [{ name: 'tmp', emptyDir }] }, container, { uses: { disk } })).toEqual(
    names,
  );
});

it.each([
  [{}, ['Ingress default/web sets the annotation edge.test/check-interval, which is not simulated']],
  [{ delay: '1s' }, []],
])('has gaps for what a rollout exercises, with the client %j', async (client, ids) => {
  const annotations = { 'edge.test/check-interval': '15', [`${nginx}/proxy-body-size`]: '0' };
  const defaultBackend = { service: { name: 'web', port: { number: 80 } } };
  const volumes = [{ name: 'tmp', emptyDir: { sizeLimit: '1Mi' } }];
  const { gaps } = await run({
    objects: [
      ...served('web', { volumeMounts: [{ name: 'tmp', mountPath: '/tmp' }] }, { volumes }),
      object('networking.k8s.io/v1', 'Ingress', 'web', { spec: { defaultBackend } }, { annotations }),
    ],
    behaviours: [{ image: 'web', uses: { disk: '2Mi' } }],
    workload: { service: [{ name: 'web', via: 'ingress', ...client }] },
    timeline: [{ at: '9s', rollout: { restart: { deployment: 'web' } } }],
  });
  expect(gaps.map(({ id }) => id)).toEqual([expect.stringContaining('than its emptyDir tmp holds'), ...ids]);
});

it('has no gap for a default that a new pod has, and the template of its Service lacks', () => {
  const { metadata, spec } = deployment('web').spec.template;
  const apply = object('v1', 'Pod', 'extra', { spec }, metadata);
  expect(parse({ objects: served('web'), timeline: [{ at: '1s', apply }] }).value.gaps).toEqual([]);
});
