import { manifest, REPO_URL } from './releases.ts'
import { bad, good } from './samples.ts'

export const FOLDERS = { 'apps/a/map.yaml': bad('one'), 'apps/b/map.yaml': good('two') }

export const POD = manifest('v1', 'Pod', 'web', {
  spec: { containers: [{ name: 'a', image: 'a:1' }] },
})

export const LOCKED = { labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } }

export const UNAPPLIED = ['default/one fail', 'default/two pass']
export const remote = (url: string) => ({ '.git/config': `[remote "origin"]\n\turl = ${url}\n` })
export const git = (more: object) => ({ git: { repoURL: REPO_URL, ...more } })
export const DIRECTORIES = git({ directories: [{ path: 'apps/*' }] })
export const LIST = { list: { elements: [{ env: 'dev' }, { env: 'prod' }] } }
