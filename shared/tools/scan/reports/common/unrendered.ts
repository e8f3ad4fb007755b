import { counted } from '../../../apiserver/display/numbers.ts'
import { groupsOf } from '../../../grouped.ts'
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

/** The objects that stand for a kustomization or chart without output. */
export function listUnrendered({ objects }: ScanReport): ScannedObject[] {
  return objects.filter(({ findings }) => findings[0] !== undefined && isUnrendered(findings[0]))
}

/** `4 kustomizations and 1 chart`. */
export function formatUnrendered(objects: readonly ScannedObject[]): string {
  return groupsOf(objects, ({ kind }) => kind)
    .map((same) => counted(same.length, same[0].kind.toLowerCase()))
    .join(' and ')
}
