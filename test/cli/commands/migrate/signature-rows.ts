import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { keyPair } from '#test/shared/signature/setup.ts'
import { keys } from './world.ts'

export const SCAN = 'https://example.com/scan/v1'
const signer = (whose: string) => localSigner(keyPair('P-256', whose).privateKey)
const hoursAgo = (hours: number) => new Date(Date.now() - hours * 3_600_000).toISOString()

export const PREDICATES: Record<string, [string, Record<string, unknown>]> = {
  clean: [
    'a',
    { critical: 0, ok: true, tool: { uri: 'pkg:trivy@1' }, tags: ['x'], at: hoursAgo(1) },
  ],
  dirty: [
    'a',
    {
      grade: 'low',
      critical: 3,
      ok: false,
      tool: { uri: 'pkg:other' },
      tags: ['x', 'z'],
      at: hoursAgo(99),
    },
  ],
  bare: ['a', { ok: true, grade: '1' }],
  foreign: [
    'b',
    { critical: 0, ok: true, tool: { uri: 'pkg:trivy@1' }, tags: ['x'], at: hoursAgo(1) },
  ],
}

/** An image is named after the keys that signed it, or after the predicate that it has. */
export const IMAGES = ['none', 'a', 'b', 'ab', 'bc', 'abc', ...Object.keys(PREDICATES)]

export async function pushImages(url: string): Promise<void> {
  for (const repository of IMAGES) {
    const target = { url, repository: `shop/${repository}` }
    const descriptor = await pushImage(target, { text: repository, tag: '1' })
    const image = { descriptor, reference: target.repository }
    const [whose, predicate] = PREDICATES[repository] ?? []
    if (whose && predicate) {
      await attest(target, image, signer(whose), { predicateType: SCAN, predicate, layout: 'tag' })
    } else if (repository !== 'none')
      await signImage(target, image, [...repository].map(signer), 'tag')
  }
}

const is = (key: string, operator: string, value: unknown) => ({
  key: `{{ ${key} }}`,
  operator,
  value,
})
const attested = (conditions: object[], whose = ['a']) => ({
  attestors: [],
  attestations: [
    { type: SCAN, attestors: [{ count: 1, entries: whose.map((each) => keys(each)) }], conditions },
  ],
})
const all = (...conditions: object[]) => attested([{ all: conditions }])

/** An entry of `verifyImages`, and the images that Kyverno admits under it. */
export const SIGNATURE_ROWS: [string, object, string[]][] = [
  ['one key', {}, ['a', 'ab', 'abc']],
  ['every key of one text', { attestors: [{ entries: [keys('a', 'b')] }] }, ['ab', 'abc']],
  [
    'a count',
    { attestors: [{ count: 2, entries: [keys('a', 'b'), keys('c')] }] },
    ['ab', 'bc', 'abc'],
  ],
  [
    'every set',
    { attestors: [{ entries: [keys('b')] }, { count: 1, entries: [keys('a'), keys('c')] }] },
    ['ab', 'bc', 'abc'],
  ],
  [
    'a nested set, which counts once',
    {
      attestors: [
        {
          count: 2,
          entries: [
            keys('a'),
            { attestor: { count: 1, entries: [keys('b', 'c')] } },
            { attestor: { entries: [keys('a', 'c')] } },
          ],
        },
      ],
    },
    ['ab', 'abc'],
  ],
  [
    'a signed annotation',
    { attestors: [{ entries: [{ ...keys('a'), annotations: { env: 'prod' } }] }] },
    [],
  ],
  ['an attestation', attested([]), ['clean', 'dirty', 'bare']],
  ['a number', all(is('critical', 'LessThanOrEquals', 2)), ['clean']],
  ['a wildcard', all(is('tool.uri', 'Equals', 'pkg:trivy@*')), ['clean']],
  ['a difference', all(is('tool.uri', 'NotEquals', 'pkg:trivy@1')), ['dirty']],
  ['a difference that no quantity has', all(is('grade', 'NotEquals', 'high')), ['dirty']],
  ['none of a list', all(is('tags', 'AllNotIn', ['z'])), ['clean']],
  ['one of a list', all(is('tags', 'AnyIn', ['z'])), ['dirty']],
  ['an age', all(is("time_since('', '{{ at }}', '')", 'LessThan', '24h')), ['clean']],
  ['a pattern', all(is("regex_match('^pkg:o', '{{ tool.uri }}')", 'Equals', true)), ['dirty']],
  [
    'alternatives that are all there',
    attested([{ any: [is('ok', 'Equals', true), is('critical', 'Equals', 3)] }]),
    ['clean', 'dirty'],
  ],
  [
    'a payload of either attestor',
    attested([{ all: [is('critical', 'Equals', 0)] }], ['a', 'b']),
    ['clean', 'foreign'],
  ],
]
