import { expect, onTestFinished, test } from 'vitest'
import { ROOT } from '#test/architecture/imports.ts'
import { isMissing } from './parts/programs.ts'
import { Workspace } from './parts/workspace.ts'

const MODULE = `${ROOT}/infra/terraform/aws`

test.skipIf(['tofu', 'tflint'].some(isMissing)).each([
  ['tofu', ['fmt', '-check', '-diff', '-recursive', MODULE]],
  ['tflint', [`--chdir=${MODULE}`, '--recursive']],
])('%s finds nothing in the Terraform module', async (program, args) => {
  const workspace = new Workspace()
  onTestFinished(() => workspace.close())
  const { code, stdout, stderr } = await workspace.run(program, args)
  expect(code, stdout + stderr).toBe(0)
})
