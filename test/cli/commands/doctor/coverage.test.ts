import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { checkCoverage } from '#cli/commands/doctor/coverage.ts'
import { checkOrder } from '#cli/commands/doctor/order.ts'
import { tracing } from '#test/fakes/pod-mutations.ts'
import { DOCTOR_SAYS } from '#test/sentences/status.ts'
import { type Edit, edit, envs, folder, useDoctorProject, webhooks } from '../doctor-setup.ts'
import { diagnose, lenient, less, PINNING, SAME, setting } from './coverage-setup.ts'

useDoctorProject()

describe('the check of coverage', () => {
  // The policy when the webhooks were applied, and now.
  test.each<[string, Edit, Edit, string]>([
    [
      'more namespaces',
      envs('a'),
      envs('a, b'),
      less(`${DOCTOR_SAYS.requires('namespaceSelector', 'env')} (a)`),
    ],
    ['pinning', SAME, PINNING, less('there is no webhook', 'mutating')],
    [
      'failing closed',
      setting('failurePolicy: Ignore'),
      SAME,
      lenient('failurePolicy is Ignore, so everything is admitted while the functions are down'),
    ],
  ])('compares what the cluster sends after an edit: %s', async (_, before, now, expected) => {
    await edit(before)
    const applied = await webhooks()
    await edit(now)
    expect(await diagnose(checkCoverage, applied)).toBe(expected)
  })

  test.each<[string, string[], Edit, string]>([
    [
      'a namespace left out by hand',
      [],
      [/( +)- kube-system\n/g, '$&$1- shop\n'],
      less(
        'namespaceSelector requires kubernetes.io/metadata.name notin (kube-node-lease,kube-system,shop)',
        'validating, mutating',
      ),
    ],
    [
      'a validating webhook that calls mutate',
      [],
      ['ivpol/validate', 'ivpol/mutate'],
      less('there is no webhook'),
    ],
  ])('compares a configuration with %s', async (_, flags, [from, to], expected) => {
    await edit(PINNING)
    const applied = (await webhooks(...flags)).replace(from, to)
    expect(await diagnose(checkCoverage, applied)).toBe(expected)
  })
})

describe('the check of order', () => {
  test.each<[string, (webhooks: object[]) => object[], RegExp]>([
    ['as generated', (all) => all, /^ok/],
    ['after the pin', (all) => all.toReversed(), /^fail.*after images are pinned.*out of order/],
    ['twice', (all) => [all[0]!, ...all], /^fail: the webhooks run "b" more than once$/],
  ])('sees MutatingPolicies run %s', async (_, change, expected) => {
    const mutations = ['b', 'shop/a', 'lab/a'].map((key) => JSON.stringify(tracing(key)))
    await writeFile(path.join(folder, 'policies/mutations.yaml'), mutations.join('\n---\n'))
    await edit(PINNING)
    const [mutating, validating] = JSON.parse(await webhooks('-o', 'json')).items
    const items = [{ ...mutating, webhooks: change(mutating.webhooks) }, validating]
    expect(await diagnose(checkOrder, JSON.stringify({ items }))).toMatch(expected)
  })
})
