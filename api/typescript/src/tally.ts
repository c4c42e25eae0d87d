// What the answers to the attempts of one request prove, and which of them the caller is told.
//
// An attempt of a write is open from when it is sent until a node refuses it. The write counts as
// not written only if no attempt is open, or if an answer holds for all attempts.
import { ConditionFailed, OutcomeUnknown, refusal, type ParleyError } from "./errors.js";
import { noAnswer, type Answer } from "./node.js";
import { receiptOf, valuesOf } from "./results.js";

const MAX_ALIKE_REFUSALS = 3; // After that, further nodes will most likely say the same.
const FINAL_CODES = new Set([
  "bad_context",
  "command_failed",
  "condition_failed",
  "conflict",
  "exists",
  "not_found",
  "invalid_argument",
  "permission_denied",
  "refused",
  "sibling_cap",
  "too_large",
]);
// Of several refusals the heaviest is reported. Other codes weigh 2.
const WEIGHTS: Record<string, number> = { unavailable: 4, overloaded: 3, not_ready: 1 };

export const codeOf = ({ status, body }: Answer): string =>
  body.error?.code ?? (status < 400 || status >= 500 || status === 408 ? "unavailable" : "refused");
export const isFinal = (code: string): boolean => FINAL_CODES.has(code);
export const isDecided = ({ status, body }: Answer): boolean =>
  status === 412 || body.decided === true;

/** Whether a write that was sent may have been carried out. A proxy's own 503 proves nothing. */
export function mayBeWritten({ status, body }: Answer): boolean {
  const isRefusal = (status >= 400 && status < 500) || (status === 503 && !!body.error?.code);
  return !isRefusal || body.outcome === "unknown";
}

/**
 * HTTP lets a proxy repeat a PUT or DELETE, so a refusal may speak only of the repetition. But no
 * node takes an invalid or forbidden request.
 */
export function throughProxy(answer: Answer, method: string): Answer {
  const { status, body, isProxied } = answer;
  if (!isProxied || !/^(PUT|DELETE)$/.test(method)) return answer;
  const holdsEverywhere = [400, 401, 403, 413].includes(status) && codeOf(answer) !== "not_found";
  if (holdsEverywhere || mayBeWritten(answer) || isDecided(answer)) return answer;
  const message = `${body.error?.message ?? `HTTP ${status}`}; a proxy may have sent it before`;
  const error = { ...body.error, code: codeOf(answer), message };
  return { ...answer, body: { error, outcome: "unknown" } };
}

export function errorOf(answer: Answer, isOpen: boolean, options?: ErrorOptions): ParleyError {
  const { body, status } = answer;
  const [code, reason] = [codeOf(answer), body.error?.message ?? `HTTP ${status} without a result`];
  const error = isOpen ? new OutcomeUnknown(code, reason, options) : refusal(code, reason, options);
  error.retryAfterMs = body.error?.retry_after_ms ?? 0;
  if (body.replicas) error.receipt = receiptOf(body);
  if (error instanceof ConditionFailed) error.values = valuesOf(body);
  return error;
}

function weightOf(answer: Answer): number {
  const code = codeOf(answer);
  if (answer.status === 0) return 0;
  if (isFinal(code)) return 5;
  return answer.isRemote ? 0.5 : (WEIGHTS[code] ?? 2);
}

export class Tally<Attempt extends { answer?: Answer }> {
  readonly sent: Attempt[] = [];
  /** They are those of this round, and the heaviest of the earlier ones. */
  #failures: Answer[] = [];
  #doubt: Answer | undefined;

  constructor(private readonly writes: boolean) {}

  /** The attempts whose answers are still awaited. */
  get live(): Attempt[] {
    return this.sent.filter((one) => !one.answer);
  }

  get isRoundOver(): boolean {
    const isAlike = (one: Answer) => /^(unavailable|unauthenticated)$/.test(codeOf(one));
    return this.#failures.filter(isAlike).length >= MAX_ALIKE_REFUSALS;
  }

  get heaviest(): Answer | undefined {
    return this.#failures.toSorted((a, b) => weightOf(b) - weightOf(a))[0];
  }

  isOpen(except?: Attempt): boolean {
    const isOpen = (one: Attempt) => one !== except && (!one.answer || mayBeWritten(one.answer));
    return this.writes && this.sent.some(isOpen);
  }

  /** The answer of a node tells more than silence, and most of all that a batch will finish. */
  noteFailure(answer: Answer, wasSent: boolean): void {
    this.#failures.push(answer);
    if (!this.writes || !wasSent || !mayBeWritten(answer)) return;
    const tellsMore = answer.body.outcome === "unknown" && !this.#doubt?.body.will_finish;
    if (!this.#doubt || tellsMore) this.#doubt = answer;
  }

  endRound(): void {
    this.#failures = [this.heaviest ?? []].flat();
  }

  /** Returns the failure to report, if there has been any. */
  get failure(): Answer | undefined {
    const answer = this.#doubt ?? this.heaviest;
    if (this.#doubt || answer?.status !== 0) return answer;
    const reasons = [...new Set(this.#failures.map((one) => one.body.error?.message))];
    const code = this.sent.length > 0 ? "unavailable" : "unreachable";
    return noAnswer(code, reasons.slice(0, 5).join("; "));
  }
}
