import { readFileSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { OLDER_DEFAULTS_MAY_ADMIT } from '#shared/tools/older-defaults.ts'
import { annotated, defaultDeny, EXAMPLE, podOf, SCANNED, STRANGER, scanner } from './no-config.ts'
import { scratch } from './simulate/scratch.ts'

// Without a config, a scan is no signer.

const TEST = {
  apiVersion: 'cli.kyverno.io/v1alpha1',
  kind: 'Test',
  metadata: { name: 'passes' },
  policies: ['policies/all.yaml'],
  resources: ['pod.yaml'],
  results: [{ policy: 'default-deny', kind: 'Pod', resources: ['api'], result: 'pass' }],
}

const CONFIG = readFileSync(`${EXAMPLE}/countersign.yaml`, 'utf8').replace(/^trust:\n.*\n/m, '')

/** The words of each command, and those that it needs without a config. */
const COMMANDS = {
  test: ['test @kyverno-test.yaml --pin --offline', ''],
  scan: ['scan @pod.yaml', '--no-project --policies @policies'],
  simulate: ['simulate -f @pod.yaml --offline', '--no-project --with @policies'],
}

describe.each(Object.entries(COMMANDS))('%s', (_, [line, withoutConfig]) => {
  async function run(policy: object, images: string[], defaults?: string) {
    const files = scratch({
      '.git/HEAD': '',
      'policies/all.yaml': [defaultDeny, policy],
      'pod.yaml': [podOf(...images)],
      'kyverno-test.yaml': [TEST],
      'config.yaml': CONFIG.replace(/^defaults: .*/m, `defaults: "${defaults}"`),
    })
    // The search for a config starts in the current folder, and must not find the repository's.
    const before = process.cwd()
    process.chdir(files.at('.'))
    onTestFinished(() => process.chdir(before))
    const config = defaults ? '--config @config.yaml' : withoutConfig
    const { code, said } = await files.run(`${line} ${config} --registry ${EXAMPLE}/images`)
    return { code, hasRemark: said.includes(OLDER_DEFAULTS_MAY_ADMIT) }
  }

  test.each<[string, object, string, string | undefined, number, boolean]>([
    [
      'fails an image that has only a scan, and names older defaults',
      scanner,
      SCANNED,
      undefined,
      1,
      true,
    ],
    ['passes that image in an older project', scanner, SCANNED, '0.8', 0, false],
    ['makes no remark in a new project', scanner, SCANNED, '0.10', 1, false],
    [
      'makes no remark on an image that every project fails',
      scanner,
      STRANGER,
      undefined,
      1,
      false,
    ],
    ['counts an attestation that the annotation lists', annotated, SCANNED, undefined, 0, false],
  ])('%s', async (_, policy, image, defaults, code, hasRemark) => {
    expect(await run(policy, [image], defaults)).toEqual({ code, hasRemark })
  })
})
