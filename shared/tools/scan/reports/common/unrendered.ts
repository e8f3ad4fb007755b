import { counted } from '../../../../numbers.ts'
import { groupsOf } from '../../../grouped.ts'
import { RELEASE_KINDS } from '../../releases.ts'
import {
  API_SERVER,
  NOT_RENDERED,
  type ScanFinding,
  type ScannedObject,
  type ScanReport,
} from '../../report.ts'

export function isUnrendered({ policy, check }: ScanFinding): boolean {
  return check === NOT_RENDERED && policy === API_SERVER
}

/** The objects that stand for a kustomization or chart without output, and the unknown releases. */
export function listUnrendered({ objects }: ScanReport): ScannedObject[] {
  return objects.filter(({ findings }) => findings[0] !== undefined && isUnrendered(findings[0]))
}

/** `4 kustomizations and 1 chart`. */
export function formatUnrendered(objects: readonly ScannedObject[]): string {
  return groupsOf(objects, getNoun)
    .map((same) => counted(same.length, getNoun(same[0])))
    .join(' and ')
}

function getNoun({ kind }: ScannedObject): string {
  return RELEASE_KINDS.has(kind) ? 'release' : kind.toLowerCase()
}
