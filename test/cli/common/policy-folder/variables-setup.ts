import { expect, test } from 'vitest'
import type { Files } from '#test/cli/commands/simulate/scratch.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { project, rule } from './folders.ts'

export const variable = (name: string) => `\${${name}}`
export const matching = (glob: string) => policyDocument({ matchImageReferences: [{ glob }] })
export const annotated = (annotations: object) => ({
  ...rule('a'),
  metadata: { name: 'a', annotations },
})

interface Finding {
  severity: string
  path: string
  line: number
  column: number
  message: string
}

export async function lint(files: Files): Promise<Finding[]> {
  const { run, at } = project(files)
  const { out } = await run('lint --config @countersign.yaml -o json')
  return JSON.parse(out.replaceAll(at('/'), '')).findings
}

export const GLOB = 'spec.matchImageReferences[0].glob'

export function testErrors(rows: [string, object[], string, string][]): void {
  test.each(rows)(
    '%s is an error, and the only finding of its field',
    async (_, documents, path, says) => {
      const found = await lint({ 'a.yaml': documents })
      expect(found.filter((each) => each.path === path)).toMatchObject([
        { severity: 'error', message: expect.stringContaining(says) },
      ])
    },
  )
}
