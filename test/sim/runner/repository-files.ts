import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';

import { formatYaml } from '../../../src/api/yaml/format.ts';
import { ObjectCatalog } from '../../../sim/manifests/object-catalog.ts';
import { readerFindings } from '../../../sim/application/input-checks/reader-findings.ts';
import { fileReader } from '../../../sim/runner/rendering/manifest-files.ts';

export const object = (apiVersion, kind, name, fields = {}, annotations = undefined) => ({
  apiVersion,
  kind,
  metadata: { name, ...(annotations && { annotations }) },
  ...fields,
});
export const settings = (name, data = {}, annotations = undefined) =>
  object('v1', 'ConfigMap', name, { data }, annotations);
export const podSpec = (container = {}) => ({
  selector: { matchLabels: { app: 'web' } },
  template: {
    metadata: { labels: { app: 'web' } },
    spec: { containers: [{ name: 'web', image: 'web:1', ...container }] },
  },
});
export const repoURL = 'https://example.com/shop/deploy.git';
export const application = (name, source, spec = {}, annotations = undefined) =>
  object(
    'argoproj.io/v1alpha1',
    'Application',
    name,
    { spec: { source: { repoURL, ...source }, destination: { namespace: name }, ...spec } },
    annotations,
  );

/** Writes texts and objects into a new repository, and returns its root. */
export function repository(files): string {
  const parent = mkdtempSync(join(tmpdir(), 'repository-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  for (const [name, content] of Object.entries({ '.git/HEAD': '', ...files })) {
    const file = join(parent, 'root', name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(
      file,
      typeof content === 'string'
        ? content
        : [content]
            .flat()
            .map((one) => formatYaml(one))
            .join('\n---\n'),
    );
  }
  return join(parent, 'root');
}

/** Loads an item as `sim test` does. */
export function loadFrom(root, item = { file: 'cluster' }, host = {}, options = {}) {
  const catalog = new ObjectCatalog(
    { readFile: fileReader(root, host), directory: '' },
    { hasStandIns: true, hookTimeoutMillis: 1000, ...options },
  );
  const added = catalog.add([{ item, locate: () => '' }]);
  if (!added.ok) throw new Error(added.error[0].text);
  const manifests = added.value.filter((one) => one.object.kind !== 'Namespace');
  return {
    catalog,
    manifests,
    names: manifests.map(({ object: { metadata } }) => `${metadata.namespace ?? ''}/${metadata.name}`),
    gaps: Object.fromEntries(catalog.unsimulated.map(({ name, reason }) => [name, reason])),
    found: Object.fromEntries(
      readerFindings(catalog.report, undefined, false).map(({ id, message }) => [id, message]),
    ),
    notices: catalog.notices.join('\n'),
  };
}
