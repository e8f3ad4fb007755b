/** The folders of `test` that are suites of their own, each run by `npm run test:<folder>`. */
export const SUITES = [
  'browser',
  'built',
  'clients',
  'cluster',
  'compat',
  'contract',
  'gitops',
  'histories',
  'infra',
  'node',
  'package',
]

export const SUITE_FILES = SUITES.map((folder) => `test/${folder}/**`)

/** Outside those folders, `npm run test:slow` runs these files, and `npm test` all others. */
export const SLOW_FILES = 'test/**/*.slow.test.ts'
