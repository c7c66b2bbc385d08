import { traversal } from '../cel/cost.ts';
import type { Environment } from '../cel/environment.ts';
import { global } from '../cel/functions.ts';
import { dyn, listOf, string } from '../cel/types.ts';
import type { ObjectType, Type } from '../cel/types.ts';

/** Types whose fields are not declared have any. */
class AnyFields extends Map<string, Type> {
  override get(): Type {
    return dyn;
  }
  override has(): boolean {
    return true;
  }
}

/** `Object{spec: Object.spec{…}}` is a part of the object. */
const partNamed = (name: string): ObjectType => ({ kind: 'object', name, fields: new AnyFields() });

/** `JSONPatch{op: …}` is one operation on it. */
const operationType: ObjectType = {
  kind: 'object',
  name: 'JSONPatch',
  fields: new Map(Object.entries({ op: string, path: string, from: string, value: dyn })),
};

export const applyConfigurationType: Type = partNamed('Object');
export const jsonPatchType: Type = listOf(operationType);

/** What the expressions of mutations have beyond all others. */
export const mutationAdditions: Pick<Environment, 'findStruct' | 'functions'> = {
  findStruct(name) {
    if (name === operationType.name) return operationType;
    return name === 'Object' || name.startsWith('Object.') ? partNamed(name) : undefined;
  },
  functions: {
    'jsonpatch.escapeKey': [
      global([string], string, (key) => key.replaceAll('~', '~0').replaceAll('/', '~1'), traversal(0)),
    ],
  },
};
