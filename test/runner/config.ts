import { fileURLToPath } from 'node:url'
import { defaultExclude, defineConfig, type TestUserConfig } from 'vitest/config'
import { FULL_TAG, IS_FULL } from './full.ts'
import { listLeftOut, ReportWithLeftOut } from './left-out.ts'
import { ProgressReporter } from './progress.ts'
import { RANDOM_ENV } from './random.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** Files share a process, so the sources are loaded and optimized once per core and not once per file. */
export const SHARED_PROCESS: TestUserConfig = {
  isolate: false,
  unstubEnvs: true,
  unstubGlobals: true,
  restoreMocks: true,
}

/** The vitest config of the tests below this folder: what all suites share, and these settings. */
export function suiteConfig(
  folder: string,
  {
    root = ROOT,
    include = [`${folder}/**/*.test.ts`],
    exclude = [],
    setupFiles = [],
    ...settings
  }: TestUserConfig = {},
) {
  const leftOut = listLeftOut({ root, folder, include, exclude })
  const progress = new ProgressReporter(leftOut)
  // Asking for the report with `--reporter` would replace the progress.
  const outputFile = process.env.TEST_REPORT
  return defineConfig({
    root,
    test: {
      include,
      exclude: [...defaultExclude, ...exclude, ...leftOut],
      reporters: outputFile ? [progress, new ReportWithLeftOut(outputFile, leftOut)] : [progress],
      setupFiles: ['test/runner/setup.ts', setupFiles].flat(),
      tags: [{ name: FULL_TAG, skip: !IS_FULL }],
      slowTestThreshold: 2000,
      // By default vitest keeps one core free, which on two cores is half of them.
      maxWorkers: '100%',
      // Node loads the modules itself. Vite's runner reads every import through a getter, which makes CEL up to three times slower.
      experimental: { viteModuleRunner: false, nodeLoader: false },
      // A test may build and start several deployments.
      testTimeout: 120_000,
      hookTimeout: 120_000,
      // Vitest's one second is too little on a busy machine.
      expect: { poll: { timeout: 60_000 } },
      env: {
        ...RANDOM_ENV,
        AWS_EC2_METADATA_DISABLED: 'true',
      },
      ...settings,
    },
  })
}
