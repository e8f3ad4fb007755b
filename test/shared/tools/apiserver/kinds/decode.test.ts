import { describe, expect, test } from 'vitest'
import { JsonDouble, type JsonValue, parseJson, stringifyJson } from '#shared/json.ts'
import { MAX_UNKNOWN_FIELDS } from '#shared/tools/apiserver/kinds/go/decode.ts'
import { holding, kindOf, valueAt } from './served.ts'

const decoded = (kind: string, path: string, value: JsonValue) =>
  valueAt(kindOf(kind).decode(holding(path, value)).object, path)
const CRD = 'apiextensions.k8s.io/v1 CustomResourceDefinition'
const SCHEMA = 'spec.versions.0.schema.openAPIV3Schema'

describe('decoding a built-in object', () => {
  test.each<[string, string, string, JsonValue, JsonValue | undefined]>([
    ['false vanishes', 'Pod', 'spec.hostPID', false, undefined],
    ['false stays in a pointer', 'Pod', 'spec.hostUsers', false, false],
    ['an empty list vanishes', 'Pod', 'spec.readinessGates', [], undefined],
    ['an empty map vanishes', 'Pod', 'spec.nodeSelector', {}, undefined],
    ['a null struct is empty', 'Pod', 'status', null, {}],
    ['a null pointer vanishes', 'Pod', 'spec.affinity', null, undefined],
    ['a required list stays null', 'LimitRange', 'spec.limits', null, null],
    ['a required list stays empty', 'LimitRange', 'spec.limits', [], []],
    ['a required string appears', 'Pod', 'spec.os', {}, { name: '' }],
    ['a null item is a zero value', 'Pod', 'metadata.finalizers', [null], ['']],
    ['an int64 keeps its digits', 'Pod', 'metadata.generation', 2n ** 60n, 2n ** 60n],
    ['a port may be a name', 'Service', 'spec.ports.0.targetPort', 'dns', 'dns'],
    ['the zero time is null', 'Event', 'lastTimestamp', '0001-01-01T00:00:00Z', null],
    [
      'a time is UTC',
      'Event',
      'lastTimestamp',
      '2024-03-01T0:30:00.9+01:00',
      '2024-02-29T23:30:00Z',
    ],
    [
      'microseconds stay',
      'Event',
      'eventTime',
      '2024-03-01T00:00:00.000010Z',
      '2024-03-01T00:00:00.000010Z',
    ],
    ['base64 loses breaks and stray bits', 'Secret', 'data.a', 'Y\r\nR==\n', 'YQ=='],
    ['bytes may be numbers', 'Secret', 'data.a', [1, 2], 'AQI='],
    ['raw JSON stays', 'apps/v1 ControllerRevision', 'data', { a: [] }, { a: [] }],
    ['a whole float has no fraction', CRD, `${SCHEMA}.maximum`, new JsonDouble(2), 2],
    ['a union may be a schema', CRD, `${SCHEMA}.items`, { nullable: false }, {}],
    ['a union may be false', CRD, `${SCHEMA}.additionalProperties`, false, false],
  ])('%s', (_, kind, path, value, expected) => {
    expect(decoded(kind, path, value)).toEqual(expected)
  })

  test.each([
    [0.25, '250m'],
    ['3000k', '3M'],
    ['2.5Mi', '2560Ki'],
    ['2048Ki', '2Mi'],
    ['0.5Ki', '512'],
    ['0.1Ki', '102400m'],
    ['2E4', '20e3'],
    ['1e-12', '1e-9'],
    ['-0Gi', '0'],
    [' 007 ', '007'],
    ['2.500', '2.500'],
    ['08Mi', '8Mi'],
    ['1e2000000000', '100e1999999998'],
  ])('the quantity %j is %s', (value, expected) => {
    expect(decoded('Pod', 'spec.overhead.cpu', value)).toBe(expected)
  })

  test.each<[string, JsonValue, string, string]>([
    ['spec', 1, 'number', 'Pod.spec of type v1.PodSpec'],
    ['spec.volumes', {}, 'object', 'PodSpec.spec.volumes of type []v1.Volume'],
    ['spec.volumes.0.name', true, 'bool', 'Volume.spec.volumes.name of type string'],
    ['spec.dnsPolicy', [], 'array', 'PodSpec.spec.dnsPolicy of type v1.DNSPolicy'],
    ['spec.priority', 2 ** 31, 'number 2147483648', 'PodSpec.spec.priority of type int32'],
    ['spec.priority', new JsonDouble(1), 'number 1.0', 'PodSpec.spec.priority of type int32'],
  ])('%s does not take %j', (path, value, found, field) => {
    const message = `json: cannot unmarshal ${found} into Go struct field ${field}`
    expect(() => decoded('Pod', path, value)).toThrow(
      expect.objectContaining({ message, path: path.replace('.0', '[0]') }),
    )
  })

  test.each([
    ['2024-01-02', ' as "2006-01-02T15:04:05Z07:00": cannot parse "" as "T"'],
    ['2024-13-02T00:00:00Z', ': month out of range'],
    ['2023-02-29T00:00:00Z', ': day out of range'],
    ['2023-02-00T00:00:00Z', ': day out of range'],
    ['2024-02-03T00:00:00Zx', ': extra text: "x"'],
  ])('%s is not a time', (text, cause) => {
    expect(() => decoded('Event', 'lastTimestamp', text)).toThrow(`parsing time "${text}"${cause}`)
  })

  test.each([
    ['aGk', 0],
    ['a b=', 1],
    ['aG=x', 2],
    ['aG=', 3],
    ['aGk=x', 4],
    ['aGk=\nx', 5],
  ])('%j is not base64 from byte %i', (text, offset) => {
    expect(() => decoded('Secret', 'data.a', text)).toThrow(
      `illegal base64 data at input byte ${offset}`,
    )
  })

  test.each([
    ['the first wrong type is reported', { dnsPolicy: 1 }, 'spec.priority'],
    ['a bad quantity takes precedence', { overhead: { cpu: 'x' } }, 'spec.overhead.cpu'],
  ])('%s', (_, later, path) => {
    expect(() => decoded('Pod', 'spec', { priority: 'a', ...later })).toThrow(
      expect.objectContaining({ path }),
    )
  })

  test('unknown fields are dropped and listed, and case counts', () => {
    const { object, unknownFields } = kindOf('Pod').decode({
      spec: { volumes: [{ Name: 'a' }] },
      x: 1,
    })
    expect(unknownFields).toEqual(['spec.volumes[0].Name', 'x'])
    expect(stringifyJson(object)).toBe(
      '{"kind":"Pod","apiVersion":"v1","metadata":{},"spec":{"volumes":[{"name":""}],"containers":null},"status":{}}',
    )
  })

  test('the list of unknown fields is bounded', () => {
    const volumes = Array(MAX_UNKNOWN_FIELDS + 1).fill({ x: 1 })
    expect(kindOf('Pod').decode({ spec: { volumes } }).unknownFields).toHaveLength(
      MAX_UNKNOWN_FIELDS,
    )
  })

  test('__proto__ is an ordinary key', () => {
    const text = '{"__proto__":"a"}'
    expect(stringifyJson(decoded('ConfigMap', 'data', parseJson(text))!)).toBe(text)
  })
})
