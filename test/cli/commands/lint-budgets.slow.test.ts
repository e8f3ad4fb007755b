import { expect, test } from 'vitest'
import { openFleet } from './deploy/fleet/fleet.ts'
import { useRegistries } from './deploy/fleet/registries.ts'

useRegistries()

test.each([
  ['names the budget and the exception that is past it', 300, true],
  ['says nothing of patterns that fit', 30, false],
])('for a cluster with the verified list, lint %s', async (_, count, warns) => {
  const exception = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'teams', namespace: 'shop' },
    spec: {
      policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }],
      matchConditions: [{ name: 'shop', expression: "request.namespace == 'shop'" }],
      images: Array.from({ length: count }, (_, at) => `vendor.example.com/team-${at}/*`),
    },
  }
  const files = { clusters: { east: { replacements: {} } }, more: [exception] }
  const { code, out, err } = await (await openFleet(files, { east: [] })).run('lint')
  const warning =
    /warning: .*in cluster east, policy signed .*budget of a match condition.*shop\/teams/
  expect([code, warning.test(out)], out + err).toEqual([0, warns])
})
