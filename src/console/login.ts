import { ApiError, isApiError } from '../api/meta/status.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { ApiClient, ResourceRef } from '../client/api-client.ts';
import { element } from '../page/element.ts';
import { NetworkError } from '../platform/errors.ts';

interface SelfSubjectReview extends ApiObject {
  readonly status?: { readonly userInfo?: { readonly username?: string } };
}

const selfSubjectReviews: ResourceRef<SelfSubjectReview> = {
  group: 'authentication.k8s.io',
  version: 'v1',
  resource: 'selfsubjectreviews',
  kind: 'SelfSubjectReview',
  namespaced: false,
};

/** Returns the user that the client's token belongs to. Rejects with ApiError or NetworkError. */
async function userOf(client: ApiClient): Promise<string> {
  const review = {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'SelfSubjectReview',
    metadata: { name: '' },
  };
  const { status } = await client.resource(selfSubjectReviews).create(review);
  return status?.userInfo?.username ?? '';
}

/**
 * Prompts for a token until the server accepts one. `saved`, the token stored for this tab, is tried first.
 */
export async function login(
  clientOf: (token: string) => ApiClient,
  saved: string,
): Promise<{ readonly token: string; readonly user: string }> {
  let problem = '';
  for (let token = saved; ; token = await promptForToken(problem)) {
    if (token === '') continue;
    try {
      const user = await userOf(clientOf(token));
      return { token, user };
    } catch (error) {
      if (isApiError(error, 'Unauthorized')) problem = 'This token is invalid or has expired.';
      else if (error instanceof ApiError || error instanceof NetworkError) problem = `${error.message}.`;
      else throw error;
    }
  }
}

function promptForToken(problem: string): Promise<string> {
  return new Promise((resolve) => {
    const token = element('input', {
      id: 'token',
      type: 'password',
      autocomplete: 'off',
      spellcheck: false,
      required: true,
    });
    const form = element(
      'form',
      {
        onsubmit: (event: Event) => {
          event.preventDefault();
          resolve(token.value.trim());
        },
      },
      element('label', { htmlFor: 'token' }, 'Token'),
      token,
      element('p', { role: 'alert', className: 'problem', hidden: problem === '' }, problem),
      element('button', { type: 'submit' }, 'Open the console'),
    );
    document.body.replaceChildren(
      element(
        'section',
        { id: 'login' },
        element('h1', {}, 'drydock'),
        element(
          'p',
          { className: 'note' },
          'The console shows what your token may read. The token is stored only in this tab.',
        ),
        form,
        element(
          'p',
          { className: 'note' },
          'On a cluster host, ',
          element('code', {}, 'drydock console'),
          ' creates a read-only token. ',
          element('code', {}, 'kubectl create token'),
          ' creates a token for any service account.',
        ),
      ),
    );
    token.focus();
  });
}
