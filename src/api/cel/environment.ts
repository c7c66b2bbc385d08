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

/** The static type and maximum size of a value. */
export interface Declaration {
  readonly type: Type;
  /** The maximum number of characters, elements or entries. Absent if the value has no size. */
  readonly maxSize?: number;
  /** The fields of an object, by their escaped names. */
  readonly fields?: ReadonlyMap<string, Declaration>;
  /** The elements of a list or the values of a map. */
  readonly element?: Declaration;
  /** The keys of a map. */
  readonly key?: Declaration;
  /**
   * The x-kubernetes-list-type. Lists of type `set` and `map` ignore order in comparison and concatenation.
   */
  readonly listType?: string;
  readonly listMapKeys?: readonly string[];
}

/** The variables, functions and types that an expression can use. */
export interface Environment {
  readonly variables: Readonly<Record<string, Declaration>>;
  readonly functions: Library;
  /**
   * The declaration that cost estimation uses for a value that it cannot trace to a variable, such as a type
   * name or part of a call result. Kubernetes uses `self`. That is incorrect, but published rules depend on
   * it to stay within their budget.
   */
  readonly untraced?: Declaration;
  /**
   * Applies the extra checks that Kubernetes makes when an expression is written. Not set for stored
   * expressions, which may run with less type information.
   */
  readonly isStrict?: boolean;
  /** Returns a type that expressions can construct, as in `Object.spec{…}`. */
  findStruct?(name: string): ObjectType | undefined;
}

/** The functions that Kubernetes 1.36 makes available to every expression. */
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
