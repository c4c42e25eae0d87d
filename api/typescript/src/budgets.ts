// The limits on a client's further attempts, which would add to the load just when it is too high.
import { now } from "./clock.js";

const [MAX_TOKENS, CALLS_PER_TOKEN] = [10, 10];

/** It is a bucket of tokens for the attempts that are made merely because a node is silent. */
export class HedgeBudget {
  #calls = MAX_TOKENS * CALLS_PER_TOKEN;

  noteCall(): void {
    this.#calls = Math.min(this.#calls + 1, MAX_TOKENS * CALLS_PER_TOKEN);
  }

  take(): boolean {
    const isLeft = this.#calls >= CALLS_PER_TOKEN;
    if (isLeft) this.borrow();
    return isLeft;
  }

  /** Takes a token for an attempt that cannot be left out, even if none is left. */
  borrow(): void {
    this.#calls = Math.max(this.#calls - CALLS_PER_TOKEN, -MAX_TOKENS * CALLS_PER_TOKEN);
  }
}

/** Retries after an overload are limited to a fifth of the calls, plus ten a second. */
export class RetryBudget {
  #credit = 0;
  #fadedAt = 0;

  /** Adds to the credit, which fades within about ten seconds. */
  add(retries: number): void {
    const time = now();
    this.#credit = this.#credit * Math.exp((this.#fadedAt - time) / 10_000) + retries;
    this.#fadedAt = time;
  }

  take(): boolean {
    this.add(0);
    const isLeft = this.#credit >= -99;
    if (isLeft) this.#credit--;
    return isLeft;
  }
}
