import { describe, expect, test } from 'vitest'
import { define, POD, readPolicy, SCANNER, spec, WAYS } from './no-config-setup.ts'

const labels = { app: 'api' }
const DEPLOYMENT = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'api' },
  spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
}

/** Autogen makes it a rule for a Deployment's template too. */
const WANTS_DIGEST = define('ValidatingPolicy', 'digests', {
  validations: [{ expression: "object.spec.containers.all(c, c.image.contains('@'))" }],
})

describe.each(['scan --registry', 'simulate'])('a rule that wants a digest, in %s,', (way) => {
  test.each([
    ['passes a Pod that a denying policy pins', SCANNER, POD, 0],
    ['fails it during a trial', readPolicy('scanned', { validationActions: ['Audit'] }), POD, 1],
    ['fails a template, since only Pods are pinned', SCANNER, DEPLOYMENT, 1],
  ])('%s', async (_, policy, object, code) => {
    expect(await WAYS[way]?.([policy, WANTS_DIGEST], object)).toMatchObject({ code })
  })
})
