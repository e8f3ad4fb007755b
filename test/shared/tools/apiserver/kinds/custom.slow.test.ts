import { describe, expect, test } from 'vitest'
import type { JsonObject, JsonValue } from '#shared/json.ts'
import { loadCatalog, TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import { gadgets, withSpec } from './definition.ts'

const GADGETS = { group: 'example.com', version: 'v1', resource: 'gadgets' }
const OPEN = { 'x-kubernetes-preserve-unknown-fields': true }
const EMBEDDED = { 'x-kubernetes-embedded-resource': true }
const withA = (a: JsonObject) => ({ type: 'object', properties: { a } })

const catalogOf = (definition: JsonObject) =>
  loadCatalog({ minor: TYPES_MINOR, definitions: [definition] })
const kindWith = async (spec: JsonObject) =>
  (await catalogOf(gadgets(withSpec(spec)))).resource(GADGETS)!.kind

describe('a custom resource', () => {
  test.each<[string, JsonObject, JsonValue, JsonValue, string[]]>([
    ['loses unknown fields', withA({}), { c: 1, b: 1, a: 1 }, { a: 1 }, ['spec.b', 'spec.c']],
    ['keeps empty values', withA({}), { a: [] }, { a: [] }, []],
    ['preserves fields if asked to', OPEN, { b: { c: null } }, { b: { c: null } }, []],
    [
      'prunes again in a known field',
      { ...OPEN, ...withA({}) },
      { a: { b: 1 } },
      { a: {} },
      ['spec.a.b'],
    ],
    ['prunes items', { items: {} }, [{ b: 1 }], [{}], ['spec[0].b']],
    ['preserves the items of an open list', { ...OPEN, items: {} }, [{ b: 1 }], [{ b: 1 }], []],
    ['loses a null', withA({}), { a: null }, {}, []],
    ['keeps a nullable null', withA({ nullable: true, default: 1 }), { a: null }, { a: null }, []],
    ['gets a default for a null', withA({ default: 1 }), { a: null }, { a: 1 }, []],
    ['gets defaults in a default', { ...withA({ default: 1 }), default: {} }, null, { a: 1 }, []],
    ['gets none below an absent field', withA(withA({ default: 1 })), {}, {}, []],
    ['gets defaults in a map', { additionalProperties: { default: 1 } }, { b: null }, { b: 1 }, []],
    [
      'has embedded metadata decoded',
      EMBEDDED,
      { kind: 'A', metadata: { labels: {}, b: 1 } },
      { kind: 'A', metadata: {} },
      ['spec.metadata.b'],
    ],
  ])('%s', async (_, schema, spec, expected, unknown) => {
    const kind = await kindWith(schema)
    const { object, unknownFields } = kind.decode({ spec })
    expect([kind.withDefaults(object).spec, unknownFields]).toEqual([expected, unknown])
  })

  test.each<[JsonObject, string, string]>([
    [
      { spec: { metadata: { name: 1, generateName: 'a' } } },
      'spec.metadata.name',
      'spec.metadata: Invalid value: {"generateName":"a","name":1}: json: cannot unmarshal number into Go struct field ObjectMeta.name of type string',
    ],
    [
      { metadata: { name: 1 } },
      'metadata.name',
      'json: cannot unmarshal number into Go struct field ObjectMeta.name of type string',
    ],
    [{ spec: { kind: 1 } }, 'spec.kind', 'spec.kind: Invalid value: 1: must be a string'],
  ])('%j is refused at %s', async (object, path, message) => {
    const kind = await kindWith(EMBEDDED)
    expect(() => kind.decode(object)).toThrow(expect.objectContaining({ path, message }))
  })

  test('defaults that multiply are cut short', async () => {
    let schema: JsonObject = {}
    for (let level = 0; level < 9; level++)
      schema = { default: Array(99).fill(null), items: schema }
    const kind = await kindWith(schema)
    expect(() => kind.withDefaults({})).toThrow('Request entity too large')
  })
})

describe('a definition', () => {
  test('gives its lists their type', async () => {
    const { schema } = await kindWith({
      type: 'array',
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['a'],
      items: withA({ type: 'string', default: 'x' }),
    })
    const fields = new Map([['a', { type: 'scalar', scalar: 'string', default: 'x' }]])
    expect(schema.fields?.get('spec')).toEqual({
      type: 'list',
      topology: 'map',
      keys: ['a'],
      items: { type: 'struct', fields },
    })
  })

  test.each([
    ['v1', 'status', 'Gadget'],
    ['v1', 'scale', 'Scale'],
    ['v2', 'status', undefined],
    ['v3', '', undefined],
  ])('serves %s gadgets/%s as %s', async (version, subresource, kind) => {
    const catalog = await catalogOf(
      gadgets({ subresources: { status: {}, scale: {} } }, {}, { served: false }),
    )
    expect(catalog.resource({ ...GADGETS, version }, subresource)?.kind.gvk.kind).toBe(kind)
  })

  test('converts to each of its versions, served or not, without pruning', async () => {
    const { resource, equivalents, convert } = await catalogOf(gadgets({}, {}, { served: false }))
    const v1 = resource(GADGETS)!
    expect(equivalents(v1).map(({ kind }) => convert({ a: 1 }, v1.kind, kind))).toEqual([
      { apiVersion: 'example.com/v2', a: 1 },
      { apiVersion: 'example.com/v3', a: 1 },
    ])
  })

  test.each<JsonObject>([{}, { spec: 1 }, { spec: { names: [], versions: [null, {}] } }])(
    '%j serves nothing',
    async (definition) => {
      expect((await catalogOf(definition)).resource(GADGETS)).toBeUndefined()
    },
  )
})
