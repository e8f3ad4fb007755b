import { manifest } from './releases.ts'
import { bad, good } from './samples.ts'

export const FOLDERS = { 'apps/a/map.yaml': bad('one'), 'apps/b/map.yaml': good('two') }

export const POD = manifest('v1', 'Pod', 'web', {
  spec: { containers: [{ name: 'a', image: 'a:1' }] },
})

export const LOCKED = { labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } }
