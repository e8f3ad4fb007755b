import { expect } from 'vitest'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import type { Files } from '../simulate/scratch.ts'
import { chartIn } from './charts.ts'
import { folderWith } from './folder.ts'
import { good } from './samples.ts'

export function repositoryWith(files: Files) {
  const folder = folderWith({ 'app.yaml': good(), ...chartIn('web'), ...files })
  async function unknown(line: string) {
    const { code, out, err } = await folder.scan(`${line} -o json`)
    if (out === '') throw new Error(err)
    const { objects, faults }: ScanReport = JSON.parse(out)
    const others = objects.filter(({ name }) => name !== 'app')
    const said = others.map(({ place, verdict, findings }) => {
      return `${place.file} ${verdict}: ${findings[0]?.message}`
    })
    return { code, faults, said }
  }
  return { ...folder, unknown }
}

export function unknownBecause(text: string) {
  const said = [expect.stringContaining(text)]
  return { code: 2, faults: [], said }
}
