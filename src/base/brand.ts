declare const brandTag: unique symbol;

/** A `T` that only a validating constructor can produce, such as `type Term = Brand<number, 'Term'>`. */
export type Brand<T, Name extends string> = T & { readonly [brandTag]: Name };
