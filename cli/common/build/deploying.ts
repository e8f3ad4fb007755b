/**
 * `deploy` sets this variable for the project's `npm run build`, to which it can pass no flag. The build
 * then leaves out the sizes of its bundles, which tell an operator nothing.
 */
export const DEPLOYING_VARIABLE = 'COUNTERSIGN_DEPLOYING'
