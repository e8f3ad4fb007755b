import { defineConfig } from 'vitest/config'

export default defineConfig({
  root: new URL('../..', import.meta.url).pathname,
  test: {
    include: ['test/cluster/**/*.test.ts'],
    globalSetup: ['test/cluster/parts/announce.ts'],
    // Each file has a control plane of its own, and spends much of its time waiting for it.
    maxWorkers: 2,
    // Bounds for what hangs, far above what a busy machine takes.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 60_000, interval: 100 } },
    passWithNoTests: false,
  },
})
