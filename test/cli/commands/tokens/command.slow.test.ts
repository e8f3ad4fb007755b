import { readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { newToken } from '#cli/common/logins/token.ts'
import { readConfig } from '#cli/config/files.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import { admitted } from '#shared/admission/response.ts'
import { countersign } from '#test/cli/harness.ts'
import { appWithEngine } from '#test/fakes/app.ts'
import { review } from '#test/fakes/review.ts'
import {
  CONFIG,
  file,
  folder,
  hashesOf,
  hashOf,
  OLD,
  OLDER,
  text,
  tokenIn,
  tokens,
  useConfig,
} from './setup.ts'

useConfig()

const saved = (name: string) => path.join(folder, 'tokens', `${name}.token`)

/** What functions with the config as it is now answer to these tokens. */
async function statuses(...all: string[]): Promise<number[]> {
  const { config } = await readConfig(file)
  const app = appWithEngine({
    deployment: { config, policies: [], hash: '0' },
    engine: { validate: async () => admitted() },
    hash: nodeHash,
    maxBodyBytes: 100_000,
    now: () => 0,
    log: () => undefined,
  })
  return Promise.all(
    all.map(async (token) => {
      const url = `https://functions.example/v1/prod-us/${token}/ivpol/validate`
      const headers = { 'content-type': 'application/json' }
      const body = JSON.stringify(review())
      return (await handleRequest(app, new Request(url, { method: 'POST', headers, body }), {}))
        .status
    }),
  )
}

describe('tokens', () => {
  test('a token has 160 bits in hexadecimal and never comes twice', () => {
    const made = Array.from({ length: 200 }, newToken)
    expect(new Set(made).size).toBe(200)
    for (const token of made) expect(token).toMatch(/^[0-9a-f]{40}$/)
    expect(new Set(made.join('')).size).toBe(16)
  })

  test('new adds a cluster with the hash of the token it prints, and the URLs to register', async () => {
    const { code, out, err } = await tokens('new', '--cluster', 'prod-us')
    const token = tokenIn(out)
    expect({ code, err }).toEqual({ code: 0, err: '' })
    expect(await hashesOf('prod-us')).toEqual([hashOf(token)])
    expect(out).toContain(`https://admission.example.com/base/v1/prod-us/${token}/ivpol/mutate`)
    expect(out).toContain(`https://admission.example.com/base/v1/prod-us/${token}/ivpol/validate`)
    expect(await text()).not.toContain(token)
  })

  test('new and rotate save the token that they print, and the one before is kept', async () => {
    const first = tokenIn((await tokens('new', '--cluster', 'prod-us')).out)
    expect(await readFile(saved('prod-us'), 'utf8')).toBe(`${first}\n`)
    const second = tokenIn((await tokens('rotate', '--cluster', 'prod-us')).out)
    expect(await readFile(saved('prod-us'), 'utf8')).toBe(`${second}\n`)
    const kept = saved(`prod-us_${hashOf(first).slice(0, 12)}`)
    expect(await readFile(kept, 'utf8')).toBe(`${first}\n`)
  })

  test('no hash is written if its token cannot be saved', async () => {
    await writeFile(path.join(folder, 'tokens'), '')
    expect(await tokens('rotate', '--cluster', 'prod-eu')).toMatchObject({ code: 2, out: '' })
    expect(await text()).toBe(CONFIG)
  })

  test('no token is saved for a config that is invalid', async () => {
    await writeFile(file, `${CONFIG}unknown: 1\n`)
    expect((await tokens('rotate', '--cluster', 'prod-eu')).code).toBe(2)
    expect(await readdir(folder)).toEqual(['countersign.yaml'])
  })

  test.each([
    ['a cluster', '', ['Deploy', 'countersign sync', 'tokens revoke', 'Deploy again']],
    [
      'a cluster with image reviews',
      'imageReview: true',
      ['Deploy', 'sync', 'webhooks .* --flavour image-policy', 'tokens revoke', 'Deploy again'],
    ],
    [
      'a cluster whose controller has the token',
      'controller: { server: "https://eu.example", tokenEnv: A, sync: true, webhookTokenEnv: HOOK }',
      ['Deploy', 'countersign sync', "controller's HOOK", 'tokens revoke', 'Deploy again'],
    ],
  ])('rotate names the steps for %s', async (_, setting, steps) => {
    await writeFile(file, CONFIG.replace('  - name: busy', `    ${setting}\n  - name: busy`))
    const { out } = await tokens('rotate', '--cluster', 'prod-eu')
    expect(out.match(/^ {2}\d\. .*/gm)).toEqual(steps.map((step) => expect.stringMatching(step)))
  })

  test.each([
    ['all clusters have', ['caFile: ca.pem', 'caFile: ca.pem'], { caFile: 'ca.pem' }],
    ['one cluster lacks', ['caFile: ca.pem', ''], undefined],
    ['differs between the clusters', ['caFile: ca.pem', 'caFile: other.pem'], undefined],
    [
      'all clusters of the common endpoint have',
      ['caFile: other.pem, endpoint: "https://own.example"', 'caFile: ca.pem'],
      { caFile: 'ca.pem' },
    ],
  ])('a new cluster and the CA that %s', async (_, settings, webhooks) => {
    const withCa = (line: string) => `${line}    webhooks: { ${settings.shift()} }\n`
    await writeFile(file, CONFIG.replaceAll(/- name: .*\n/g, withCa))
    expect((await tokens('new', '--cluster', 'prod-us')).code).toBe(0)
    expect(parse(await text()).clusters[2].webhooks).toEqual(webhooks)
  })

  test('the command that is named can be run as it stands', async () => {
    const odd = path.join(folder, "it's here.yaml")
    await writeFile(odd, CONFIG)
    const { out } = await countersign(['tokens', 'new', '--cluster', 'prod-us', '--config', odd])
    expect(out).toContain(` --config '${folder}/it'\\''s here.yaml'\``)
  })

  test('a cluster with image reviews is reported where its API server asks, at the host of that function', async () => {
    const each =
      'endpoint: { mutate: https://m.example, validate: https://v.example/, imageReview: https://i.example }'
    const text = CONFIG.replace(/endpoint: .*/, each).replace(
      '  - name: busy',
      '    imageReview: true\n  - name: busy',
    )
    await writeFile(file, text)
    const { out } = await tokens('rotate', '--cluster', 'prod-eu', '--output', 'json')
    const { token, ...urls } = JSON.parse(out)
    expect(urls).toEqual({
      cluster: 'prod-eu',
      mutate: `https://m.example/v1/prod-eu/${token}/ivpol/mutate`,
      validate: `https://v.example/v1/prod-eu/${token}/ivpol/validate`,
      imageReview: `https://i.example/v1/prod-eu/${token}/image-review`,
      tokenFile: saved('prod-eu'),
      config: file,
    })
    await writeFile(file, text)
    const said = await tokens('rotate', '--cluster', 'prod-eu')
    expect(said.out).toMatch(
      /^images {4}https:\/\/i\.example\/v1\/prod-eu\/[0-9a-f]{40}\/image-review$/m,
    )
    await tokens('revoke', '--cluster', 'busy', '--yes')
    expect((await tokens('rotate', '--cluster', 'busy')).out).not.toContain('image')
  })

  test('revoke --yes warns and drops the older of two if it cannot read the cluster', async () => {
    const { code, out, err } = await tokens('revoke', '--cluster', 'busy', '--yes')
    expect([code, await hashesOf('busy')]).toEqual([0, [OLD]])
    expect(err).toMatch(/warning: cannot tell which token busy uses, .*kubectl/)
    expect(out).toMatch(/deploying now locks it out.*countersign sync .*--token-file.*Deploy/s)
  })

  test.each([
    [
      'rotate with two tokens',
      ['rotate'],
      /2 active tokens.*tokens revoke --cluster busy .*--unused/,
    ],
    ['revoke without the cluster', ['revoke'], /cannot tell which token busy.*pass --yes/s],
    ['revoke --unused without the cluster', ['revoke', '--unused'], /cannot tell which token busy/],
    ['revoke --unused --all', ['revoke', '--unused', '--all'], /cannot be used with/],
  ])('%s is refused, with a way that keeps the token in use', async (_, args, says) => {
    const { code, err } = await tokens(...args, '--cluster', 'busy')
    expect([code, err, await text()]).toEqual([2, expect.stringMatching(says), CONFIG])
  })

  test('revoke --all leaves the hash of a token that nobody was shown', async () => {
    const { code, out } = await tokens('revoke', '--cluster', 'busy', '--all')
    expect(code).toBe(0)
    const hashes = await hashesOf('busy')
    expect(hashes).toEqual([expect.stringMatching(/^[0-9a-f]{64}$/)])
    expect([OLD, OLDER]).not.toContain(hashes[0])
    expect(out).toContain('2 tokens of busy revoked')
    expect((await tokens('rotate', '--cluster', 'busy')).code).toBe(0)
  })

  test('prints JSON and YAML', async () => {
    const json = JSON.parse(
      (await tokens('rotate', '--cluster', 'prod-eu', '--output', 'json')).out,
    )
    expect(json).toEqual({
      cluster: 'prod-eu',
      token: expect.stringMatching(/^[0-9a-f]{40}$/),
      mutate: `https://admission.example.com/base/v1/prod-eu/${json.token}/ivpol/mutate`,
      validate: `https://admission.example.com/base/v1/prod-eu/${json.token}/ivpol/validate`,
      tokenFile: saved('prod-eu'),
      config: file,
    })
    const yaml = parse((await tokens('revoke', '--cluster', 'prod-eu', '--yes', '-o', 'yaml')).out)
    expect(yaml).toEqual({ cluster: 'prod-eu', revoked: 1, config: file })
  })

  test.each([
    {
      name: 'new for a cluster that has one',
      args: ['new', '--cluster', 'prod-eu'],
      says: 'cluster prod-eu already has a token; to add a new one, run `tokens rotate`',
    },
    {
      name: 'rotate for a cluster that is not there',
      args: ['rotate', '--cluster', 'nowhere'],
      says: 'no cluster nowhere; add it with `tokens new`',
    },
    {
      name: 'revoke of the only one',
      args: ['revoke', '--cluster', 'prod-eu'],
      says: 'cluster prod-eu has only one token. Add another with `tokens rotate` first, or use `--all` to lock the cluster out',
    },
  ])('$name is refused and the file stays as it is', async ({ args, says }) => {
    expect(await tokens(...args)).toEqual({
      code: 2,
      out: '',
      err: `countersign tokens ${args[0]}: ${file}: ${says}\n`,
    })
    expect(await text()).toBe(CONFIG)
  })

  test('with a host for each function, the URLs are theirs', async () => {
    const hosts = `endpoint:
  mutate: https://m.lambda-url.example/
  validate: https://v.lambda-url.example
`
    await writeFile(file, CONFIG.replace(/endpoint: .*\n/, hosts))
    const { code, out } = await tokens('rotate', '--cluster', 'prod-eu')
    const base = `v1/prod-eu/${tokenIn(out)}/ivpol`
    expect(code).toBe(0)
    expect(out).toContain(`mutate    https://m.lambda-url.example/${base}/mutate\n`)
    expect(out).toContain(`validate  https://v.lambda-url.example/${base}/validate\n`)
  })

  test.each(['new', 'rotate', 'revoke'])(
    '%s of a name that no cluster can have is an error of the command line, not of the file',
    async (verb) => {
      expect(await tokens(verb, '--cluster', 'Prod_EU')).toEqual({
        code: 2,
        out: '',
        err: `countersign tokens ${verb}: --cluster "Prod_EU": expected lower-case letters, digits, - and ., at most 63 characters\n`,
      })
      expect(await text()).toBe(CONFIG)
    },
  )

  test('rotate without downtime: both tokens get in until the older one is revoked, and then it does not', async () => {
    const [first = '', second = ''] = [
      tokenIn((await tokens('new', '--cluster', 'prod-us')).out),
      tokenIn((await tokens('rotate', '--cluster', 'prod-us')).out),
    ]
    expect(await statuses(first, second)).toEqual([200, 200])
    expect((await tokens('revoke', '--cluster', 'prod-us', '--yes')).code).toBe(0)
    expect(await statuses(first, second)).toEqual([404, 200])
    expect((await tokens('revoke', '--cluster', 'prod-us', '--all')).code).toBe(0)
    expect(await statuses(first, second)).toEqual([404, 404])
  })
})
