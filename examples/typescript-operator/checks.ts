// An extension with a checker and an action for Sites.

import type { Action, Checker } from 'drydock/sim';

const sites = { group: 'example.com', version: 'v1', resource: 'sites', kind: 'Site', namespaced: true };

export const checkers = {
  /** At the end of a run, each Site owns as many ConfigMaps as it has pages. */
  'pages-match': (): Checker => ({
    finish(_atMillis, state) {
      const maps = state.list({ group: '', kind: 'ConfigMap' });
      for (const { metadata, spec } of state.list(sites)) {
        const pages = maps.filter((map) => map.metadata.ownerReferences?.[0]?.uid === metadata.uid).length;
        if (pages !== spec?.['pages'])
          return `Site ${metadata.name} has ${pages} of ${spec?.['pages']} pages`;
      }
      return undefined;
    },
  }),
};

export const actions = {
  /** `resize: 3` sets the pages of the Site blog. */
  resize: {
    schema: { type: 'integer', minimum: 0 },
    isOperation: true,
    async perform(pages, { api, retry }) {
      const options = { type: 'merge', namespace: 'default' } as const;
      await retry(() => api.resource(sites).patch('blog', { spec: { pages } }, options));
    },
  } satisfies Action<number>,
};
