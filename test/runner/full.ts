/** Whether this is a full run, as under `.ci/run --full`: with every variant, a fresh seed and more random cases. */
export const IS_FULL = process.env.TEST_FULL === '1'

/** The vitest tag of the tests that only a full run includes. */
export const FULL_TAG = 'full'

/** The options of a test or a `describe` that only a full run includes. */
export const FULL_ONLY = { tags: [FULL_TAG] }
