import { expect, test } from 'vitest'
import { scan, simulate } from '#cli/module/countersign.ts'
import { OLDER_DEFAULTS_MAY_ADMIT } from '#shared/tools/older-defaults.ts'
import {
  defaultDeny,
  exception,
  podOf,
  SCANNED,
  STRANGER,
  scanner,
} from '#test/cli/commands/no-config.ts'
import { yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'

// The module reads no config, so a scan is no signer.

test('scan makes its remark only on the image that a scan may cover', async () => {
  const policies = yamlOf(defaultDeny, scanner)
  const { objects } = await scan(yamlOf(podOf(SCANNED, STRANGER)), { policies })
  const failures = objects.flatMap(({ findings }) =>
    findings.filter((each) => each.verdict === 'fail'),
  )
  expect(
    failures.map(({ message }) => [
      message.includes(SCANNED),
      message.includes(OLDER_DEFAULTS_MAY_ADMIT),
    ]),
  ).toEqual([
    [true, true],
    [false, false],
  ])
})

test.each([
  [SCANNED, true],
  [STRANGER, false],
])('simulate denies %s under an exception to its scan', async (image, hasRemark) => {
  const { spec } = scanner
  const keepingTags = {
    ...scanner,
    spec: { ...spec, validationConfigurations: { mutateDigest: false } },
  }
  const report = await simulate(yamlOf(podOf(image)), {
    with: yamlOf(defaultDeny, keepingTags, exception),
  })
  expect(report.verdict).toBe('refused')
  expect(JSON.stringify(report.notes).includes('may admit')).toBe(hasRemark)
})
