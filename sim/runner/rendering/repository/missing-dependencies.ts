/**
 * Lets a chart render without the unavailable dependencies that its values disable. Each is replaced by a stub that
 * renders one marker, so that Helm itself evaluates the conditions and tags.
 *
 * Invariant: no output is returned if a stub is enabled.
 */

import { join } from 'node:path';

import type { Document } from '../../../manifests/rendering.ts';
import { SetupError, type Files } from './tools.ts';

const stubVersion = '0.0.0';

export class MissingDependencies {
  /** Why each chart is unavailable, by the name of its marker. */
  readonly #errors = new Map<string, Error>();

  /** Adds the stub of the chart `name` to the chart in the directory `parent` of `files`, and returns its version. */
  add(files: Files, parent: string, name: string, error: Error): string {
    const marker = `drydock-missing-chart-${Buffer.from(join(parent, name)).toString('hex')}`;
    const directory = join(
      parent,
      'charts',
      `missing-${[...this.#errors.set(marker, error).keys()].indexOf(marker)}`,
    );
    files.set(
      join(directory, 'Chart.yaml'),
      JSON.stringify({ apiVersion: 'v2', name, version: stubVersion }),
    );
    files.set(
      join(directory, 'templates/marker.yaml'),
      `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${marker}}\n`,
    );
    return stubVersion;
  }

  /** @throws the error of a missing chart that is enabled, or that may be why `template` fails */
  render<T extends { readonly documents: readonly Document[] }>(template: () => T): T {
    let output: T;
    try {
      output = template();
    } catch (error) {
      throw error instanceof SetupError ? error : (this.#errors.values().next().value ?? error);
    }
    for (const { object } of output.documents) {
      const error = this.#errors.get(object.metadata.name ?? '');
      if (error !== undefined) throw error;
    }
    return output;
  }
}
