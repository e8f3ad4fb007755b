import { bad, good } from './samples.ts'

export const K = 'app/kustomization.yaml'
export const UNKNOWN = `app unknown ${K}`
export const PATCHED = {
  [K]: 'resources: [map.yaml]\npatches: [{ path: edit.yaml }]',
  'app/map.yaml': good(),
  'app/edit.yaml': bad(),
}
