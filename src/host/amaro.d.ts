/**
 * Types for amaro, which ships none. It provides Node's type stripping on Node versions that do not expose
 * it.
 */
declare module 'amaro' {
  /**
   * Strips types from `code`.
   *
   * @throws Error for syntax that emits code, such as enums and parameter properties
   */
  export function transformSync(code: string, options: { mode: 'strip-only' }): { readonly code: string };
}
