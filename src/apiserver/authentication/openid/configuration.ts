import { FieldErrors } from '../../../api/validation/field-errors.ts';
import { fieldErrorText } from '../../../api/validation/field-error.ts';
import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { eachAt } from '../../../api/pods/each.ts';
import { parseUrl } from '../../../api/formats/url.ts';
import { compileClaimExpression } from './claim-expressions.ts';
import type { ClaimExpression, ClaimRule } from './claim-expressions.ts';
import type { ClaimMapping } from './claim-mappings.ts';
import type { OpenIdIssuer } from './issuer.ts';

/** A parsed AuthenticationConfiguration: JWT issuers and anonymous access. */
export interface AuthenticationConfiguration {
  readonly issuers: readonly OpenIdIssuer[];
  /**
   * Whether anonymous requests are allowed. A set limits them to the given paths. Unset if the file does not
   * specify it.
   */
  readonly anonymousAuth?: boolean | ReadonlySet<string>;
}

const group = 'apiserver.config.k8s.io';
/** All asymmetric signing algorithms. */
const algorithms = ['RS256', 'RS384', 'RS512', 'ES256', 'ES384', 'ES512', 'PS256', 'PS384', 'PS512'];

/**
 * Validates the decoded `--authentication-config` file. `ownIssuers` are the issuers of service account tokens.
 *
 * @throws Error whose message lists each invalid field
 */
export function readAuthenticationConfiguration(
  file: unknown,
  ownIssuers: readonly string[],
): AuthenticationConfiguration {
  const { apiVersion, kind, jwt, anonymous } = mapOf(file);
  if (
    kind !== 'AuthenticationConfiguration' ||
    !new RegExp(`^${group}/v1(alpha1|beta1)?$`).test(textOf(apiVersion))
  ) {
    throw new Error(`expected kind AuthenticationConfiguration and apiVersion ${group}/v1`);
  }
  const errors = new FieldErrors();
  const issuers: OpenIdIssuer[] = [];
  eachAt(jwt, 'jwt', (one, at) => {
    const issuer = issuerIn(one, at, ownIssuers, errors);
    if (issuers.some(({ url }) => url === issuer.url)) errors.duplicate(`${at}.issuer.url`, issuer.url);
    issuers.push(issuer);
  });
  const { enabled, conditions } = mapOf(anonymous);
  const paths = listOf(conditions).map((condition) => textOf(mapOf(condition)['path']));
  if (enabled !== true && paths.length > 0) {
    errors.invalid(
      'anonymous.conditions',
      'enabled should be set to true when conditions are defined',
      paths,
    );
  }
  if (errors.list.length > 0) throw new Error(errors.list.map(fieldErrorText).join(', '));
  if (anonymous === undefined) return { issuers };
  return { issuers, anonymousAuth: paths.length > 0 ? new Set(paths) : enabled === true };
}

function issuerIn(
  one: JsonMap,
  at: string,
  ownIssuers: readonly string[],
  errors: FieldErrors,
): OpenIdIssuer {
  const { url, discoveryURL, certificateAuthority, audiences, audienceMatchPolicy, egressSelectorType } =
    mapOf(one['issuer']);
  checkUrl(textOf(url), `${at}.issuer.url`, errors);
  if (ownIssuers.includes(textOf(url))) {
    errors.invalid(
      `${at}.issuer.url`,
      `URL must not overlap with disallowed issuers: [${ownIssuers.join(' ')}]`,
      url,
    );
  }
  if (discoveryURL !== undefined) checkUrl(textOf(discoveryURL), `${at}.issuer.discoveryURL`, errors);
  const accepted = listOf(audiences).map(textOf);
  if (accepted.length === 0)
    errors.required(`${at}.issuer.audiences`, `at least one ${at}.issuer.audiences is required`);
  if (accepted.length > 1 && audienceMatchPolicy !== 'MatchAny') {
    const message = 'audienceMatchPolicy must be MatchAny for multiple audiences';
    errors.invalid(`${at}.issuer.audienceMatchPolicy`, message, textOf(audienceMatchPolicy));
  }
  if (accepted.includes('')) errors.required(`${at}.issuer.audiences`, "audience can't be empty");
  if (accepted.length === 1 && !['', 'MatchAny'].includes(textOf(audienceMatchPolicy))) {
    const message = 'audienceMatchPolicy must be empty or MatchAny for single audience';
    errors.invalid(`${at}.issuer.audienceMatchPolicy`, message, textOf(audienceMatchPolicy));
  }
  if (textOf(egressSelectorType) !== '')
    errors.invalid(
      `${at}.issuer.egressSelectorType`,
      'egress selectors are not supported',
      egressSelectorType,
    );
  const mappings = mapOf(one['claimMappings']);
  const place = `${at}.claimMappings`;
  const username = mappingIn(mappings['username'], `${place}.username`, errors);
  if (username === undefined) errors.required(`${place}.username`, 'claim or expression is required');
  const groups = mappingIn(mappings['groups'], `${place}.groups`, errors);
  // A UID has no prefix.
  const uid = mappingIn({ prefix: '', ...mapOf(mappings['uid']) }, `${place}.uid`, errors);
  const issuer = {
    url: textOf(url),
    ...(discoveryURL !== undefined && { discoveryUrl: textOf(discoveryURL) }),
    ca: textOf(certificateAuthority),
    audiences: accepted,
    algorithms,
    username: username ?? { claim: 'sub', prefix: '' },
    ...(groups !== undefined && { groups }),
    ...(uid !== undefined && { uid }),
    extra: extraIn(mappings['extra'], `${place}.extra`, errors),
    ...claimRulesIn(one['claimValidationRules'], `${at}.claimValidationRules`, errors),
    userRules: rulesIn(one['userValidationRules'], `${at}.userValidationRules`, 'user', errors),
  };
  checkEmailIsVerified(issuer, `${place}.username.expression`, errors);
  return issuer;
}

/** Many issuers let users set any email address, so `email_verified` must be checked too. */
function checkEmailIsVerified(
  { username, extra, claimRules }: OpenIdIssuer,
  at: string,
  errors: FieldErrors,
): void {
  if (!('source' in username) || !readsClaim(username, 'email')) return;
  if ([username, ...extra, ...claimRules].some((one) => readsClaim(one, 'email_verified'))) return;
  const message =
    'claims.email_verified must be used in claimMappings.username.expression or claimMappings.extra[*].valueExpression or ' +
    'claimValidationRules[*].expression when claims.email is used in claimMappings.username.expression';
  errors.invalid(at, message, username.source);
}

/** Detects `claims.name` and `claims.?name`, the only forms that kube-apiserver detects. */
function readsClaim({ source }: ClaimExpression, name: string): boolean {
  return new RegExp(String.raw`\bclaims\s*\.\s*\??\s*${name}\b`).test(source);
}

function checkUrl(url: string, at: string, errors: FieldErrors): void {
  if (url === '') return errors.required(at);
  const parts = parseUrl(url);
  if (!parts.ok) return errors.invalid(at, parts.error, url);
  if (parts.value.scheme !== 'https') errors.invalid(at, 'URL scheme must be https', url);
  if (parts.value.query !== '') errors.invalid(at, 'URL must not contain a query', url);
}

/** Returns undefined if the mapping is not specified. */
function mappingIn(value: unknown, at: string, errors: FieldErrors): ClaimMapping | undefined {
  const { claim, prefix, expression } = mapOf(value);
  if (expression !== undefined) {
    if (claim !== undefined) errors.invalid(at, "claim and expression can't both be set", '');
    if (textOf(prefix) !== '')
      errors.invalid(`${at}.prefix`, "prefix can't be set when expression is set", prefix);
    return compiled(textOf(expression), `${at}.expression`, 'claims', errors);
  }
  if (claim === undefined) return undefined;
  if (prefix === undefined) {
    const message =
      'prefix is required when claim is set. It can be set to an empty string to disable prefixing';
    errors.required(`${at}.prefix`, message);
  }
  return { claim: textOf(claim), prefix: textOf(prefix) };
}

function extraIn(value: unknown, path: string, errors: FieldErrors): OpenIdIssuer['extra'] {
  const found: (ClaimExpression & { key: string })[] = [];
  eachAt(value, path, (one, at) => {
    const key = textOf(one['key']);
    const domain = /^([^/]+)\/./.exec(key)?.[1];
    if (domain === undefined) {
      errors.invalid(`${at}.key`, 'must be a domain-prefixed path (such as "acme.io/foo")', key);
    } else if (/(^|\.)(kubernetes|k8s)\.io$/.test(domain)) {
      const message = 'k8s.io, kubernetes.io and their subdomains are reserved for Kubernetes use';
      errors.invalid(`${at}.key`, message, key);
    }
    if (key !== key.toLowerCase()) errors.invalid(`${at}.key`, 'must be lowercase', key);
    if (found.some((other) => other.key === key)) errors.duplicate(`${at}.key`, key);
    const expression = compiled(textOf(one['valueExpression']), `${at}.valueExpression`, 'claims', errors);
    if (expression !== undefined) found.push({ key, ...expression });
  });
  return found;
}

/** Splits claim validation rules into required values and expressions. */
function claimRulesIn(
  value: unknown,
  path: string,
  errors: FieldErrors,
): Pick<OpenIdIssuer, 'requiredClaims' | 'claimRules'> {
  const rules = listOf(value).map(mapOf);
  const required = rules.filter(({ claim }) => textOf(claim) !== '');
  for (const [index, { claim, expression }] of required.entries()) {
    if (expression !== undefined) errors.invalid(path, "claim and expression can't both be set", claim);
    if (required.findIndex((other) => other['claim'] === claim) < index) errors.duplicate(path, claim);
  }
  for (const { claim, requiredValue } of rules) {
    if (textOf(claim) === '' && textOf(requiredValue) !== '')
      errors.invalid(path, "requiredValue can't be set when expression is set", requiredValue);
  }
  return {
    requiredClaims: Object.fromEntries(
      required.map(({ claim, requiredValue }) => [textOf(claim), textOf(requiredValue)]),
    ),
    claimRules: rulesIn(
      rules.filter((rule) => !required.includes(rule)),
      path,
      'claims',
      errors,
    ),
  };
}

function rulesIn(
  value: unknown,
  path: string,
  of: 'claims' | 'user',
  errors: FieldErrors,
): readonly ClaimRule[] {
  const rules: ClaimRule[] = [];
  eachAt(value, path, (rule, at) => {
    const expression = compiled(textOf(rule['expression']), `${at}.expression`, of, errors);
    if (expression !== undefined) rules.push({ ...expression, message: textOf(rule['message']) });
  });
  return rules;
}

function compiled(
  source: string,
  at: string,
  of: 'claims' | 'user',
  errors: FieldErrors,
): ClaimExpression | undefined {
  if (source === '') {
    errors.required(at);
    return undefined;
  }
  const program = compileClaimExpression(source, of);
  if (program.ok) return { source, program: program.value };
  errors.invalid(at, `compilation failed: ${program.error}`, source);
  return undefined;
}
