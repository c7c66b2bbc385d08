import { resourceOf } from '../../src/api/custom/custom-resource.ts';
import { listOf, mapOf, textOf } from '../../src/api/formats/json.ts';
import { customResourceDefinitions } from '../../src/api/kinds/customresourcedefinitions.ts';
import { errorIn } from '../../src/api/manifests/manifest-check.ts';
import type { ManifestError } from '../../src/api/manifests/manifest.ts';
import { apiVersionOf, splitGroupVersion, type Resource } from '../../src/api/meta/resource.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';
import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { nearest, suggestion } from '../../src/base/nearest.ts';
import { err, ok, type Result } from '../../src/base/result.ts';

/** The resources that the API server serves once the given CustomResourceDefinitions exist. */
export class Kinds {
  readonly #resources: readonly Resource[];

  constructor(resources: readonly Resource[] = builtinResources) {
    this.#resources = resources;
  }

  /** Returns these kinds and those of a valid definition, which replaces an earlier version of itself. */
  withDefinition(definition: NewObject<ApiObject>): Kinds {
    const defaulted = mapOf(customResourceDefinitions.strategy.applyDefaults(definition as ApiObject));
    const added = listOf(mapOf(defaulted['spec'])['versions'])
      .map(mapOf)
      .filter(({ served }) => served === true)
      .map(({ name }) => resourceOf({ ...defaulted, status: {} }, textOf(name)));
    const others = this.#resources.filter(
      ({ resource, group }) => `${resource}.${group}` !== definition.metadata.name,
    );
    return new Kinds([...others, ...added]);
  }

  /** Returns the resource of an object's `apiVersion` and `kind`. */
  resourceOf(object: NewObject<ApiObject>): Result<Resource, ManifestError> {
    const { apiVersion, kind } = object;
    const sameKind = this.#resources.filter((one) => one.kind === kind);
    const found = sameKind.find((one) => apiVersionOf(one) === apiVersion);
    if (found !== undefined) return ok(found);
    const { group } = splitGroupVersion(apiVersion);
    const inGroup = this.#resources.filter((one) => one.group === group);
    const isCustom = group.includes('.') && inGroup.every((one) => one.isCustom === true);
    const other = sameKind.find((one) => one.group === group) ?? (isCustom ? undefined : sameKind[0]);
    if (other !== undefined) {
      const served = apiVersionOf(other);
      // Without a cluster, Helm also offers removed versions to a chart.
      const forCharts =
        'If this is the output of `helm template`, test the chart itself, which may then choose that version';
      const isOlder = other.group === group || group === 'extensions';
      const why = `there is no ${kind} in ${apiVersion}; write apiVersion: ${served}${isOlder ? `. ${forCharts}` : ''}`;
      return err(errorIn(object, ['apiVersion'], why));
    }
    const why = isCustom
      ? `no CustomResourceDefinition defines this kind in ${group}; add the definition (for a chart, with \`helm template --include-crds\`) or remove the object`
      : `the API server does not serve this kind in ${apiVersion}; correct the kind or remove the object`;
    const names = (isCustom ? inGroup : this.#resources).map((one) => one.kind);
    return err(errorIn(object, ['kind'], `${why}${suggestion(kind, names)}`));
  }

  /** Reports whether an object belongs to a system that the cluster lacks, as opposed to being misspelled. */
  isForeign(object: NewObject<ApiObject>): boolean {
    const { group } = splitGroupVersion(object.apiVersion);
    const groups = this.#resources.filter(({ kind }) => kind === object.kind).map((one) => one.group);
    return group.includes('.') && !this.hasGroupOf(object) && nearest(group, groups, 2) === undefined;
  }

  hasGroupOf({ apiVersion }: NewObject<ApiObject>): boolean {
    const { group } = splitGroupVersion(apiVersion);
    return this.#resources.some((one) => one.group === group);
  }

  /** Finds a resource by a name that kubectl accepts, such as `deployment`, `deploy` or `widgets.example.com`. */
  named(word: string): Resource | undefined {
    const wanted = word.toLowerCase();
    return this.#resources.find(({ kind, singular, resource, shortNames, group }) =>
      [kind.toLowerCase(), singular, resource, ...shortNames].some(
        (name) => name === wanted || `${name}.${group}` === wanted,
      ),
    );
  }

  get singularNames(): readonly string[] {
    return this.#resources.map(({ singular }) => singular);
  }
}

export function isDefinition({ apiVersion, kind }: NewObject<ApiObject>): boolean {
  return kind === customResourceDefinitions.kind && apiVersion === apiVersionOf(customResourceDefinitions);
}
