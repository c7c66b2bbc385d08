import { mergeLibraries } from './functions.ts';
import type { Library } from './functions.ts';
import { authorizationLibrary } from './library/authorization.ts';
import { conversionLibrary } from './library/conversions.ts';
import { formatLibrary } from './library/formats.ts';
import { listLibrary } from './library/lists.ts';
import { networkLibrary } from './library/network.ts';
import { operatorLibrary } from './library/operators.ts';
import { optionalLibrary } from './library/optionals.ts';
import { quantityLibrary } from './library/quantity.ts';
import { semverLibrary } from './library/semver.ts';
import { stringLibrary } from './library/strings.ts';
import { timeLibrary } from './library/time.ts';
import { urlLibrary } from './library/urls.ts';
import type { ObjectType, Type } from './types.ts';

/** What is known of a value before a program runs: its type, and how large it may be. */
export interface Declaration {
  readonly type: Type;
  /** Characters, elements or entries; absent = it has no size. */
  readonly maxSize?: number;
  /** Of objects, by their names in CEL. */
  readonly fields?: ReadonlyMap<string, Declaration>;
  /** Of lists and maps. */
  readonly element?: Declaration;
  /** Of maps. */
  readonly key?: Declaration;
  /** Of lists: `set` and `map` are compared and joined without regard to order. */
  readonly listType?: string;
  readonly listMapKeys?: readonly string[];
}

/** What a source may speak of. */
export interface Environment {
  readonly variables: Readonly<Record<string, Declaration>>;
  readonly functions: Library;
  /**
   * What Kubernetes' estimates take a value for when they cannot trace it to a variable: a type's name, or a part of what a call gave.
   * It is `self`, and wrong; but rules that people ship are within their budget only so.
   */
  readonly untraced?: Declaration;
  /**
   * The source is being written: what Kubernetes refuses then is refused, though it could run. Not for what is stored, which
   * may be run with less known of its variables' types.
   */
  readonly isStrict?: boolean;
  /** Types of which a source may make objects: `Object.spec{…}`. */
  findStruct?(name: string): ObjectType | undefined;
}

/** All that Kubernetes 1.36 offers to every expression. */
export const kubernetesLibrary: Library = mergeLibraries([
  operatorLibrary,
  conversionLibrary,
  timeLibrary,
  stringLibrary,
  listLibrary,
  optionalLibrary,
  quantityLibrary,
  networkLibrary,
  urlLibrary,
  semverLibrary,
  formatLibrary,
  authorizationLibrary,
]);
