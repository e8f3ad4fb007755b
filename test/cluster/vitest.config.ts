import { SHARED_PROCESS, suiteConfig } from '../runner/config.ts'
import { startFirst } from '../runner/order.ts'
import { MISSING } from './parts/programs.ts'

if (MISSING.length > 0) {
  console.warn(
    `SKIPPED: the cluster suite needs ${MISSING.join(', ')} on the PATH or in KUBEBUILDER_ASSETS. See docs/development/testing.md.`,
  )
}

// The first one sleeps for a minute, which costs nothing while the others work.
const FIRST = [
  'quiet',
  'upgrade',
  'story-outages-pinned',
  'story-outages',
  'story',
  'story-default-deny',
  'story-guides',
  'saved-steps',
  'changes',
  'terraform-api',
  'deployed',
  'scan-validation',
  'forecast',
  // A control plane is handed on only to the very next file, so those that share one run in a row.
  'policies',
  'verified-list',
  'exceptions',
  'outages',
  'digest-map',
  'digest-map-setups',
  'pinning',
  'audit',
  'known-signers',
  'updates',
  'controller',
  'living-mutating',
  'reports',
  'verdicts',
  'living',
  'seal',
  'shared-plane',
  'simulate',
  'pull-secrets',
  'getting-started',
]

export default suiteConfig('test/cluster', {
  ...SHARED_PROCESS,
  ...startFirst('test/cluster', FIRST),
  // Bounds for what hangs, far above what a busy machine takes.
  testTimeout: 1_200_000,
  hookTimeout: 600_000,
  expect: { poll: { timeout: 60_000, interval: 100 } },
})
