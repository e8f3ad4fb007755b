import type { ScanFile, Unrendered } from './input.ts'
import { API_SERVER, NOT_RENDERED, type ScannedObject, type ScanRegion } from './report.ts'

/** The place of something whose line is not certain. */
export function placeInFile(file: string): ScanRegion {
  return { file, line: 1, column: 1, endColumn: 1, isFileOnly: true }
}

/** The files that findings can name: a rendered text stands for its sources. */
export function listSources(files: readonly ScanFile[]): ScanFile[] {
  return files.flatMap((file) => file.rendered?.sources ?? file)
}

/** Several overlays can share a source, which is named once. */
export function listSourceNames(files: readonly ScanFile[]): string[] {
  const names = listSources(files).map(({ name }) => name)
  return files.some(({ rendered }) => rendered) ? [...new Set(names)] : names
}

/** One unknown object stands for all that a kustomization or chart would have rendered. */
export function toUnknownObject({ from, message }: Unrendered): Omit<ScannedObject, 'verdict'> {
  const place = from.release?.place ?? placeInFile(from.file)
  const isChart = from.type === 'chart'
  return {
    apiVersion: isChart ? 'v2' : 'kustomize.config.k8s.io/v1beta1',
    kind: isChart ? 'Chart' : 'Kustomization',
    name: from.name,
    namespace: '',
    place,
    findings: [
      { verdict: 'unknown', policy: API_SERVER, check: NOT_RENDERED, message, place, fields: [] },
    ],
    passed: [],
    skipped: [],
  }
}
