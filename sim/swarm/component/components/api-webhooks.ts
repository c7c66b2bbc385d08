import { listOf, mapOf } from '../../../../src/api/formats/json.ts';
import { type AuditMode, auditModes } from '../../../../src/apiserver/audit/audit-mode.ts';
import { AuditWebhook } from '../../../../src/apiserver/audit/audit-webhook.ts';
import { readAuthenticationConfiguration } from '../../../../src/apiserver/authentication/openid/configuration.ts';
import { OpenIdTokens } from '../../../../src/apiserver/authentication/openid/openid-tokens.ts';
import { unverifiedClaims } from '../../../../src/apiserver/authentication/tokens/json-web-token.ts';
import { InvalidToken } from '../../../../src/apiserver/authentication/tokens/token-authenticator.ts';
import { WebhookTokens } from '../../../../src/apiserver/authentication/tokens/webhook-tokens.ts';
import { userOf } from '../../../../src/apiserver/authentication/user.ts';
import { WebhookAuthorizer } from '../../../../src/apiserver/authorization/webhook-authorizer.ts';
import { encodeUtf8 } from '../../../../src/base/bytes.ts';
import { Counter } from '../../../../src/base/metrics.ts';
import { jsonResponse } from '../../../../src/cluster/join/join-service.ts';
import { parseObject } from '../../../../src/cluster/revocation/revocation-list.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Component } from '../component.ts';
import type { Call } from '../instance.ts';
import { rules as apiServerRules } from '../stand-ins/api-servers.ts';
import { type Responder, Serving, withResponder } from '../stand-ins/remote-calls.ts';
import { countSchema, positiveSchema, tupleSchema } from '../value-schemas.ts';

const rules = defineRules('api-webhooks', {
  'accepts-valid': 'A valid credential is accepted.',
  'audit-mode': 'Only `blocking-strict` fails a request, and it does so if the audit event is lost.',
});

const ttlMillis = 10_000;
/** The issuer's keys are fetched at most once in this time. */
const keysMillis = 1001;
const issuer = 'https://issuer';
const claimMappings = { username: { claim: 'sub', prefix: '' }, groups: { claim: 'groups', prefix: '' } };
const jwt = [{ issuer: { url: issuer, audiences: ['api'] }, claimMappings }];
const configuration = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AuthenticationConfiguration', jwt };
const targets = ['issuer', 'tokens', 'access'] as const;

const tokenOf = (claims: object): string =>
  `.${encodeUtf8(JSON.stringify({ iss: issuer, aud: 'api', exp: 1e11, ...claims })).toBase64()}.`;
const webhookOf = (host: string) =>
  ({
    url: `https://${host}/`,
    version: 'v1',
    connection: async () => ({ tls: 'none', headers: {} }) as const,
  }) as const;

/** Returns the credential that a call concerns, if it concerns only one. */
function credentialOf({ target, key, body }: Call): unknown {
  if (target === 'issuer') return /^\/groups\/(.*)/.exec(key)?.[1];
  const { token, user } = mapOf(parseObject(body as Uint8Array)['spec']);
  return token ?? user;
}

/** For each target, returns a function that reports whether the API server accepts a credential. */
function openClients(platform: Platform) {
  const openId = new OpenIdTokens(
    platform,
    readAuthenticationConfiguration(configuration, []).issuers[0]!,
    async (token, keys) => [unverifiedClaims(token)].find(({ sub }) => keys.some(({ kid }) => kid === sub)),
  );
  const tokens = new WebhookTokens(platform, { ...webhookOf('tokens'), ttlMillis }, []);
  const access = new WebhookAuthorizer(platform, {
    ...webhookOf('access'),
    authorizedTtlMillis: ttlMillis,
    unauthorizedTtlMillis: 3 * ttlMillis,
  });
  const distributed = (sub: string) => ({
    _claim_names: { groups: 'a' },
    _claim_sources: { a: { endpoint: `${issuer}/groups/${sub}` } },
  });
  return {
    issuer: async (sub: string) => Boolean(await openId.userOf(tokenOf({ sub, ...distributed(sub) }))),
    tokens: async (name: string) => Boolean(await tokens.authenticate(name)),
    access: async (name: string) =>
      (await access.authorize({ type: 'path', user: userOf(name, []), verb: 'get', path: '/' })).decision ===
      'allow',
  };
}

/** An OpenID issuer and the token, authorization and audit webhooks. Only the newest credential is valid. */
export const apiWebhooks: Component<{ readonly mode: AuditMode; readonly batchMax: number }> = {
  name: 'api-webhooks',
  weight: 0.3,
  calls: [...targets, 'audit'],
  watches: [],
  limits: ['apiserver.audit', 'apiserver.timed-cache'],
  settings: { mode: { enum: auditModes }, batchMax: positiveSchema },
  actions: {
    use: tupleSchema({ target: { enum: targets }, age: countSchema }),
    audit: countSchema,
    rotate: { const: null },
  },
  generate(plan) {
    const { random } = plan;
    const use = (at: number) => plan.add(at, 'use', [random.pick(targets), random.pick([0, 0, 1])]);
    plan.mix(40, [use, use, (at) => plan.add(at, 'audit', plan.magnitude(1, 4000))]);
    plan.mix(4, [(at) => plan.add(at, 'rotate', null)]);
    return { mode: random.pick(auditModes), batchMax: plan.magnitude(1, 8) };
  },
  setUp(run, settings) {
    const serving = new Serving<{
      clients: ReturnType<typeof openClients>;
      audit: AuditWebhook;
      lost: Counter;
      ids: number[];
    }>(run);
    const delivered = new Set<unknown>();
    let [generation, eventCount] = [1, 0];
    const respond: Responder = (_, { path, body }) => {
      const { spec, items } = parseObject(body);
      for (const item of listOf(items)) delivered.add(mapOf(item)['id']);
      // A truncated response confirms no credential.
      if (run.phase === 'faults' && run.world.random.stream('responses').chance(0.05))
        return { status: 200, headers: {}, body: encodeUtf8('{"status":{"allowed":true'), generation: -1 };
      if (path.startsWith('/groups/'))
        return {
          status: 200,
          headers: {},
          body: encodeUtf8(tokenOf({ sub: path.split('/')[2], groups: [] })),
        };
      const isValid = Object.values(mapOf(spec)).includes(`${generation}`);
      const document = { issuer, jwks_uri: `${issuer}/keys`, keys: [{ kid: `${generation}` }] };
      return {
        ...jsonResponse(200, { ...document, status: { authenticated: isValid, allowed: isValid } }),
        generation,
      };
    };
    const use = ([target, age]: [(typeof targets)[number], number]) =>
      serving.call(0, async ({ clients }, instance) => {
        const [used, startMillis] = [generation - age, run.world.now];
        const isAccepted = await clients[target](`${used}`).catch((error: unknown) =>
          error instanceof InvalidToken ? false : Promise.reject(error),
        );
        const callsWithin = (millis: number) =>
          instance.calls.filter(
            (call) => call.target === target && (call.outcome?.atMillis ?? Infinity) >= startMillis - millis,
          );
        const generationOf = ({ outcome }: Call) => mapOf(outcome?.result)['generation'];
        const what = () => `${target}: credential ${used} was ${isAccepted ? 'accepted' : 'rejected'}`;
        // Keys stay valid until newer ones arrive.
        const fetched = callsWithin(Infinity).findLast(
          (call) =>
            call.key === '/keys' &&
            !call.fault &&
            call.outcome &&
            call.outcome.atMillis < Math.min(startMillis, call.sentAtMillis + 20),
        );
        const isVouched = callsWithin(target === 'issuer' ? Infinity : ttlMillis + 1).some(
          (call) => generationOf(call) === used,
        );
        // The issuer's keys concern every credential.
        const isExcused =
          instance.host.pausedUntilMillis > startMillis - keysMillis ||
          callsWithin(target === 'issuer' ? keysMillis : 0)
            .filter((call) => (credentialOf(call) ?? `${used}`) === `${used}`)
            .some((call) => call.fault || (generationOf(call) ?? used) !== used);
        if (isAccepted)
          run.check(
            apiServerRules['rejects-invalid'],
            isVouched && !(fetched && Number(generationOf(fetched)) > used),
            what,
          );
        else
          run.check(
            rules['accepts-valid'],
            used !== generation ||
              run.exemptions.grant('exempt-unconfirmed-credential', `${target} ${used}`, isExcused),
            what,
          );
      });
    const audit = (length: number) =>
      serving.call(0, async (parts) => {
        const id = eventCount++;
        parts.ids.push(id);
        const proceeds = await parts.audit.write(JSON.stringify({ id, text: 'x'.repeat(length) }));
        const holds =
          settings.mode === 'blocking-strict' ? proceeds === false || delivered.has(id) : proceeds !== false;
        run.check(
          rules['audit-mode'],
          holds,
          () => `the request of event ${id} ${proceeds === false ? 'failed' : 'proceeded'}`,
        );
      });
    return {
      async start(instance, signal) {
        const [platform, lost] = [withResponder(run, instance, respond), new Counter()];
        const options = {
          ...webhookOf('audit'),
          ...settings,
          initialBackoffMillis: 1000,
          bufferSize: 8,
          waitMillisMax: 2000,
        };
        const webhook = new AuditWebhook(platform, options, lost);
        await serving.serve(
          instance,
          { clients: openClients(platform), audit: webhook, lost, ids: [] },
          signal,
        );
        await webhook.stop();
      },
      actions: { use, audit, rotate: () => generation++ },
      *unsettled() {
        for (const [, { ids, lost }] of serving.live)
          if (ids.filter((id) => !delivered.has(id)).length > lost.value)
            yield 'an audit event was neither delivered nor counted as lost';
      },
      settlesThroughout: true,
      settleMillis: () => 60_000,
    };
  },
};
