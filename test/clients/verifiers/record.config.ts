import { SHARED_PROCESS, suiteConfig } from '../../runner/config.ts'

/** These give the other verifiers nothing to verify, apart from the mutants, which are too many for a process each. */
const LEFT_OUT = [
  'der.*',
  'keys/**',
  'mutants/**',
  'notary/**',
  'pkijs/**',
  'revocation/**',
  'unsupported/notary.*',
  'x509/**',
]

// This runs the verifier's own tests, slow ones included, and records each signature that they verify.
export default suiteConfig('test/shared/signature', {
  ...SHARED_PROCESS,
  exclude: LEFT_OUT.map((files) => `test/shared/signature/${files}`),
  // The list of differences names tests, so their names must not be cut.
  taskTitleValueFormatTruncate: Number.POSITIVE_INFINITY,
  execArgv: ['--import', new URL('./register.mjs', import.meta.url).href],
})
