/** Limits the console to one namespace, for a token that may not read all of them. */

import { isApiError } from '../api/meta/status.ts';
import type { ApiClient } from '../client/api-client.ts';
import { pods } from '../client/resources.ts';
import { element } from '../page/element.ts';

const parameter = 'namespace';

/** Returns the namespace of the page's URL, or else that of the user's service account if the user needs one. */
export async function chooseNamespace(client: ApiClient, user: string): Promise<string | undefined> {
  const chosen = new URLSearchParams(location.search).get(parameter) ?? '';
  if (chosen !== '') return chosen;
  const failure: unknown = await client
    .resource(pods)
    .list({ limit: 1 })
    .catch((error: unknown) => error);
  if (!isApiError(failure, 'Forbidden')) return undefined;
  return /^system:serviceaccount:([^:]+):/.exec(user)?.[1] ?? 'default';
}

/** Returns the field in which the user chooses another namespace, which loads the page again. */
export function namespaceField(namespace: string): HTMLElement {
  const field = element('input', {
    id: 'namespace',
    value: namespace,
    size: 12,
    title: 'namespace',
    'aria-label': 'namespace',
    onchange: () => void (location.search = `${parameter}=${encodeURIComponent(field.value.trim())}`),
  });
  return field;
}
