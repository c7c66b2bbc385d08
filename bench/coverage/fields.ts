/** Finds the supported fields that no scenario has set. */

import { isMap, mapOf } from '../../src/api/formats/json.ts';
import type { Resource } from '../../src/api/meta/resource.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';
import type { Struct } from '../../src/api/schema/schema.ts';
import { fieldsOf, type FieldNode } from '../../sim/swarm/component/objects/fields.ts';

/** A field counts once for its type, wherever that type occurs. */
export class FieldCoverage {
  readonly #kinds = new Set<Resource>();
  readonly #seen = new Set<FieldNode['field']>();

  /** Records the manifests, creations and patches in any part of a scenario. */
  add(part: unknown): void {
    if (typeof part !== 'object' || part === null) return;
    const { resource, object, patch, kind, metadata } = mapOf(part);
    const body = metadata === undefined ? (patch ?? object) : part;
    const found =
      isMap(body) && builtinResources.find((one) => one.resource === resource || one.kind === kind);
    if (!found) return Object.values(part).forEach((child) => this.add(child));
    this.#kinds.add(found);
    this.#record(fieldsOf(found.schema), body);
  }

  /** Returns the missing fields of the kinds that occurred, without the fields below them. */
  missingFields(): string[] {
    const missingIn = (struct: Struct, nodes: readonly FieldNode[]): string[] =>
      nodes.flatMap(({ field, item, children, size }) => {
        if (size === 0) return [];
        if (!this.#seen.has(field)) return [`${struct.name}.${field.name}`];
        return item.kind === 'struct' ? missingIn(item.struct, children) : [];
      });
    return [
      ...new Set([...this.#kinds].flatMap(({ schema }) => missingIn(schema, fieldsOf(schema)))),
    ].toSorted();
  }

  render(): string {
    const missing = new Set(builtinResources.map(({ kind }) => kind));
    for (const { kind } of this.#kinds) missing.delete(kind);
    return [
      `Kinds that no scenario contained: ${[...missing].toSorted().join(', ') || 'none'}.`,
      `Supported fields of the other kinds that were never generated: ${this.missingFields().join(', ') || 'none'}.`,
    ].join('\n');
  }

  #record(nodes: readonly FieldNode[], struct: unknown): void {
    for (const { field, children } of nodes) {
      const value = mapOf(struct)[field.name];
      if (value === undefined || value === null) continue;
      this.#seen.add(field);
      for (const item of field.type.kind === 'map' ? Object.values(value) : [value].flat())
        this.#record(children, item);
    }
  }
}
