import { Readable } from 'node:stream'
import { onTestFinished } from 'vitest'
import type { Io } from '#cli/common/io.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { type Files, scratch } from '../simulate/scratch.ts'
import { POLICY } from './samples.ts'

/** A working folder with these files. Every scan is given `rules/policy.yaml`. */
export function folderWith(files: Files) {
  const folder = scratch({ 'rules/policy.yaml': POLICY, ...files })
  const before = process.cwd()
  process.chdir(folder.at('.'))
  onTestFinished(() => process.chdir(before))
  const scan = (line: string, io?: Partial<Io>) => folder.run(`scan -p rules ${line}`, io)

  async function report(line: string, io?: Partial<Io>) {
    const { code, out, err } = await scan(`${line} -o json`, io)
    if (out === '') throw new Error(err)
    const { files, faults: errors, notices }: ScanReport = JSON.parse(out)
    const reported = notices.filter(({ type }) => type === 'info').map(({ message }) => message)
    return { code, err, files, reported, faults: errors.map(({ message }) => message) }
  }
  return { ...folder, scan, report }
}

export function piped(...chunks: string[]): Partial<Io> {
  return {
    input: Readable.from(chunks.map((each) => Buffer.from(each))),
    isInputRedirected: () => true,
  }
}
