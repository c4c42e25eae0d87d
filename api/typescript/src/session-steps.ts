// The rules by which a call uses and updates its session, as docs/use/session-tokens.md has them.
import type { Call } from "./call.js";
import { asResult, invalid, NotWritten, OutcomeUnknown } from "./errors.js";
import type { KeyOptions } from "./options.js";
import type { Level, Result } from "./receipts.js";
import { getAtOne } from "./requests.js";
import { sessionId, type Session } from "./session.js";
import type { TextOrBytes } from "./values.js";
import { toContext } from "./wire.js";

export const MAX_SENT_CONTEXTS = 4;

type Step<R> = (atLeast: readonly string[]) => Promise<R>;

export const contextsOf = (atLeast: KeyOptions["atLeast"]): string[] =>
  atLeast === undefined ? [] : [atLeast].flat().map(toContext);

export function stepsOf(call: Call, key: TextOrBytes, options: KeyOptions) {
  if (options.session && options.atLeast !== undefined) {
    throw invalid("a session sets atLeast itself: give only one of them");
  }
  return options.session && new SessionSteps(call, key, options.session, options.orLevel);
}

/** Runs a step that reads the key and may write it, with or without a session. */
export function reading<R extends Result>(
  call: Call,
  key: TextOrBytes,
  options: KeyOptions,
  step: Step<R>,
  keepsHeld = false,
): Promise<R> {
  return stepsOf(call, key, options)?.read(step, keepsHeld) ?? step(contextsOf(options.atLeast));
}

export class SessionSteps {
  readonly #id: string;

  constructor(
    private readonly call: Call,
    private readonly key: TextOrBytes,
    private readonly session: Session,
    private readonly orLevel: Level | undefined,
  ) {
    this.#id = sessionId(call.keyspace, key);
  }

  get held(): readonly string[] {
    return this.session.of(this.#id);
  }

  /** @param keepsHeld The answer's context may not cover what the step was sent with. */
  read<R extends Result>(step: Step<R>, keepsHeld = false): Promise<R> {
    return this.run(async () => {
      const { contexts, marked } = await this.#combine(this.orLevel);
      const result = await step(contexts);
      this.noteRead(keepsHeld ? [] : contexts, result);
      result.isDegraded ||= marked.length > 0;
      result.isPartial ||= marked.some((one) => one.isPartial);
      return result;
    });
  }

  noteRead(sent: readonly string[], { context, isDegraded, isPartial }: Result): void {
    this.session.replace(this.#id, isPartial || !(context || isDegraded) ? [] : sent, context);
    this.session.isDegraded ||= isDegraded;
  }

  /** Notes a write that has not read. Later calls see even an unknown one where it has arrived. */
  async noteWrite<R extends Result>(write: Promise<R>, replaced: string[]): Promise<R> {
    try {
      const receipt = await write;
      this.session.replace(this.#id, replaced, receipt.context);
      return receipt;
    } catch (error) {
      this.#noteUnknown(error);
      throw error;
    }
  }

  /** Repeats the step without the contexts that the cluster refuses. */
  async run<R extends Result>(step: () => Promise<R>): Promise<R> {
    for (let hasDropped = false; ; hasDropped = true) {
      const { held } = this;
      try {
        const result = await step();
        // A node that has missed a truncation refuses the newer context, so a drop is marked.
        result.isDegraded ||= hasDropped;
        this.session.isDegraded ||= result.isDegraded;
        // This only keeps the token small. Its failure must not pass for that of the step.
        if (!result.isDegraded) await this.#combine(undefined, true).catch(() => undefined);
        return result;
      } catch (error) {
        this.#noteUnknown(error);
        const isRefused = error instanceof NotWritten && error.code === "bad_context";
        if (!isRefused || !(await this.#dropRefused(held))) throw error;
      }
    }
  }

  #noteUnknown(error: unknown): void {
    if (error instanceof OutcomeUnknown) this.session.replace(this.#id, [], error.receipt?.context);
  }

  /** Returns as many contexts as a request takes, and the marked reads that this took. */
  async #combine(orLevel: Level | undefined, isTidying = false) {
    const [contexts, marked] = [[...this.held], [] as Result[]];
    while (contexts.length > MAX_SENT_CONTEXTS) {
      const sent = contexts.splice(-MAX_SENT_CONTEXTS);
      const seen = await getAtOne(this.call, this.key, sent, orLevel);
      if (seen.isDegraded && isTidying) break; // The mark is for the next call to report.
      if (!seen.isPartial) this.noteRead(sent, seen);
      if (seen.isDegraded) marked.push(seen);
      if (seen.context) contexts.push(seen.context);
    }
    return { contexts, marked };
  }

  async #dropRefused(contexts: readonly string[]): Promise<boolean> {
    const refused: string[] = [];
    for (const context of contexts) {
      const result = await getAtOne(this.call, this.key, [context], "one").catch(asResult);
      if (result instanceof NotWritten && result.code === "bad_context") refused.push(context);
    }
    this.session.replace(this.#id, refused);
    this.session.hasBadToken ||= refused.length > 0;
    return refused.length > 0;
  }
}
