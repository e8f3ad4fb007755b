/** Thrown by a step to end verification with a `rejected` verdict. It never leaves this folder. */
export class Refusal extends Error {}
