import { generateKeyPairSync } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { hashToken } from '#cli/common/logins/token.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { CONFIG, POLICY, PROJECT, SECOND, saved } from './saved-project.ts'

const utf16 = (text: string) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le')

describe.each<[string, (text: string) => Buffer]>([
  ['old Mac line ends', (text) => Buffer.from(text.replaceAll('\n', '\r'))],
  ['a byte order mark', (text) => Buffer.from(`\ufeff${text}`)],
  ['UTF-16, as PowerShell redirects', utf16],
  ['big-endian UTF-16', (text) => utf16(text).swap16()],
])('files with %s', (_, save) => {
  test('a config, a policy and a pair of keys make a bundle', async () => {
    const { publicKey, privateKey } = generateKeyPairSync('ec', {
      namedCurve: 'P-256',
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    })
    const bundle = 'policyBundle: { url: "https://127.0.0.1:1/p.json", key: { file: a.pub } }\n'
    const { run } = await saved({
      ...PROJECT,
      'countersign.yaml': save(CONFIG + bundle),
      'policies/b.yaml': save(SECOND),
      'a.pub': save(publicKey),
      'a.key': save(privateKey),
    })
    const ran = await run('bundle --config @/countersign.yaml --key @/a.key --out @/p.json')
    expect(ran).toMatchObject({ code: 0, err: '', out: expect.stringContaining('second') })
  })

  test.each(['@/prod.token', '-'])('a token is read from %s', async (from) => {
    const config = CONFIG.replace('a'.repeat(64), await hashToken('sesame'))
    const token = save('sesame\n')
    const { run } = await saved({ ...PROJECT, 'countersign.yaml': config, 'prod.token': token })
    const line = `webhooks --config @/countersign.yaml --cluster prod --token-file ${from}`
    expect((await run(line, [token])).out).toContain('/v1/prod/sesame/')
  })

  test('a config that gets another token is saved as it was', async () => {
    const { run, at } = await saved({ ...PROJECT, 'countersign.yaml': save(CONFIG) })
    const { out } = await run('tokens rotate --config @/countersign.yaml --cluster prod')
    const hash = await hashToken(/\b[0-9a-f]{40}\b/.exec(out)?.[0] ?? '')
    expect(await readFile(at('countersign.yaml'))).toEqual(save(`${CONFIG}      - "${hash}"\n`))
  })
})

test('a text with old Mac line ends is not taken for one long comment, and has lines', async () => {
  const text = POLICY.replace('Fail', 'fail').replaceAll('\n', '\r')
  const { errors } = await loadPolicies([{ name: 'a.yaml', text }])
  expect(errors).toMatchObject([{ line: 7, column: 18, path: 'spec.failurePolicy' }])
})
