import type { PolicyRule } from '../../../../api/types/rbac.ts';

/**
 * Parses roles from a compact format: a role's name, followed by one indented line per rule.
 *
 * - `VERBS GROUPS RESOURCES [NAMES]`, where `core` is the core API group
 * - `VERBS paths PATHS`, for non-resource URLs
 * - `events`, for the permissions needed to record events
 *
 * `read` and `write` abbreviate the corresponding verbs.
 */
export function parseRoles(text: string): ReadonlyMap<string, readonly PolicyRule[]> {
  const roles = new Map<string, readonly PolicyRule[]>();
  for (const block of text.trim().split(/\n(?! )/)) {
    const [name = '', ...lines] = block.split('\n');
    roles.set(name, lines.map(ruleOf));
  }
  return roles;
}

const verbsOf: Readonly<Record<string, string>> = {
  read: 'get,list,watch',
  write: 'create,delete,deletecollection,patch,update',
};

function ruleOf(line: string): PolicyRule {
  const text = line.trim() === 'events' ? 'create,patch,update core,events.k8s.io events' : line.trim();
  const [verbWord = '', groups = '', targets = '', names] = text.split(' ');
  const verbs = (verbsOf[verbWord] ?? verbWord).split(',');
  if (groups === 'paths') return { verbs, nonResourceURLs: targets.split(',') };
  return {
    verbs,
    apiGroups: groups.split(',').map((group) => (group === 'core' ? '' : group)),
    resources: targets.split(','),
    ...(names !== undefined && { resourceNames: names.split(',') }),
  };
}
