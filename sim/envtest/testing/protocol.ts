/** The messages between a test and its control plane's process. That process validates the arguments. */

export interface Results {
  readonly start: { readonly url: string; readonly kubeconfig: string };
  readonly kubeconfigFor: string;
}

export interface Call {
  readonly id: number;
  readonly method: keyof Results;
  readonly argument: unknown;
}

export type Reply = { readonly id: number } & ({ readonly value: unknown } | { readonly error: string });
