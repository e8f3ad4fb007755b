/** The folders of `test` that are suites of their own, each run by `npm run test:<folder>`. `npm test` runs every other test file. */
export const SUITES = [
  'browser',
  'built',
  'clients',
  'cluster',
  'compat',
  'contract',
  'infra',
  'node',
  'package',
]
