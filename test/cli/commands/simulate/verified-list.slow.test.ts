import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { formatRules, getValidity, HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import { manifest } from '#test/shared/tools/apiserver/input/manifests.ts'
import { signedProject } from './signed-project.ts'

const SKIP = "ClusterRole countersign-verified lists this Pod's images as verified"
const ASSUMPTION = 'no Pod is listed as verified'

interface Dump {
  objects?: ('role' | 'binding')[]
  hoursAgo?: number
  namespace?: string
}

/** Simulates a ReplicaSet with a signed image, beside a dump of the list. */
async function simulateWith({ objects = ['role', 'binding'], hoursAgo = 0, namespace }: Dump) {
  const { read, write, run, simulate, registry, digest } = await signedProject()
  const config = parse(read('config'))
  config.outcomes.onMissing = 'verify'
  config.clusters[0].replacements = { validHours: 24 }
  write('config', [config])
  const { out } = await run('webhooks --config @config --cluster prod --token-file @token')
  const [, hash = ''] = /\.resource\('(\w+)'\)/.exec(out) ?? []
  const image = `${registry.host}/web@${digest}`
  const validity = getValidity({ validHours: 24, now: Date.now() - hoursAgo * HOUR_MS })
  const name = `${namespace ?? 'default'} 1=${image} 0= 0=`
  const { role, binding } = createList('prod')
  const stored = { role: { ...role, rules: formatRules([{ hash, name, ...validity }]) }, binding }
  write('list', [manifest('v1', 'Namespace', 'default'), ...objects.map((each) => stored[each])])
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image }] } }
  const spec = { selector: { matchLabels: labels }, template }
  write('set', [manifest('apps/v1', 'ReplicaSet', 'web', { spec })])
  const line = '-f @set --existing @list --config @config'
  const { out: json, err } = await simulate(`${line} -o json`)
  expect(err).toBe('')
  return { ...JSON.parse(json).requests.at(-1), said: (await simulate(line)).said }
}

test.each<[string, Dump, string[], boolean]>([
  ['a listed Pod skips both webhooks', {}, ['mutating-webhook', 'validating-webhook'], false],
  ['an expired entry skips no validation', { hoursAgo: 26 }, ['mutating-webhook'], false],
  ["another namespace's entry skips nothing", { namespace: 'other' }, [], false],
  ['a role without its binding skips nothing', { objects: ['role'] }, [], true],
  ['without the list, nothing is skipped', { objects: [] }, [], true],
])('%s', async (_, dump, skipped, isAssumed) => {
  const { title, verdict, steps, assumptions, said } = await simulateWith(dump)
  expect([title, verdict]).toEqual([expect.stringContaining('CREATE Pod'), 'admitted'])
  const stages = (steps as { stage: string; reason: string }[])
    .filter(({ reason }) => reason === SKIP)
    .map(({ stage }) => stage)
  expect(stages).toEqual(skipped)
  expect(said.includes(SKIP)).toBe(skipped.length > 0)
  expect(assumptions.filter((each: string) => /verified|managedFields/.test(each))).toEqual(
    isAssumed ? [expect.stringContaining(ASSUMPTION)] : [],
  )
})
