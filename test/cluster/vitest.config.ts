import { SHARED_PROCESS, suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'
import { MISSING } from './parts/programs.ts'

if (MISSING.length > 0) {
  console.warn(
    `SKIPPED: the cluster suite needs ${MISSING.join(', ')} on the PATH or in KUBEBUILDER_ASSETS. See docs/development/testing.md.`,
  )
}

export default suiteConfig('test/cluster', {
  ...SHARED_PROCESS,
  // The first one sleeps for a minute, which costs nothing while the others work.
  ...startFirst('test/cluster', [
    'quiet',
    'story-outages',
    'story',
    'saved-steps',
    'changes',
    'terraform-api',
    'deployed',
    'verified-list',
    'scan-validation',
  ]),
  // Bounds for what hangs, far above what a busy machine takes.
  testTimeout: 600_000,
  hookTimeout: 600_000,
  expect: { poll: { timeout: 60_000, interval: 100 } },
})
