import { MISSING } from '../cluster/parts/programs.ts'
import { suiteConfig } from '../runner/config.ts'
import { enterNetwork, isIsolated } from './parts/network.ts'
import { ARGO_CD, findMissing } from './parts/programs.ts'

enterNetwork()

const missing = [...MISSING, ...findMissing(ARGO_CD)]
if (missing.length > 0) {
  console.warn(
    `SKIPPED: the GitOps suite needs ${missing.join(', ')} on the PATH or in KUBEBUILDER_ASSETS. See docs/development/testing.md.`,
  )
} else if (!isIsolated()) {
  console.warn(
    'SKIPPED: the GitOps suite needs unshare, busybox and the right to create user namespaces. See docs/development/testing.md.',
  )
}

export default suiteConfig('test/gitops', {
  // Each file has a control plane of its own.
  maxWorkers: 2,
  // Bounds for what hangs, far above what a busy machine takes.
  testTimeout: 600_000,
  hookTimeout: 600_000,
  expect: { poll: { timeout: 120_000, interval: 100 } },
})
