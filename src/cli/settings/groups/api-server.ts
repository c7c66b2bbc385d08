/** The audit and OpenID Connect flags of `drydock apiserver`, as settings of a server. */

import type { ConfiguredApiServer } from '../../../cluster/server/control-plane.ts';
import { tokenIssuerOf } from '../../../cluster/settings.ts';
import { usageError } from '../../../host/options.ts';
import { flagGroups, type ApiServerFlags } from '../../flags/apiserver/flag-table.ts';
import type { Flag } from '../../flags/flag.ts';
import { camelCase, group, list, optional, type Setting } from '../setting.ts';
import { boolean, choice, duration, integer, path, text, time, type ValueType } from '../value-types.ts';
import { admission } from './admission.ts';

const allFlags = flagGroups.flatMap(({ flags }): readonly Flag[] => flags);
const flags = allFlags.filter(
  ({ name, ignored, acceptedValue }) =>
    /^(audit-|oidc-|authentication-config$)/.test(name) &&
    (ignored === undefined || acceptedValue !== undefined),
);

function typeOf({ name, kind, choices, acceptedValue }: Flag): ValueType<unknown> {
  if (choices !== undefined) return choice('name', acceptedValue === undefined ? choices : [acceptedValue]);
  if (kind === 'switch') return boolean;
  if (kind === 'count') return integer(0, 2 ** 31);
  // The only such flag is --audit-log-maxage.
  if (kind === 'time') return time('days', 0, 1_000_000);
  // The code that reads the flags expects the text of a duration.
  if (kind === 'duration')
    return { ...duration, parse: (value) => (duration.parse(value) === undefined ? undefined : value) };
  if (!/-(file|path|config)$/.test(name)) return text('text');
  const file = path('file');
  return {
    ...file,
    resolvePaths: (value, directory) => (value === '-' ? value : file.resolvePaths!(value, directory)),
  };
}

function settingOf(flag: Flag): Setting {
  const help = flag.default === undefined ? flag.help : `${flag.help} (default: ${flag.default})`;
  if (flag.kind === 'list') {
    const pairs = flag.name === 'oidc-required-claim' && { pairSeparator: '=' };
    return list(typeOf(flag), help.replace('; repeatable', ''), { ...pairs });
  }
  return { ...optional(typeOf(flag), help), ...(flag.kind === 'switch' && { kind: 'toggle' }) };
}

export const apiServer = group(
  'Audit and authentication',
  {
    ...Object.fromEntries(flags.map((flag) => [flag.name, settingOf(flag)])),
    'kube-apiserver-arg': list(text('name=value'), 'one of the API server flags above, written as in k3s', {
      forwards: Object.fromEntries(
        [...flags.map(({ name }) => name), ...Object.keys(admission.settings)].map((name) => [name, name]),
      ),
    }),
  },
  async (
    values,
    { sourceOf, warn },
  ): Promise<{ readonly openApiServerOptions?: () => ConfiguredApiServer }> => {
    const given = flags.map(({ name }) => name).filter((name) => sourceOf(name) !== undefined);
    if (given.length === 0) return {};
    const valueOf = ({ name, default: fallback }: Flag): unknown => {
      const value = (values as Readonly<Record<string, unknown>>)[camelCase(name)];
      if (!given.includes(name)) return fallback;
      return typeof value === 'boolean' ? value : String(value) || fallback;
    };
    return readOptions(
      Object.fromEntries(allFlags.map((flag) => [flag.name, valueOf(flag)])) as ApiServerFlags,
      given,
      warn,
    );
  },
);

async function readOptions(
  values: ApiServerFlags,
  given: readonly string[],
  warn: (warning: string) => void,
): Promise<{ readonly openApiServerOptions: () => ConfiguredApiServer }> {
  const { checkAuditLog, readAudit } = await import('../../flags/apiserver/audit.ts');
  const { readAuthentication } = await import('../../flags/apiserver/authentication.ts');
  const auditFlag = given.find((name) => name.startsWith('audit-'));
  if (auditFlag !== undefined && values['audit-policy-file'] === undefined)
    throw usageError(`--${auditFlag} requires --audit-policy-file, which selects the events to record`);
  const log = values['audit-log-path']?.toString();
  const warning = await checkAuditLog(values);
  if (warning !== undefined) warn(warning);
  // Validate with standard output in place of the log, because opening the log creates it.
  readAudit({ ...values, 'audit-log-path': log && '-' });
  const authentication = readAuthentication(values, [tokenIssuerOf()]);
  const { anonymousAuth } = authentication;
  if (anonymousAuth !== true && (anonymousAuth === false || !anonymousAuth.has(clusterInfoPath))) {
    throw usageError(
      `invalid --authentication-config: hosts could not join: enable anonymous requests, at least for the path ${clusterInfoPath}`,
    );
  }
  return { openApiServerOptions: () => ({ ...authentication, ...readAudit(values) }) };
}

const clusterInfoPath = '/api/v1/namespaces/kube-public/configmaps/cluster-info';
