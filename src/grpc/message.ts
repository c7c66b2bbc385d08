/**
 * An outgoing message, as one array or as consecutive pieces. Pieces are copied once, into DATA frames, and
 * may be shared by many messages. They must not be modified after they are passed in.
 */
export type Message = Uint8Array | MessagePieces;

export interface MessagePieces {
  readonly pieces: readonly Uint8Array[];
  /** The sum of the pieces' lengths, in bytes. */
  readonly length: number;
}
