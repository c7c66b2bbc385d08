import { parseReference } from '../images/reference.ts';
import { credentialsAt, endpointsOf, type Registries } from '../images/registries.ts';
import type { Keyring, RegistryCredentials } from '../runtime.ts';

export interface CriAuth extends RegistryCredentials {
  /** The only server that the runtime may send the credentials to. If unset, its mirrors receive them too. */
  readonly serverAddress?: string;
}

/** Returns the credentials of each attempt to pull an image, because a CRI request carries only one set. */
export function pullAttempts(
  registries: Registries,
  image: string,
  keyring: Keyring | undefined,
): readonly (CriAuth | undefined)[] {
  const reference = parseReference(image);
  const endpoints = reference === undefined ? [] : endpointsOf(registries, reference);
  const hasMirrors = endpoints.some(({ mirrored }) => mirrored !== undefined);
  const attempts = endpoints.flatMap((endpoint) =>
    credentialsAt(registries, keyring, endpoint).map((credentials) => ({
      ...credentials,
      ...(hasMirrors && { serverAddress: endpoint.root.origin }),
    })),
  );
  return attempts.length === 0 ? [undefined] : attempts;
}
