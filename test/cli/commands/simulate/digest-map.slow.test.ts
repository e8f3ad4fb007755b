import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { formatRules, getValidity } from '#shared/tools/fleet/verified-list/role.ts'
import { DIGEST_MAP, formatMapRules } from '#shared/tools/webhook/digest-map/format.ts'
import { createMapPolicy } from '#shared/tools/webhook/digest-map/policy.ts'
import { manifest } from '#test/shared/tools/apiserver/input/manifests.ts'
import { signedProject } from './signed-project.ts'

const UID = '7d0f5a52-3c1e-4b7a-9d55-0c6e1f2a3b4c'

interface Row {
  flags?: string
  kind?: string
  lacksMap?: true
}

/** Simulates a workload that names a signed tag, beside a dump of the list and of the map. */
async function simulateWith({ flags = '--offline', kind = 'ReplicaSet', lacksMap }: Row) {
  const { read, write, run, simulate, registry, digest } = await signedProject()
  const config = parse(read('config'))
  config.outcomes.onMissing = 'verify'
  const replacements = { validHours: 24, tags: true }
  Object.assign(config.clusters[0], { replacements, pin: 'pods', kubernetes: '1.37' })
  write('config', [config])
  const { out } = await run('webhooks --config @config --cluster prod --token-file @token')
  const [, hash = ''] = /\.resource\('(\w+)'\)/.exec(out) ?? []
  const [twin = ''] = /twin-\S+/.exec(out) ?? []
  const tag = `${registry.host}/web:signed`
  const validity = getValidity({ validHours: 24, now: Date.now() })
  const entry = { hash, name: `default 1=${tag}@${digest} 0= 0=`, ...validity }
  const { role, binding } = createList('prod')
  const key = kind === 'DaemonSet' ? `${UID}/5d4f8` : UID
  const rules = formatMapRules([{ namespace: 'default', owner: key, tag, digest }])
  const map = [
    { ...role, metadata: { name: DIGEST_MAP }, rules },
    ...Object.values(createMapPolicy({}, {})),
  ]
  const list = [{ ...role, rules: formatRules([entry]) }, binding, ...(lacksMap ? [] : map)]
  write('list', [manifest('v1', 'Namespace', 'default'), ...list])
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: tag }] } }
  const spec = { selector: { matchLabels: labels }, template }
  const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'top' }
  const ownerReferences = kind === 'ReplicaSet' ? [{ ...owner, controller: true }] : []
  const metadata = { name: 'web', uid: UID, resourceVersion: '7', ownerReferences }
  write('workload', [{ apiVersion: 'apps/v1', kind, metadata, spec }])
  const line = `-f @workload --existing @list --config @config ${flags.replace('TWIN', twin)}`
  const { out: json, err } = await simulate(`${line} -o json`)
  expect(err).toBe('')
  const { verdict, requests } = JSON.parse(json)
  const pod = requests.at(-1)
  expect(pod.title).toContain('CREATE Pod')
  return { ...pod, verdict, tag, digest }
}

test.each<[string, Row, string, string[]]>([
  [
    'without a registry, the map supplies the digest',
    {},
    'used',
    [
      'the digest map has a digest for the Pod, so it marks the Pod',
      "so it goes to the webhook's twin, which fails open",
      'mutate could not reach the registry, so the digest map supplies the digest of',
      "lists this Pod's images as verified",
    ],
  ],
  [
    'without the functions, the map supplies the digest',
    { flags: '--answer TWIN=down' },
    'used',
    ['mutate did not answer, so the digest map supplies the digest of'],
  ],
  [
    'while all is up, mutate supplies it',
    { flags: '' },
    'not-needed',
    ['mutate has answered, so the digest map is not needed'],
  ],
])('%s', async (_, row, state, reasons) => {
  const { verdict, object, steps, assumptions, tag, digest } = await simulateWith(row)
  expect([verdict, object.spec.containers[0].image]).toEqual(['admitted', `${tag}@${digest}`])
  expect(object.metadata.annotations[MARK_ANNOTATION].split(' ')[0]).toBe(state)
  const said = steps.map(({ reason }: { reason: string }) => reason).join('\n')
  for (const reason of reasons) expect(said).toContain(reason)
  expect(assumptions.join()).not.toContain('digest map')
})

test.each<[string, Row, string]>([
  ['names the command that gives the map', { lacksMap: true }, 'mutatingadmissionpolicybinding/'],
  ["does not guess a Deployment's ReplicaSet", { kind: 'Deployment' }, "the Pod's owner is new"],
  ["does not guess a DaemonSet's revision", { kind: 'DaemonSet' }, "the Pod's revision is new"],
])('simulate %s', async (_, row, assumption) => {
  const { verdict, assumptions } = await simulateWith(row)
  expect(assumptions.join()).toContain(assumption)
  expect(verdict).toBe('undecided')
})
