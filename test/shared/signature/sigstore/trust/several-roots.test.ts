import { inspect } from 'node:util'
import { describe, expect, test } from 'vitest'
import { createTrust } from '#shared/signature/sigstore/trust.ts'
import { type BundleOptions, SIGNED_AT, SigstoreWorld } from '#test/fakes/sigstore.ts'
import { judge, world } from './setup.ts'

const [ours, theirs] = [world.trustedRoot(), new SigstoreWorld().trustedRoot()]
/** As GitHub's root for private repositories. */
const withoutLogs = (root: object) => ({ ...root, tlogs: [], ctlogs: [] })
const lines = (...roots: object[]) => roots.map((root) => `${JSON.stringify(root)}\n`).join('')
/** Both roots, with one list of each moved to the other. */
const swapped = (key: string, base = (root: object) => root) =>
  lines({ ...base(ours), [key]: theirs[key] }, { ...base(theirs), [key]: ours[key] })

const STAMPED: BundleOptions = { rekor: 'none', timestamps: [SIGNED_AT], leaf: { sct: 'none' } }

describe('with one trusted root on each line, a signature', () => {
  test.each<[string, string, BundleOptions?]>([
    ['verifies under the first', lines(ours, theirs)],
    ['verifies under the second', lines(theirs, ours)],
    ['verifies with blank lines and CRLF', `\n${lines(theirs, ours).replaceAll('\n', '\r\n\r\n')}`],
    ['needs no log entry if its own root has no log', lines(theirs, withoutLogs(ours)), STAMPED],
  ])('%s', async (_, root, bundle = {}) => {
    expect(await judge({ trust: { root }, bundle })).toMatchObject({ status: 'verified' })
  })

  test.each<[string, string, BundleOptions?]>([
    ['only the log of another root has it', swapped('tlogs')],
    ['only the certificate log of another root has its certificate', swapped('ctlogs')],
    [
      'only another root has its timestamp authority',
      swapped('timestampAuthorities', withoutLogs),
      STAMPED,
    ],
    [
      'it has no log entry, which only another root allows',
      lines(withoutLogs(theirs), ours),
      STAMPED,
    ],
  ])('is rejected if %s', async (_, root, bundle = {}) => {
    expect(await judge({ trust: { root }, bundle })).toMatchObject({
      status: 'rejected',
      reason: expect.stringMatching(/^under trusted root 1: .+; under trusted root 2: .+/),
    })
  })

  test('of another signer is rejected for that alone', async () => {
    const bundle = { leaf: { issuer: 'https://elsewhere.example.com' } }
    expect(await judge({ trust: { root: lines(theirs, ours) }, bundle })).toMatchObject({
      status: 'rejected',
      reason: expect.stringMatching(/^signed by .*, expected another identity$/),
    })
  })
})

describe('trusted roots do not load, and the error quotes nothing, if', () => {
  test.each([
    ['the text is no JSON', 'MARKED', 'not JSON'],
    ['a key occurs twice', '{"MARKED":1,"MARKED":2}', 'not JSON'],
    ['the text is blank', ' \n\n', 'not JSON'],
    ['a later line is no JSON', `${lines(ours)}\nMARKED\n`, 'line 3 is not JSON'],
    [
      'a later line is no root',
      lines(ours, { mediaType: 'MARKED' }),
      'no trusted root of version 0.1 or 0.2',
    ],
    [
      'one root vouches for no time',
      lines(ours, { ...withoutLogs(theirs), timestampAuthorities: [] }),
      'has neither a transparency log nor a timestamp authority',
    ],
    ['there are eleven', lines(ours).repeat(11), 'more than 10 roots'],
  ])('%s', async (_, root, reason) => {
    const error = await createTrust({ root }).catch((thrown: unknown) => thrown)
    expect(error).toMatchObject({ code: 'CONFIG_INVALID', message: `trusted root: ${reason}` })
    expect(inspect(error)).not.toContain('MARKED')
  })
})
