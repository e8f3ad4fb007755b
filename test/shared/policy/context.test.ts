import { describe, expect, test } from 'vitest'
import { load, policyDocument, said } from './documents.ts'

/** What is said of a policy with one validation, or with one expression elsewhere. */
async function errorsOf(spec: object, document: object = {}) {
  const { errors } = await load([{ ...policyDocument(spec), ...document }])
  return said(errors)
}

const validation = (expression: string) => ({ validations: [{ expression }] })

const NAMESPACED = {
  kind: 'NamespacedImageValidatingPolicy',
  metadata: { name: 'must-sign', namespace: 'shop' },
}

describe('every function of the libraries', () => {
  test.each([
    'image.GetMetadata("a").digest == ""',
    'image.getMetadata("a").digest == ""',
    'resource.Get("v1", "pods", "a", "b").kind == "Pod"',
    'resource.get("v1", "pods", "a", "b").kind == "Pod"',
    'resource.get(resource.toGVR("v1", "Pod"), "a", "b").kind == "Pod"',
    'resource.Get(resource.ToGVR("v1", "Pod"), "a", "b").kind == "Pod"',
    'resource.List("v1", "pods", "a").items.size() == 0',
    'resource.list("v1", "pods", "a", {"x": "y"}).items.size() == 0',
    'resource.list(resource.toGVR("v1", "Pod"), "a").items.size() == 0',
    'resource.list(resource.toGVR("v1", "Pod"), "a", {"x": "y"}).items.size() == 0',
    'http.Get("https://a").ok == true',
    'http.get("https://a", {"x": "y"}).ok == true',
    'http.Post("https://a", {"x": 1}).ok == true',
    'http.post("https://a", "x", {"x": "y"}).ok == true',
    'http.Client("CA").Get("https://a").ok == true',
    'http.client("CA").get("https://a").ok == true',
    'user.parseServiceAccount("a").Name == ""',
    'parseServiceAccount("a").Namespace == ""',
    'sha1("a") == hash.sha1("a") && sha256("a") == hash.sha256("a") && md5("a") == hash.md5("a")',
    'math.round(1.5, 0) == 2.0',
    'random() == random("[a-z]") && random.random() == random.random("[a-z]")',
    'time.now() > timestamp("2026-01-01T00:00:00Z")',
    'time.toCron(time.truncate(time.now(), duration("1h"))) == ""',
    'listObjToMap([{"a": "b"}], [{"c": "d"}], "a", "c")["b"] == "d"',
    'transform.listObjToMap([{"a": "b"}], [{"c": "d"}], "a", "c")["b"] == "d"',
    'json.unmarshal(json.marshal({"a": 1})).a == 1',
    'yaml.parse("a: 1").a == 1',
    'gzip.decompress(gzip.compress("a")) == "a"',
    'namespaceObject == null || namespaceObject.metadata.labels["a"] == "b"',
  ])('%s', async (expression) => {
    expect(await errorsOf(validation(expression))).toEqual([])
  })

  test.each([
    'resource.get("v1", "pods", "a").kind == "Pod"',
    'resource.Get(resource.ToGVR("v1", "Pod"), "a").kind == "Pod"',
    'resource.list("v1", "pods").items.size() == 0',
    'resource.List("v1", "pods", {"x": "y"}).items.size() == 0',
    'resource.list(resource.toGVR("v1", "Pod")).items.size() == 0',
    'resource.list(resource.toGVR("v1", "Pod"), {"x": "y"}).items.size() == 0',
  ])('in a namespaced policy %s, and only there', async (expression) => {
    expect(await errorsOf(validation(expression), NAMESPACED)).toEqual([])
    expect(await errorsOf(validation(expression))).toMatchObject([{ code: 'CEL_CHECK' }])
  })
})

describe('what is refused when a policy loads', () => {
  const POST = 'resource.post is not supported: the connection to the cluster is read-only'
  const PUT = 'http.put is not supported: use http.get or http.post'
  const GLOBAL =
    'globalContext is not supported: the cluster is not watched between requests; use resource.list or resource.get'

  test.each<[string, string]>([
    ['resource.Post("v1", "pods", "a", {}).kind == ""', POST],
    ['resource.post("v1", "pods", {}).kind == ""', POST],
    ['dyn(resource).post("v1", "pods", {}).kind == ""', POST],
    ['http.put("https://a", {}).ok == true', PUT],
    ['globalContext.Get("a") == null', GLOBAL],
    ['globalContext.get("a", "b") == null', GLOBAL],
  ])('%s', async (expression, message) => {
    expect(await errorsOf(validation(expression))).toContainEqual({
      code: 'POLICY_UNSUPPORTED',
      path: 'spec.validations[0].expression',
      message,
    })
  })

  const early = (name: string) =>
    `${name} is not available in exceptions, image extractors or matchImageReferences; use it in a policy's match conditions, variables or validations`

  test.each<[string, string]>([
    ['resource.get("v1", "pods", "a", "b").kind == ""', early('resource')],
    ['http.get("https://a").ok == true', early('http')],
    ['yaml.parse("a").b == true', early('yaml')],
    ['random() == ""', early('random')],
    ['gzip.compress("a") == b""', early('gzip')],
    [
      'time.now() > timestamp("2026-01-01T00:00:00Z")',
      "time has only toCron and truncate here: time.now is for a policy's match conditions, variables and validations",
    ],
  ])(
    'in an extractor and an exception, but not in a match condition: %s',
    async (expression, message) => {
      const matchConditions = [{ name: 'a', expression }]
      const error = { code: 'POLICY_UNSUPPORTED', message }
      expect(await errorsOf({ matchConditions })).toEqual([])
      expect(
        await errorsOf({ images: [{ name: 'a', expression: `${expression} ? ["a"] : ["b"]` }] }),
      ).toMatchObject([error])
      for (const kind of ['ImageValidatingPolicy', 'ValidatingPolicy']) {
        const { errors } = await load([
          {
            apiVersion: 'policies.kyverno.io/v1',
            kind: 'PolicyException',
            metadata: { name: 'a', namespace: 'shop' },
            spec: { policyRefs: [{ kind, name: 'a' }], matchConditions },
          },
        ])
        expect(errors).toMatchObject([error])
      }
    },
  )

  test('namespaceObject where there is only a reference', async () => {
    const matchImageReferences = [{ expression: 'namespaceObject.metadata.name == ref' }]
    expect(await errorsOf({ matchImageReferences })).toEqual([
      {
        code: 'POLICY_UNSUPPORTED',
        path: 'spec.matchImageReferences[0].expression',
        message: 'namespaceObject is not available here',
      },
    ])
  })
})
