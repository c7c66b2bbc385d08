import { appended, none } from '../base/lists.ts';
import type { Message } from './messages.ts';
import type { ReadState } from './ready.ts';

export interface Output {
  readonly messages: readonly Message[];
  readonly messagesBeforeSync: readonly Message[];
  readonly readStates: readonly ReadState[];
}

/**
 * Collects the messages and read states for the next Ready. The lists are allocated lazily because most stay
 * empty.
 */
export class Outbox {
  #messages: Message[] | undefined;
  #messagesBeforeSync: Message[] | undefined;
  #readStates: ReadState[] | undefined;

  get isEmpty(): boolean {
    return (this.#messages ?? this.#messagesBeforeSync ?? this.#readStates) === undefined;
  }

  add(message: Message, beforeSync: boolean): void {
    if (beforeSync) this.#messagesBeforeSync = appended(this.#messagesBeforeSync, message);
    else this.#messages = appended(this.#messages, message);
  }

  addReadState(readState: ReadState): void {
    this.#readStates = appended(this.#readStates, readState);
  }

  take(): Output {
    const output = {
      messages: this.#messages ?? none,
      messagesBeforeSync: this.#messagesBeforeSync ?? none,
      readStates: this.#readStates ?? none,
    };
    this.#messages = this.#messagesBeforeSync = this.#readStates = undefined;
    return output;
  }
}
