/** Node's own type stripping, for versions of Node that do not offer it; the package comes without types. */
declare module 'amaro' {
  /** @throws Error for what is more than types: enums, parameter properties */
  export function transformSync(code: string, options: { mode: 'strip-only' }): { readonly code: string };
}
