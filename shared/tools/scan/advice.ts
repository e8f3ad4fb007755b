/** `--write-baseline` accepts all that the scan finds, and not only what a message is about. */
export const WRITE_BASELINE = '--write-baseline, which also accepts every new finding'

/** `--complete` speaks for all objects, and a cluster ignores a policy that has no binding. */
export const COMPLETE_COST = 'which also turns off the policies that are given without a binding'
