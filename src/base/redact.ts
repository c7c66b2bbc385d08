const replacements: readonly (readonly [RegExp, string])[] = [
  [/-----BEGIN [\s\S]*?(-----END [A-Z ]+-----|$)/g, '[redacted]'],
  // The user information and the query of a URL.
  [/(:\/\/)[^\s/]*@/g, '$1[redacted]@'],
  [/(:\/\/[^\s?"]*\?)[^\s"]+/g, '$1[redacted]'],
  // Join tokens and JSON Web Tokens.
  [/\b[a-z0-9]{6}\.[a-z0-9]{16}(\.[0-9a-f]{16,})?(?![\w-]|\.\w)|\beyJ[\w-]+\.[\w.-]+/g, '[redacted]'],
  // Authorization headers and mount options.
  [/(\bBearer |(?:password|passwd|\bpass|secret|token)=)[^\s,"]+/g, '$1[redacted]'],
  // Validation errors quote the rejected value, which can be a whole object.
  [/(Invalid value: )("(?:[^"\\]|\\.)*"?|[{[].*[}\]]|[{[].*)/g, '$1[redacted]'],
  // The body of a webhook's error can repeat the object that it was sent.
  [/(an error on the server \()"(?:[^"\\]|\\.)*"?/g, '$1[redacted]'],
  // The YAML and JSON parsers quote their input, such as a password that starts with an asterisk.
  [/(unknown anchor |no anchor (?=&)|before the alias )\S+/g, '$1[redacted]'],
  [/(cannot decode \S+ )`.*?(?=as a !|$)/gs, '$1[redacted] '],
  [/(Unexpected token )'.', .*?(?= is not valid JSON|$)/gs, '$1[redacted]'],
];

/** Removes the parts of an error message that may be credentials. */
export function redact(message: string): string {
  return replacements.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), message);
}
