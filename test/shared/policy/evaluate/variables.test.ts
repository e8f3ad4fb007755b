import { describe, expect, test } from 'vitest'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { pod } from '../review.ts'
import { DIGEST, run } from './setup.ts'

describe('the variables of an expression', () => {
  const gone = { operation: 'DELETE' as const, object: null, oldObject: pod('a:1') }

  test.each<{ name: string; expression: string; request?: Partial<AdmissionRequest> }>([
    { name: 'object', expression: 'object.metadata.name == "web" && oldObject == null' },
    {
      name: 'oldObject of a DELETE',
      expression: 'object == null && oldObject.metadata.name == "web"',
      request: gone,
    },
    {
      name: 'an empty object of a DELETE',
      expression: 'object == null',
      request: { ...gone, object: {} },
    },
    { name: 'images of a DELETE', expression: 'images.containers == ["a:1"]', request: gone },
    {
      name: 'request',
      expression:
        'request.namespace == "shop" && request.kind.kind == "Pod" && request.userInfo.username == "dev" && request.object.metadata.name == "web"',
    },
    {
      name: 'what is empty in a request is not set',
      expression: '!has(request.name) && !has(request.subResource) && has(request.operation)',
      request: { name: '' },
    },
    {
      name: 'a subresource',
      expression: 'request.subResource == "ephemeralcontainers"',
      request: { subResource: 'ephemeralcontainers' },
    },
    {
      name: 'images of every kind',
      expression:
        'images.initContainers == [] && images.ephemeralContainers == [] && images.containers == ["registry.test/app:1"]',
    },
    {
      name: 'images of something without Pods',
      expression: 'size(images) == 0',
      request: {
        kind: { group: '', version: 'v1', kind: 'Service' },
        resource: { group: '', version: 'v1', resource: 'services' },
        requestResource: { group: '', version: 'v1', resource: 'services' },
        object: { spec: {} },
      },
    },
    {
      name: 'attestors',
      expression:
        'size(attestors) == 1 && "release" in attestors && attestors.release == attestors["release"]',
    },
    {
      name: 'parts of a reference',
      expression:
        'parseImageReference("nginx").registry() == "index.docker.io" && image("nginx").repository() == "library/nginx" && image("nginx").tag() == "latest" && image("nginx").identifier() == "latest" && image("nginx").digest() == "" && !image("nginx").containsDigest()',
    },
    {
      name: 'a tag beside a digest does not count',
      expression: `image("a.test/bb:1@${DIGEST}").tag() == "" && image("a.test/bb:1@${DIGEST}").containsDigest() && image("a.test/bb:1@${DIGEST}").identifier() == "${DIGEST}"`,
    },
    {
      name: 'the identifier with its separator, by which a reference can be put together again',
      expression: `image("nginx").identifierWithSeparator() == ":latest" && image("a.test/bb:1").identifierWithSeparator() == ":1" && image("a.test/bb:1@${DIGEST}").identifierWithSeparator() == "@${DIGEST}"`,
    },
    { name: 'what is no reference', expression: '!isImage("A B") && isImage("a/b:c")' },
    {
      name: 'functions of Kyverno that need nothing from outside',
      expression:
        'json.unmarshal("{\\"a\\":1}").a == 1.0 && md5("") == "d41d8cd98f00b204e9800998ecf8427e" && parseServiceAccount("system:serviceaccount:shop:bot").Name == "bot" && math.round(1.25, 1) == 1.3',
    },
  ])('$name', async ({ expression, request }) => {
    const result = await run({ validations: [{ expression, message: 'no' }] }, request)
    expect(result).toMatchObject({ status: 'pass', message: 'success' })
  })

  test.each([
    {
      name: 'a reference that is none',
      expression: 'image("A B").tag() == ""',
      message: /^failed to evaluate policy: image reference "A B": /,
    },
    {
      name: 'an attestor that is none',
      expression: 'verifyImageSignatures("registry.test/app:1", ["release"]) > 0',
      message:
        /^failed to evaluate policy: verifyImageSignatures: the list holds something that is not an attestor$/,
    },
    {
      name: 'an object that is not there',
      expression: 'object.spec.x == 1',
      message: /^failed to evaluate policy: no such key: x$/,
      fault: { kind: 'missing-key' },
    },
  ])('$name is an error', async ({ expression, message, fault }) => {
    const result = await run({ validations: [{ expression }] })
    expect(result).toEqual({
      status: 'error',
      detail: expect.any(String),
      message: expect.stringMatching(message),
      fault,
    })
  })
})
