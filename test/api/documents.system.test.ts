import { describe, expect, it } from 'vitest';

import {
  aggregatedDiscovery,
  apiGroup,
  apiGroupList,
  apiResourceList,
  apiVersions,
} from '../../src/api/meta/discovery.ts';
import { describedPaths, descriptionOf } from '../../src/api/openapi/descriptions.ts';
import { groupVersionPath } from '../../src/api/openapi/names.ts';
import { openApiV2, openApiV3Document, openApiV3Paths } from '../../src/api/openapi/openapi.ts';
import { entriesOf } from './openapi-outline.ts';
import type { Resource } from '../../src/api/meta/resource.ts';
import { allStructs } from '../../src/api/schema/library.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';
import { requires } from '../requirements.ts';
import { describeRecorded, recordedJson } from './recorded.ts';

interface Served {
  readonly name: string;
  readonly storageVersionHash?: string;
}

describeRecorded('discovery', () => {
  it('lists each served resource of /api/v1 as kube-apiserver does', () => {
    const real = new Map(
      (recordedJson('recorded/golden/api-v1.json') as { resources: Served[] }).resources.map((one) => [
        one.name,
        one,
      ]),
    );
    const ours = apiResourceList(builtinResources, '', 'v1') as { readonly resources: readonly Served[] };
    expect(ours.resources.length).toBeGreaterThan(9);
    for (const one of ours.resources) {
      expect(one).toEqual(real.get(one.name));
    }
  });

  it('matches kube-apiserver in aggregated discovery', () => {
    interface Aggregated {
      readonly items: readonly {
        readonly metadata: unknown;
        readonly versions: readonly {
          readonly resources: readonly { resource: string; subresources?: { subresource: string }[] }[];
        }[];
      }[];
    }
    for (const root of ['api', 'apis'] as const) {
      const real = recordedJson(`recorded/golden/${root}-aggregated-v2.json`) as Aggregated;
      const ours = aggregatedDiscovery(builtinResources, root) as unknown as Aggregated;
      for (const item of ours.items) {
        const same = real.items.find((one) => JSON.stringify(one.metadata) === JSON.stringify(item.metadata));
        for (const resource of item.versions[0]!.resources) {
          const expected = same?.versions[0]!.resources.find((one) => one.resource === resource.resource);
          const names = new Set(resource.subresources?.map((one) => one.subresource));
          const { subresources, ...rest } = expected!;
          const kept = subresources?.filter((one) => names.has(one.subresource)) ?? [];
          expect(resource).toEqual(kept.length === 0 ? rest : { ...rest, subresources: kept });
        }
      }
    }
  });

  it('uses the storage key prefixes of kube-apiserver', requires('request-recordings'), () => {
    const { items } = recordedJson('resources.json') as {
      items: { gv: string; resource: string; etcd?: string }[];
    };
    for (const one of builtinResources) {
      const groupVersion = one.group === '' ? one.version : `${one.group}/${one.version}`;
      const real = items.find((item) => item.gv === groupVersion && item.resource === one.resource);
      expect(`${one.storagePrefix}/`).toBe(real?.etcd);
    }
  });

  it('has the table columns of kube-apiserver', requires('request-recordings'), () => {
    const { items } = recordedJson('columns.json') as {
      items: { kind: string; columns: [string, string | null, number][] }[];
    };
    for (const one of builtinResources) {
      const groupVersion = one.group === '' ? one.version : `${one.group}/${one.version}`;
      const real = items.find((item) => item.kind === `${groupVersion}/${one.kind}`);
      if (real === undefined) continue;
      expect(one.columns.map((column) => [column.name, column.priority])).toEqual(
        real.columns.map(([name, , priority]) => [name, priority]),
      );
      for (const [index, [, type]] of real.columns.entries()) {
        if (type !== null) expect(one.columns[index]?.type).toBe(type);
      }
    }
  });

  it('accepts the field selectors of kube-apiserver', requires('request-recordings'), () => {
    const { items } = recordedJson('fieldselectors.json') as { items: { kind: string; fields: string[] }[] };
    for (const one of builtinResources) {
      const real = items.find(
        (item) => item.kind === `${one.group === '' ? '' : `${one.group}/`}${one.version}/${one.kind}`,
      );
      // The recording lists a field label for ReplicaSets, but requests that use it are rejected.
      const fields = one.resource === 'replicasets' ? [] : (real?.fields ?? []);
      expect(one.selectableFields.toSorted()).toEqual(fields.toSorted());
    }
  });
});

describeRecorded('groups', () => {
  it('are derived from the resources, in the order of kube-apiserver', () => {
    expect(apiVersions('10.0.0.1:6443')).toMatchObject({ versions: ['v1'] });
    const served = new Set(builtinResources.map((one) => one.group));
    const real = recordedJson('recorded/golden/apis.json') as { groups: { name: string }[] };
    expect(apiGroupList(builtinResources)['groups']).toEqual(
      real.groups.filter(({ name }) => served.has(name)),
    );
    expect(apiGroup(builtinResources, 'example.com')).toBeUndefined();
    expect(apiResourceList(builtinResources, 'example.com', 'v1')).toBeUndefined();
  });
});

describe('OpenAPI', () => {
  interface Document {
    readonly paths: Record<
      string,
      Record<string, { parameters: { name: string }[]; 'x-kubernetes-group-version-kind': unknown }>
    >;
    readonly components: { readonly schemas: Record<string, unknown> };
  }

  const documentOf = (path: string, resources = builtinResources) => {
    const outline = openApiV3Document(
      resources.filter((one) => groupVersionPath(one) === path),
      path,
    );
    return (
      outline && { paths: entriesOf(outline.paths), components: { schemas: entriesOf(outline.schemas) } }
    );
  };

  it('advertises fieldValidation on PATCH, which kubectl checks for', () => {
    const document = documentOf('api/v1') as unknown as Document;
    const { patch } = document.paths['/api/v1/namespaces/{namespace}/pods/{name}']!;
    expect(patch?.['x-kubernetes-group-version-kind']).toEqual({ group: '', kind: 'Pod', version: 'v1' });
    expect(patch?.parameters.map((one) => one.name)).toContain('fieldValidation');
  });

  it('has no dangling references', () => {
    for (const path of ['api/v1', 'apis/coordination.k8s.io/v1', 'apis/discovery.k8s.io/v1']) {
      const document = documentOf(path) as unknown as Document;
      const references = [...JSON.stringify(document).matchAll(/"\$ref":"#\/components\/schemas\/([^"]+)"/g)];
      expect(references.length).toBeGreaterThan(10);
      for (const [, name] of references) expect(document.components.schemas).toHaveProperty([name!]);
    }
    const { paths, schemas } = openApiV2(builtinResources);
    const definitions = entriesOf(schemas);
    const references = JSON.stringify([entriesOf(paths), definitions]).matchAll(
      /"\$ref":"#\/definitions\/([^"]+)"/g,
    );
    for (const [, name] of references) expect(definitions).toHaveProperty([name!]);
  });

  it('has a document for each group, each group version and the discovery endpoints', () => {
    const paths = openApiV3Paths(builtinResources);
    for (const { group, version } of builtinResources) {
      expect(paths).toContain(groupVersionPath({ group, version }));
      if (group !== '') expect(paths).toContain(`apis/${group}`);
    }
    for (const path of paths) {
      const { paths: operations } = documentOf(path) as unknown as Document;
      expect(Object.keys(operations)[0], path).toMatch(new RegExp(`^/${path}/`));
    }
    expect(documentOf('apis/example.com/v1')).toBeUndefined();
  });

  it('publishes custom resources with the schema of their CRD', () => {
    const widgets: Resource = {
      ...builtinResources[0]!,
      group: 'lab.example.com',
      kind: 'Widget',
      resource: 'widgets',
      subresources: [],
      isCustom: true,
      publishedSchema: { type: 'object', properties: { size: { type: 'integer' } } },
    };
    const document = documentOf('apis/lab.example.com/v1', [widgets]) as unknown as Document;
    expect(document.components.schemas['com.example.lab.v1.Widget']).toMatchObject({
      properties: { size: { type: 'integer' }, metadata: {} },
      'x-kubernetes-group-version-kind': [{ group: 'lab.example.com', kind: 'Widget', version: 'v1' }],
    });
    expect(openApiV3Paths([widgets])).not.toContain('apis/lab.example.com');
  });
});

describe('descriptions', () => {
  it('refer only to existing types and fields', () => {
    const structs = new Map(allStructs().map((struct) => [struct.name, struct]));
    for (const path of describedPaths()) {
      if (path.startsWith('.')) continue;
      const dot = path.lastIndexOf('.');
      const type = structs.get(path) ?? structs.get(path.slice(0, dot));
      expect(type, path).toBeDefined();
      if (!structs.has(path)) expect([...type!.byName.keys()], path).toContain(path.slice(dot + 1));
    }
  });

  it('describe pods for kubectl explain', () => {
    expect(descriptionOf('v1.Pod')).toContain('A group of containers');
    expect(descriptionOf('v1.PodSpec.containers')).toContain('runs');
    expect(descriptionOf('apps/v1.Deployment.metadata')).toBe(descriptionOf('v1.Pod.metadata'));
  });
});
