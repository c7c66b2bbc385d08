// Relates the checker's static types to runtime values.
import type { Type } from './types.ts';
import { typeNameOf, type Value } from './values.ts';

/** Returns the name that `typeNameOf` gives to values of this type. */
export function typeNameOfType(type: Type): string {
  switch (type.kind) {
    case 'null':
      return 'null_type';
    case 'timestamp':
      return 'google.protobuf.Timestamp';
    case 'duration':
      return 'google.protobuf.Duration';
    case 'object':
    case 'opaque':
    case 'parameter':
      return type.name;
    default:
      return type.kind;
  }
}

/** Reports whether a value has the given type. The elements of lists and maps are not checked. */
export function isOfType(value: Value, type: Type): boolean {
  if (type.kind === 'dyn' || type.kind === 'parameter') return true;
  return typeNameOf(value) === typeNameOfType(type);
}
