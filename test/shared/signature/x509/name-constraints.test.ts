import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { concat } from '#shared/bytes.ts'
import {
  altNames,
  commonName,
  exclude,
  type Level,
  mintChain,
  nameConstraints,
  names,
  permit,
} from '#test/fakes/constraints.ts'
import { extension, NULL } from '#test/fakes/pki.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { verifyChain } from './setup.ts'

const { dns, email, uri, ip, other } = names
const units = (...values: string[]) => names.directory(values.map((each) => ['2.5.4.11', each]))
const zeros = (count: number) => Array<number>(count).fill(0)
const TEN = ip(10, 0, 0, 0, 255, 240, 0, 0)
const SIX = ip(0xfd, ...zeros(15), 0xff, ...zeros(15))
/** `OU=a` as a BMPString. */
const BMP = der.context(
  4,
  der.sequence(der.set(der.sequence(der.oid('2.5.4.11'), der.element(0x1e, Uint8Array.of(0, 97))))),
)

/** The status of a name under a permitted subtree, and under an excluded one. */
const STATUSES = {
  inside: ['found', 'refused'],
  outside: ['refused', 'found'],
  'inside only for Go': ['unsupported', 'found'],
  unconstrained: ['found', 'found'],
  'never allowed': ['refused', 'refused'],
  'not comparable': ['unsupported', 'unsupported'],
}

test.each<[string, keyof typeof STATUSES, subtree: Uint8Array, name: Uint8Array]>([
  ['the same DNS name in another case', 'inside', dns('Shop.test'), dns('shop.TEST')],
  ['a subdomain', 'inside', dns('shop.test'), dns('a.b.shop.test')],
  ['a longer label', 'outside', dns('shop.test'), dns('workshop.test')],
  ['a subdomain under a leading dot', 'inside', dns('.shop.test'), dns('a.shop.test')],
  ['the domain under a leading dot', 'outside', dns('.shop.test'), dns('shop.test')],
  ['a DNS name under an empty subtree', 'inside', dns(''), dns('shop.test')],
  ['a wildcard under its domain', 'inside', dns('shop.test'), dns('*.shop.test')],
  ['a wildcard around the subtree', 'never allowed', dns('a.shop.test'), dns('*.shop.test')],
  ['a wildcard two labels above', 'outside', dns('a.b.shop.test'), dns('*.shop.test')],
  ['a DNS name with a last dot', 'never allowed', dns('shop.test'), dns('shop.test.')],
  ['a DNS name with a NUL', 'never allowed', dns('shop.test'), dns('evil.test\0.shop.test')],
  ['a DNS name under a broken subtree', 'not comparable', dns('shop..test'), dns('shop.test')],
  ['a name of another form', 'unconstrained', dns('shop.test'), email('a@other.test')],
  ['the same mailbox', 'inside', email('a@shop.test'), email('a@SHOP.test')],
  ['a mailbox in another case', 'outside', email('a@shop.test'), email('A@shop.test')],
  ['a mailbox on the host', 'inside', email('shop.test'), email('a@shop.test')],
  ['a mailbox below the host', 'inside only for Go', email('shop.test'), email('a@mail.shop.test')],
  ['a mailbox in the domain', 'inside', email('.shop.test'), email('a@mail.shop.test')],
  ['a mailbox on the domain itself', 'outside', email('.shop.test'), email('a@shop.test')],
  ['an address with two @', 'never allowed', email('.shop.test'), email('a@evil.test@a.shop.test')],
  ['an address without @', 'never allowed', email('shop.test'), email('shop.test')],
  ['a quoted mailbox', 'not comparable', email('a@shop.test'), email('"a"@shop.test')],
  ['a URI on the host', 'inside', uri('shop.test'), uri('https://u:p@SHOP.test:8443/a@b')],
  ['a URI below the host', 'inside only for Go', uri('shop.test'), uri('https://ci.shop.test/')],
  ['a URI in the domain', 'inside', uri('.shop.test'), uri('spiffe://ci.shop.test')],
  ['the host as a user', 'outside', uri('shop.test'), uri('https://shop.test@evil.test/')],
  ['the host in a fragment', 'outside', uri('shop.test'), uri('https://evil.test#@shop.test')],
  ['a backslash', 'never allowed', uri('shop.test'), uri('https://evil.test\\@shop.test')],
  ['an escaped host', 'not comparable', uri('shop.test'), uri('https://%73hop.test/')],
  ['a URI without a host', 'never allowed', uri('shop.test'), uri('urn:shop.test')],
  ['a URI with an IPv4 address', 'never allowed', uri('shop.test'), uri('https://10.0.0.1/')],
  ['a URI with an IPv6 address', 'never allowed', uri('shop.test'), uri('https://[fd00::1]/')],
  ['the last address of a range', 'inside', TEN, ip(10, 15, 255, 255)],
  ['the address after a range', 'outside', TEN, ip(10, 16, 0, 0)],
  ['an IPv6 address in its range', 'inside', SIX, ip(0xfd, ...zeros(14), 1)],
  ['an IPv4 address under an IPv6 range', 'outside', SIX, ip(0xfd, 0, 0, 1)],
  ['an address of five bytes', 'never allowed', TEN, ip(10, 0, 0, 0, 1)],
  ['a mask with a gap', 'not comparable', ip(10, 0, 0, 0, 255, 0, 255, 0), ip(10, 0, 0, 1)],
  ['a longer directory name', 'inside', units('a'), units('a', 'b')],
  ['a shorter directory name', 'outside', units('a', 'b'), units('a')],
  ['a directory name in another order', 'outside', units('a', 'b'), units('b', 'a')],
  ['another attribute type', 'outside', units('a'), names.directory(commonName('a'))],
  ['other case and spacing', 'inside', units('Ops Team'), units(' ops   TE\u00adAM ')],
  ['an old string type', 'not comparable', units('a'), BMP],
  ['the same old string', 'inside', BMP, BMP],
  ['an otherName of the same type', 'not comparable', other('1.2.3'), other('1.2.3')],
  ['an otherName of another type', 'unconstrained', other('1.2.3'), other('1.2.4')],
  ['a DNS name under an otherName', 'unconstrained', other('1.2.3'), dns('shop.test')],
  [
    'a subtree with a maximum',
    'not comparable',
    concat(dns('shop.test'), der.contextPrimitive(1, Uint8Array.of(1))),
    dns('shop.test'),
  ],
])('%s is %s', async (_, expected, subtree, name) => {
  const leaf = { subject: [], extra: [altNames(name)] }
  const results = await Promise.all(
    [permit, exclude].map((constrain) => verifyChain(mintChain([constrain(subtree)], leaf))),
  )
  expect(results.map((each) => each.split(':')[0])).toEqual(STATUSES[expected])
})

describe('name constraints', () => {
  const SHOP = permit(dns('shop.test'))
  const inside = [altNames(dns('a.shop.test'))]
  const outside = [altNames(dns('other.test'))]
  const violation = (of: string, by: string) =>
    `refused: the DNS name "other.test" of CN=${of} violates the name constraints of CN=${by}, which permit only "shop.test"`
  const mailed = { subject: [['1.2.840.113549.1.9.1', 'a@other.test']] } as const
  const PRINCIPAL = other('1.3.6.1.4.1.311.20.2.3')
  const FULCIO_USER = other('1.3.6.1.4.1.57264.1.7')
  const notCritical = (...permitted: Uint8Array[]) => nameConstraints({ permitted }, false)
  const many = (count: number) => Array.from({ length: count }, (_, at) => dns(`${at}.test`))

  test.each<[string, Level[], string]>([
    ['of an intermediate allow a name', [[], [SHOP], inside], 'found'],
    ['of an intermediate refuse a name', [[], [SHOP], outside], violation('leaf', 'ca 1')],
    ['of the anchor apply', [[SHOP], [], outside], violation('leaf', 'root')],
    [
      'apply although they are not critical',
      [[], [nameConstraints({ permitted: [dns('shop.test')] }, false)], outside],
      violation('leaf', 'ca 1'),
    ],
    [
      'apply to every name',
      [[SHOP], [altNames(dns('shop.test'), other('1.2.3'), dns('other.test'))]],
      violation('leaf', 'root'),
    ],
    ['apply to an intermediate', [[SHOP], outside, inside], violation('ca 1', 'root')],
    ['do not apply to their own certificate', [[], [SHOP, ...outside], inside], 'found'],
    [
      'do not apply to a self-issued intermediate',
      [[SHOP], { subject: commonName('root'), extra: outside }, inside],
      'found',
    ],
    [
      'apply to a self-issued leaf',
      [[SHOP], { subject: commonName('root'), extra: outside }],
      violation('root', 'root'),
    ],
    [
      'are not widened by a lower CA',
      [[SHOP], [permit(dns('other.test'))], outside],
      violation('leaf', 'root'),
    ],
    [
      'exclude a part of what they permit',
      [[nameConstraints({ permitted: [dns('test')], excluded: [dns('other.test')] })], outside],
      'which exclude "other.test"',
    ],
    [
      'apply to the subject',
      [[permit(units('a'))], []],
      'refused: the directory name of CN=leaf violates the name constraints of CN=root, which permit only "OU=a"',
    ],
    [
      'apply to the email address in a subject',
      [[permit(email('shop.test'))], mailed],
      'refused: the email address "a@other.test" of',
    ],
    [
      'leave that address alone beside alternative names',
      [[permit(email('shop.test'))], { ...mailed, extra: inside }],
      'found',
    ],
    [
      'show an address range',
      [[permit(TEN)], [altNames(ip(11, 0, 0, 1))]],
      'the IP address "11.0.0.1" of CN=leaf violates the name constraints of CN=root, which permit only "10.0.0.0/12"',
    ],
    [
      'name a subdomain that only Go accepts',
      [[permit(uri('shop.test'))], [altNames(uri('https://ci.shop.test/'))]],
      ` ${SIGNATURE_SAYS.onSubdomain} `,
    ],
    ['show a few of many subtrees', [[permit(...many(5))], outside], '"2.test" and 2 more'],
    [
      'name a form that is not supported',
      [[permit(other('1.2.3'))], [altNames(other('1.2.3'))]],
      'unsupported: the otherName 1.2.3 of CN=leaf cannot be compared with the name constraints of CN=root',
    ],
    [
      'refuse a violation beside a form that is not supported',
      [[permit(other('1.2.3'), dns('shop.test'))], [altNames(other('1.2.3'), dns('other.test'))]],
      violation('leaf', 'root'),
    ],
    [
      'leave a user principal name alone if they are not critical',
      [[notCritical(PRINCIPAL)], [altNames(PRINCIPAL)]],
      'found',
    ],
    [
      'refuse a violation beside that name',
      [[notCritical(PRINCIPAL, dns('shop.test'))], [altNames(PRINCIPAL, dns('other.test'))]],
      violation('leaf', 'root'),
    ],
    [
      'are unsupported for that name if those of another CA are critical',
      [[permit(PRINCIPAL)], [notCritical(PRINCIPAL)], [altNames(PRINCIPAL)]],
      'unsupported: the otherName 1.3.6.1.4.1.311.20.2.3 of CN=leaf',
    ],
    [
      "are unsupported for Fulcio's user name although they are not critical",
      [[notCritical(FULCIO_USER)], [altNames(FULCIO_USER)]],
      'unsupported: the otherName 1.3.6.1.4.1.57264.1.7 of CN=leaf',
    ],
    [
      'are unsupported for a quoted mailbox although they are not critical',
      [[notCritical(email('a@shop.test'))], [altNames(email('"a"@shop.test'))]],
      'unsupported: the email address',
    ],
    [
      'are unsupported if they are malformed',
      [[extension('2.5.29.30', NULL)], inside],
      'unsupported: extension 2.5.29.30 of CN=root cannot be read',
    ],
    ['are unsupported if they are empty', [[permit()], inside], 'unsupported: extension 2.5.29.30'],
    [
      'are unsupported past the limit of comparisons',
      [[permit(...many(320))], [altNames(...many(320))]],
      'unsupported: the name constraints of CN=root need more than 100000 comparisons',
    ],
  ])('%s', async (_, levels, expected) => {
    const result = await verifyChain(mintChain(...levels))
    expect(result).toEqual(expected === 'found' ? expected : expect.stringContaining(expected))
  })
})
