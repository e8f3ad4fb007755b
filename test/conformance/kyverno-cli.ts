import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { getCluster } from '#cli/commands/test/requests.ts'
import { runTest, type TestRun } from '#cli/commands/test/run.ts'
import { createTestClients } from '#cli/common/local/clients.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { type SuiteResult, Tally } from '#test/conformance/cel.ts'
import { KYVERNO_DEVIATIONS } from '#test/conformance/kyverno-deviations.ts'
import {
  createMaterial,
  type Material,
  NOW,
  SIGNED_DIGEST,
} from '#test/conformance/kyverno-material.ts'

const JSON_CASE = 'test-image-validating-policy/check-json'
const MESSAGE_CASE = 'test-image-validating-policy/empty-message'
const CONTEXT_CASE = 'test-context-resource-ivpol/.kyverno-test'

/**
 * Runs Kyverno's CLI tests of image policies as `countersign test` does. Two have their
 * expectations in Kyverno's Go tests and one names a missing resource file; those files are
 * generated in a temporary copy.
 */
export async function runKyvernoCli(casesDir: string): Promise<SuiteResult> {
  const material = await createMaterial()
  const work = mkdtempSync(path.join(tmpdir(), 'countersign-kyverno-'))
  const tally = new Tally(KYVERNO_DEVIATIONS)
  try {
    for (const file of layOutCliCases(casesDir, work, material)) {
      record(tally, path.relative(work, file), await runCliCase(file, material))
    }
  } finally {
    await material.close()
    rmSync(work, { recursive: true })
  }
  return tally.result()
}

/**
 * Copies the cases to `work`, adds the missing files and substitutes this run's certificates and
 * digests. Returns the test files.
 */
export function layOutCliCases(casesDir: string, work: string, material: Material): string[] {
  cpSync(path.join(casesDir, 'kyverno', 'cli'), work, { recursive: true })
  complete(work)
  for (const file of filesIn(work)) {
    writeFileSync(file, material.substitute(readFileSync(file, 'utf8')))
  }
  return filesIn(work).filter((name) => path.basename(name).startsWith('kyverno-test'))
}

function filesIn(dir: string): string[] {
  return readdirSync(dir, { recursive: true })
    .map((name) => path.join(dir, String(name)))
    .filter((name) => statSync(name).isFile())
    .sort()
}

/** Writes the test files and the resources that the cases lack. */
function complete(work: string): void {
  const header = 'apiVersion: cli.kyverno.io/v1alpha1\nkind: Test\n'
  for (const [payload, result] of [
    ['pass', 'pass'],
    ['fail', 'fail'],
  ]) {
    const text = `${header}policies: [ivpol-json.yaml]
jsonPayload: ivpol-payload-${payload}.json
results: [{ policy: ivpol-cli-sample, isImageValidatingPolicy: true, kind: "", result: ${result} }]
`
    writeFileSync(path.join(work, JSON_CASE, `kyverno-test-${payload}.yaml`), text)
  }
  const message = `${header}policies: [policy.yaml]
resources: [bad-pod.yaml, good-pod.yaml]
results:
  - { policy: ivpol-sample, isImageValidatingPolicy: true, kind: Pod, resources: [bad-pod], result: fail }
  - { policy: ivpol-sample, isImageValidatingPolicy: true, kind: Pod, resources: [good-pod], result: pass }
`
  writeFileSync(path.join(work, MESSAGE_CASE, 'kyverno-test.yaml'), message)
  writeFileSync(
    path.join(work, CONTEXT_CASE, 'resources.yaml'),
    ['negative', 'positive'].map(deployment).join('---\n'),
  )
}

/**
 * A resource for the context case. The image is pinned because policies require a digest by
 * default.
 */
function deployment(name: string): string {
  const env = name === 'positive' ? 'prod' : 'testing'
  return `apiVersion: apps/v1
kind: Deployment
metadata: { name: ${name}-deployment, namespace: default, labels: { env: ${env} } }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      containers: [{ name: nginx, image: "ghcr.io/kyverno/test-verify-image:signed@${SIGNED_DIGEST}" }]
`
}

/** One test file as `countersign test` runs it. */
export async function runCliCase(
  file: string,
  { registries, trustedRoot }: Material,
): Promise<TestRun> {
  const now = () => NOW
  return runTest(file, {
    load: { exceptions: ANY_REACH, trustedRoot: () => trustedRoot },
    warn: () => undefined,
    engine: async (_, { existing }) => {
      const { live } = await createTestClients({
        fetch: registries.fetch,
        env: {},
        plainHttp: [],
        offline: true,
        now,
      })
      const cluster = getCluster(existing)
      return { live: async () => live, context: async () => ({ cluster: () => cluster }), now }
    },
    pinning: undefined,
    strict: false,
    signal: new AbortController().signal,
  })
}

function record(tally: Tally, id: string, { rows, others, error }: TestRun): void {
  tally.skipped += others
  if (error !== undefined) tally.record(id, 'runs', error)
  for (const { policy, resource, expected, got, ok, message } of rows) {
    const name = `${id}: ${policy} ${resource}`
    tally.record(name, expected, ok ? expected : `${got}: ${message}`)
    if (id.startsWith(MESSAGE_CASE) && got === 'fail') {
      tally.record(`${name} message`, 'CEL expression validation failed at index 0', message)
    }
  }
}
