/** What work that outlasts a response has to know on a runtime that freezes the process then. */
export interface Freezer {
  /**
   * Call it when a call to a service begins. If that call gets no answer, the returned function
   * says whether a freeze has cut it short, so that the service is not to blame.
   */
  watch(): () => boolean
  /** Registers work for every request to take up. It gives undefined if there is none, and never rejects. */
  onThaw(resume: () => Promise<unknown> | undefined): void
}
