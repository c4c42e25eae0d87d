// The limits on a client's further attempts, which would add to the load just when it is too high.
import { now } from "./clock.js";

const [MAX_TOKENS, REQUESTS_PER_TOKEN] = [10, 10];

/**
 * It is a bucket of tokens for the attempts that are made merely because a node is silent. Such an
 * attempt of a put may bring a third, so silence adds at most a fifth to the requests.
 */
export class HedgeBudget {
  #requests = MAX_TOKENS * REQUESTS_PER_TOKEN;

  noteRequest(): void {
    this.#requests = Math.min(this.#requests + 1, MAX_TOKENS * REQUESTS_PER_TOKEN);
  }

  take(): boolean {
    const isLeft = this.#requests >= REQUESTS_PER_TOKEN;
    if (isLeft) this.#requests -= REQUESTS_PER_TOKEN;
    return isLeft;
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
