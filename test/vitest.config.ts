import { defineConfig } from 'vitest/config'

export default defineConfig({
  root: new URL('..', import.meta.url).pathname,
  test: {
    include: ['test/**/*.test.ts'],
    // These have configs and scripts of their own.
    exclude: ['test/built/**', 'test/cluster/**'],
    // Bundles that tests have built are loaded by Node as they are.
    server: { deps: { external: [/\/countersign-(demo|bundle)-[^/]+\/.*\.mjs$/] } },
    testTimeout: 30_000,
    hookTimeout: 120_000,
    env: { AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true' },
    passWithNoTests: false,
  },
})
