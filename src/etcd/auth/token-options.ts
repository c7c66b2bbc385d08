import type { Clock } from '../../platform/clock.ts';
import type { OpenTokenSigner } from '../../platform/credentials.ts';
import type { Random } from '../../platform/random.ts';
import { SignedTokens } from './signed-tokens.ts';
import { SimpleTokens, type TokenMember } from './simple-tokens.ts';
import type { TokenProvider } from './token-provider.ts';

const jwtTtlSecondsDefault = 300;

export interface TokenOptions {
  /** etcd's `--auth-token`: `simple`, or `jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m`. */
  readonly authToken: string;
  /** The lifetime of simple tokens. */
  readonly ttlSeconds: number;
  /** Reads a key file as text. Throws an error with a user-facing message. */
  readonly readFile: (path: string) => string;
  /** Absent on platforms that cannot sign tokens, which then support only `simple`. */
  readonly openSigner?: OpenTokenSigner;
}

/** Reports an invalid `--auth-token` value. */
export class TokenOptionsError extends Error {
  override readonly name = 'TokenOptionsError';
}

/**
 * Creates the token provider that `options.authToken` specifies.
 *
 * @throws TokenOptionsError, or the error of `readFile`
 */
export async function openTokenProvider(
  member: TokenMember,
  platform: { readonly clock: Clock; readonly random: Random },
  options: TokenOptions,
): Promise<TokenProvider> {
  const [type = '', ...pairs] = options.authToken.split(',');
  const settings = readPairs(options.authToken, pairs);
  if (type === 'simple') return new SimpleTokens(member, platform, options.ttlSeconds);
  if (type !== 'jwt' || options.openSigner === undefined) {
    throw new TokenOptionsError(
      `auth: invalid auth options: unknown token type "${type}": expected simple or jwt`,
    );
  }
  const read = (name: string): string | undefined => {
    const path = settings.get(name);
    return path === undefined || path === '' ? undefined : options.readFile(path);
  };
  const keys = { publicKey: read('pub-key'), privateKey: read('priv-key') };
  const signer = await options
    .openSigner({ signMethod: settings.get('sign-method') ?? '', ...keys })
    .catch((error: Error) => {
      throw new TokenOptionsError(error.message, { cause: error });
    });
  return new SignedTokens(signer, platform.clock, parseTtlSeconds(settings.get('ttl')));
}

function readPairs(text: string, pairs: readonly string[]): ReadonlyMap<string, string> {
  const settings = new Map<string, string>();
  for (const pair of pairs) {
    const [name = '', value, ...rest] = pair.split('=');
    if (value === undefined || rest.length > 0) {
      throw new TokenOptionsError(`auth: invalid auth options: "${pair}" in ${text}: expected NAME=VALUE`);
    }
    if (settings.has(name))
      throw new TokenOptionsError(`auth: invalid auth options: ${name} is given twice in ${text}`);
    settings.set(name, value);
  }
  return settings;
}

const secondsOfUnit: Readonly<Record<string, number>> = {
  h: 3600,
  m: 60,
  s: 1,
  ms: 0.001,
  us: 1e-6,
  ns: 1e-9,
};

/** Parses a Go duration such as `5m` or `1h30m` into seconds. */
function parseTtlSeconds(text: string | undefined): number {
  if (text === undefined || text === '') return jwtTtlSecondsDefault;
  if (!/^(\d+(\.\d+)?(h|ms|m|us|ns|s))+$/.test(text)) {
    throw new TokenOptionsError(
      `auth: invalid auth options: ttl=${text}: expected a duration such as 5m or 1h30m`,
    );
  }
  let seconds = 0;
  for (const [, count, unit] of text.matchAll(/(\d+(?:\.\d+)?)(h|ms|m|us|ns|s)/g)) {
    seconds += Number(count) * secondsOfUnit[unit!]!;
  }
  return seconds;
}
