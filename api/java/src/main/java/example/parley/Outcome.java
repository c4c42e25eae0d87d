package example.parley;

/** What became of a call. */
public enum Outcome {
  /** It has met its level. */
  OK,
  /** It has written nothing, and never will. A read that fails has this outcome too. */
  NOT_WRITTEN,
  /** Something may be written already, or appear later. */
  UNKNOWN
}
