/** Ends a run because of a guest's behaviour. It is reported as a violation of `checker`. */
export class GuestError extends Error {
  override readonly name = 'GuestError';
  readonly checker: `controller-${'escape' | 'memory' | 'panic' | 'spin' | 'test'}`;

  constructor(checker: GuestError['checker'], message: string) {
    super(message);
    this.checker = checker;
  }
}
