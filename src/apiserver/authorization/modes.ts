import { must } from '../../base/assert.ts';
import type { RegistryLookup } from '../registry/registry-lookup.ts';
import type { Authorizer } from './authorizer.ts';
import { NodeAuthorizer } from './node/node-authorizer.ts';
import { RbacAuthorizer } from './rbac/rbac-authorizer.ts';
import type { RuleResolver } from './rbac/rule-resolver.ts';

/** The values of `--authorization-mode`. */
const modes = ['AlwaysAllow', 'AlwaysDeny', 'Node', 'RBAC', 'Webhook'] as const;

export type AuthorizationMode = (typeof modes)[number];

export function isAuthorizationMode(name: string): name is AuthorizationMode {
  return (modes as readonly string[]).includes(name);
}

const everything = { verbs: ['*'], apiGroups: ['*'], resources: ['*'] } as const;
const everyPath = { verbs: ['*'], nonResourceURLs: ['*'] } as const;

/** Allows everything for `system:masters`, so that administrators cannot be locked out. */
const privilegedGroup: Authorizer = {
  authorize: ({ user }) => ({
    decision: user.groups.includes('system:masters') ? 'allow' : 'no-opinion',
    reason: '',
  }),
};

/**
 * Lets `system:monitoring` read /metrics while the RBAC rules are unknown, as after a restart without a quorum. Its
 * bootstrap binding grants the same once the rules are loaded.
 */
function monitoringWithoutStore(rules: RuleResolver): Authorizer {
  return {
    authorize(attributes) {
      const isAllowed =
        attributes.type === 'path' &&
        attributes.path === '/metrics' &&
        attributes.user.groups.includes('system:monitoring') &&
        !rules.isLoaded;
      return { decision: isAllowed ? 'allow' : 'no-opinion', reason: '' };
    },
  };
}

const alwaysAllow: Authorizer = {
  authorize: () => ({ decision: 'allow', reason: '' }),
  rulesFor: () => ({ rules: [everything, everyPath], incomplete: false, error: '' }),
};

const alwaysDeny: Authorizer = {
  authorize: () => ({ decision: 'no-opinion', reason: 'Everything is forbidden.' }),
};

/** Creates the authorizers for these modes, in order. `webhook` implements the `Webhook` mode. */
export function createAuthorizers(
  enabled: readonly AuthorizationMode[],
  rules: RuleResolver,
  registries: RegistryLookup,
  webhook?: Authorizer,
): readonly Authorizer[] {
  const create: Readonly<Record<AuthorizationMode, () => Authorizer>> = {
    AlwaysAllow: () => alwaysAllow,
    AlwaysDeny: () => alwaysDeny,
    Node: () => new NodeAuthorizer(registries),
    RBAC: () => new RbacAuthorizer(rules),
    Webhook: () => must(webhook, 'the Webhook authorization mode requires a webhook'),
  };
  const fallback = enabled.includes('RBAC') ? [monitoringWithoutStore(rules)] : [];
  return [privilegedGroup, ...enabled.map((mode) => create[mode]()), ...fallback];
}
