import { defineConfig } from 'vitest/config'

export default defineConfig({
  root: new URL('../..', import.meta.url).pathname,
  test: {
    include: ['test/built/**/*.test.ts'],
    // A worker mostly waits for the bundler and for functions, so no core is kept free.
    maxWorkers: '100%',
    // A test may build and start several deployments.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    env: { AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true' },
    passWithNoTests: false,
  },
})
