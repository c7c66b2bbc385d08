import { traversal } from '../cel/cost.ts';
import type { Environment } from '../cel/environment.ts';
import { global } from '../cel/functions.ts';
import { dyn, listOf, string } from '../cel/types.ts';
import type { ObjectType, Type } from '../cel/types.ts';

/** The fields of a type without a declaration: every name exists and has the type dyn. */
class AnyFields extends Map<string, Type> {
  override get(): Type {
    return dyn;
  }
  override has(): boolean {
    return true;
  }
}

/** The type of a partial object, as in `Object{spec: Object.spec{…}}`. */
const partialObjectType = (name: string): ObjectType => ({ kind: 'object', name, fields: new AnyFields() });

/** The type of one patch operation, as in `JSONPatch{op: …}`. */
const operationType: ObjectType = {
  kind: 'object',
  name: 'JSONPatch',
  fields: new Map(Object.entries({ op: string, path: string, from: string, value: dyn })),
};

export const applyConfigurationType: Type = partialObjectType('Object');
export const jsonPatchType: Type = listOf(operationType);

/** The additional types and functions that mutation expressions can use. */
export const mutationAdditions: Pick<Environment, 'findStruct' | 'functions'> = {
  findStruct(name) {
    if (name === operationType.name) return operationType;
    return name === 'Object' || name.startsWith('Object.') ? partialObjectType(name) : undefined;
  },
  functions: {
    'jsonpatch.escapeKey': [
      global([string], string, (key) => key.replaceAll('~', '~0').replaceAll('/', '~1'), traversal(0)),
    ],
  },
};
