import { expect, test } from 'vitest'
import { CONFIG, POLICY, PROJECT, saved } from './saved-project.ts'

/** The text with a tab for the indentation of one line, for each line that has any. */
function tabbed(file: string, text: string) {
  const lines = text.split('\n')
  return lines.flatMap((line, at) =>
    line.startsWith(' ')
      ? [{ file, line: at + 1, text: lines.with(at, line.replace(/^ +/, '\t')).join('\n') }]
      : [],
  )
}

test.each([...tabbed('policies/a.yaml', POLICY), ...tabbed('countersign.yaml', CONFIG)])(
  'a tab in line $line of $file is one error',
  async ({ file, line, text }) => {
    const { run } = await saved({ ...PROJECT, [file]: text })
    const { out } = await run('lint --config @/countersign.yaml')
    expect(out).toMatch(new RegExp(`^@/${file}:${line}:1: error: .*tab.*use spaces\n.*: 1 error,`))
  },
)
