import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { requireTeam } from '#test/fakes/validating.ts'

export const SEAL_ONLY = {
  config: { outcomes: { onMissing: 'deny', key: { secrets: [{ id: 'a', env: 'SEAL' }] } } },
}
export const PIN_WORKLOADS = { cluster: { pin: 'workloads' } }

export const everyContainer = (test: string) => ({
  expression: `object.spec.containers.all(c, ${test})`,
})

/** A denying ValidatingPolicy with a validation for each test, which every container `c` has to pass. */
export function rule(tests: string[], spec: object = {}) {
  const validations = tests.map(everyContainer)
  return requireTeam('rule', ['pods'], {
    spec: { validationActions: ['Deny'], validations, ...spec },
  })
}

export const BANS_TAG = "!c.image.endsWith(':1.0')"
export const WANTS_VERSION = "c.image.matches(':[0-9.]+$')"
export const WANTS_DIGEST = "c.image.contains('@sha256:')"

export function deployment(image: string): JsonObject {
  const object = JSON.parse(JSON.stringify(workload('Deployment', image)))
  return withMetadata(object, { namespace: 'shop' })
}

export const OF_OPERATOR = {
  name: 'db',
  namespace: 'shop',
  ownerReferences: [{ apiVersion: 'a.io/v1', kind: 'Db', name: 'a', uid: 'a', controller: true }],
}
