import { describe, expect, test } from 'vitest'
import { buildChain } from '#shared/signature/x509/build-chain.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import { areValidAt, getKey, isSelfIssued } from '#shared/signature/x509/chain.ts'
import {
  CODE_SIGNING,
  type Minted,
  mint,
  mintIntermediate,
  mintRoot,
  NOTARY_NAME,
  VALID,
} from '#test/fakes/pki.ts'

const root = mintRoot()
const middle = mintIntermediate(root)
const leaf = mint({ issuer: middle })
const read = ({ der }: Minted) => parseCertificate(der)

async function build(
  intermediates: readonly Minted[],
  anchors: readonly Minted[],
  of: Minted = leaf,
): Promise<number | 'unsupported' | undefined> {
  const built = await buildChain(read(of), {
    intermediates: intermediates.map(read),
    anchors: anchors.map(read),
    purpose: CODE_SIGNING,
  })
  if (built.status === 'found') return built.chain.length
  return built.status === 'unsupported' ? built.status : undefined
}

describe('buildChain', () => {
  test.each<{
    name: string
    given: readonly Minted[]
    anchors: readonly Minted[]
    length?: number
  }>([
    { name: 'finds a chain through an intermediate', given: [middle], anchors: [root], length: 3 },
    {
      name: 'finds a chain among other certificates in any order',
      given: [leaf, root, mintRoot({ keyName: 'x' }), middle],
      anchors: [root],
      length: 3,
    },
    {
      name: 'ends at an intermediate that is trusted itself',
      given: [],
      anchors: [middle],
      length: 2,
    },
    { name: 'ends at a leaf that is trusted itself', given: [], anchors: [leaf], length: 1 },
    { name: 'finds none without the intermediate', given: [], anchors: [root] },
    { name: 'finds none without a trust anchor', given: [middle, root], anchors: [] },
    {
      name: 'finds none to another key of the same name',
      given: [middle],
      anchors: [mintRoot({ keyName: 'x' })],
    },
    {
      name: 'finds none through an intermediate for other purposes',
      given: [mintIntermediate(root, { purposes: ['1.2.3'] })],
      anchors: [root],
    },
    {
      name: 'finds a chain through an intermediate for all purposes',
      given: [mintIntermediate(root, { purposes: ['2.5.29.37.0'] })],
      anchors: [root],
      length: 3,
    },
    {
      name: 'finds none through an intermediate that is not a CA',
      given: [mintIntermediate(root, { ca: null })],
      anchors: [root],
    },
    {
      name: 'finds none that exceeds the path length of the root',
      given: [middle],
      anchors: [mintRoot({ ca: { pathLength: 0 } })],
    },
  ])('$name', async ({ given, anchors, length }) => {
    expect(await build(given, anchors)).toBe(length)
  })

  test('stops at ten certificates', async () => {
    const names = Array.from({ length: 9 }, (_, i) => i)
    const authorities = [root]
    for (const i of names) {
      const [tip] = authorities.slice(-1)
      authorities.push(
        mintIntermediate(tip!, { subject: NOTARY_NAME(`ca ${i}`), keyName: `ca ${i}` }),
      )
    }
    const deep = mint({ issuer: authorities[8]! })
    expect(await build(authorities.slice(1), [root], deep)).toBe(10)
    const deeper = mint({ issuer: authorities[9]! })
    expect(await build(authorities.slice(1), [root], deeper)).toBe('unsupported')
  })
})

describe('areValidAt', () => {
  const chain = [leaf, root].map(read)
  const [from, to] = VALID.map((date) => date.getTime()) as [number, number]
  test.each([
    [from - 1, false],
    [from, true],
    [to, true],
    [to + 1, false],
  ])('%d: %s', (at, expected) => {
    expect(areValidAt(chain, at)).toBe(expected)
  })
})

test('a certificate is self-issued when it names itself as its issuer', () => {
  expect([root, middle, leaf].map((each) => isSelfIssued(read(each)))).toEqual([true, false, false])
})

describe('the key of a certificate', () => {
  const { spki } = read(mint({ spec: 'RSA 2048' }))

  test('is imported once for each way to sign', async () => {
    const key = await getKey(spki)
    expect(await getKey(spki)).toBe(key)
    expect(await getKey(spki, 'RSASSA_PSS')).not.toBe(key)
  })

  test('is refused outside the algorithm table, every time', async () => {
    const weak = read(mint({ spec: 'RSA 1024' })).spki
    await expect(getKey(weak)).rejects.toMatchObject({ code: 'KEY_INVALID' })
    await expect(getKey(weak)).rejects.toMatchObject({ code: 'KEY_INVALID' })
  })
})
