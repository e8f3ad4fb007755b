import { describe, expect, test } from 'vitest'
import { SIGNER_ANNOTATION } from '#shared/policy/default-deny.ts'
import {
  define,
  exception,
  forbidding,
  IMAGE,
  POD,
  readPolicy,
  SCANNER,
  spec,
  WAYS,
  WITH_REGISTRY,
} from './no-config-setup.ts'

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

test.each(Object.entries(WAYS))("%s applies another namespace's exception", async (_, run) => {
  expect(await run([forbidding(), exception([IMAGE], 'kyverno')], POD)).toMatchObject({ code: 0 })
})

const ANNOTATED = {
  ...SCANNER,
  metadata: { name: 'scanned', annotations: { [SIGNER_ANNOTATION]: 'scan' } },
}

test.each(Object.entries(WITH_REGISTRY))(
  'default deny in %s counts an attestation that the annotation lists',
  async (_, run) => {
    expect(await run([readPolicy('default-deny'), ANNOTATED], POD)).toMatchObject({ code: 0 })
  },
)
