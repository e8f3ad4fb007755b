import { mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { countersign } from '../harness.ts'

let folder: string

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
})

afterEach(() => rm(folder, { recursive: true }))

const inside = (name: string) => path.join(folder, name)
const init = (line: string) => countersign(['init', folder, ...line.split(' ').filter(Boolean)])
const read = (name: string) => readFile(inside(name), 'utf8')
const names = async (below = '') => (await readdir(inside(below))).sort()

const COMMON = '.gitignore COUNTERSIGN.md README.md countersign.yaml policies tokens'
const PACKED = `countersign-${packageVersion()}.tgz`
const COMMIT = 'a'.repeat(40)
const LOCAL = 'image-signing.key image-signing.pub secrets.env'
const ARN = 'arn:aws:acm:eu-west-1:123456789012:certificate/a'

describe('init --target', () => {
  testVariants(
    [
      [
        'aws',
        'cdk.json package.json serverless.yml',
        'aws-cdk aws-cdk-lib constructs countersign osls',
      ],
      ['terraform', 'main.tf package.json', 'countersign'],
      [
        'cloudflare',
        `${LOCAL} package.json wrangler.controller.jsonc wrangler.jsonc`,
        'countersign wrangler',
      ],
      ['server --endpoint https://[::1]:8443', `${LOCAL} package.json values.yaml`, 'countersign'],
    ],
    ([target]) => target === 'terraform',
  )('%s writes what that needs beside the files of a repository', async (target, own, tools) => {
    await writeFile(inside('README.md'), 'mine')
    await writeFile(inside('.gitignore'), 'mine')
    const { code, out } = await init(`--target ${target}`)
    expect(code).toBe(0)
    expect(await names()).toEqual(`${COMMON} ${PACKED} ${own}`.split(' ').sort())
    expect(await read('README.md')).toBe('mine')
    const ignored = (await read('.gitignore')).split('\n')
    expect(ignored).toEqual(expect.arrayContaining(['mine', '*.token']))
    const { devDependencies = {} } = JSON.parse(await read('package.json').catch(() => '{}'))
    expect(Object.keys(devDependencies).join(' ')).toBe(tools)

    const token = (await read('tokens/my-cluster.token')).trim()
    expect(await read('countersign.yaml')).toContain(hashOf(token))
    expect(await read('countersign.yaml')).toContain('\npin: pods\n')
    expect((await read('countersign.yaml')).split('\n')[0]).toBe(
      '# yaml-language-server: $schema=node_modules/countersign/infra/countersign.schema.json',
    )
    expect(out + (await read('COUNTERSIGN.md'))).not.toContain(token)
    for (const name of [
      'tokens/my-cluster.token',
      ...(await names()).filter((each) => /\.(key|env)$/.test(each)),
    ]) {
      expect((await stat(inside(name))).mode & 0o777, name).toBe(0o600)
    }
    const [enter, ...commands] = out.match(/(?<=^ {4})\S.*/gm) ?? []
    expect(enter).toBe(`cd ${folder}`)
    for (const command of commands) expect(await read('COUNTERSIGN.md')).toContain(command)
    expect((await countersign(['lint', '--config', inside('countersign.yaml')])).code).toBe(0)
  })

  test.each([
    [
      `git+https://git.test/countersign.git#${COMMIT}`,
      "'git+https://git.test/countersign.git#COMMIT'",
    ],
    [`git+ssh://git@git.test/countersign.git#${COMMIT}`, '--allow-git=root --save-dev'],
    ['https://files.test/v1/countersign-1.0.0.tgz', "--allow-remote=root --save-dev 'URL'"],
  ])('pins %s, and says how to upgrade', async (spec, upgrade) => {
    await init(`--target cloudflare --package ${spec}`)
    expect(JSON.parse(await read('package.json')).devDependencies.countersign).toBe(spec)
    expect(await names()).not.toContain(PACKED)
    expect(await read('COUNTERSIGN.md')).toContain(upgrade)
  })

  test('says that nothing checks a server that is restarted by hand', FULL_ONLY, async () => {
    // With a package to pin, nothing has to be packed.
    await init(
      '--target server --endpoint https://admission.shop.test --package https://files.test/a.tgz',
    )
    expect(await read('COUNTERSIGN.md')).toMatch(
      /audit --policies policies.*# A restarted server gets traffic without a check.* serve .*countersign status/s,
    )
  })

  test('keeps a given packed file in the project', FULL_ONLY, async () => {
    await writeFile(inside('given.tgz'), 'packed')
    const options = ['--target', 'cloudflare', '--package', inside('given.tgz')]
    const { out } = await countersign(['init', inside('new'), ...options])
    expect(await read('new/package.json')).toContain('"countersign": "file:given.tgz"')
    expect(await read('new/given.tgz')).toBe('packed')
    expect(out + (await read('new/COUNTERSIGN.md'))).not.toMatch(/npx countersign/)
  })

  test('quotes a folder for the shell', async () => {
    const { out } = await countersign(['init', inside("it's new"), '--target', 'cloudflare'])
    expect(out).toContain(`cd '${folder}/it'\\''s new'\n`)
  })

  test.each([
    ['--target cloudflare --region eu-west-1', '--region  applies to AWS KMS'],
    [
      '--target cloudflare --endpoint https://a.test/below',
      '--endpoint  expected https://host for',
    ],
    ['--package a.tgz', '--package  requires --target'],
    ['--target aws --package /nowhere/a.tgz', '--package  cannot read /nowhere/a.tgz'],
    ...[
      'countersign',
      '0.2.0',
      'npm:countersign@0.2.0',
      'git+https://git.test/countersign#main',
      `git+https://token@git.test/countersign#${COMMIT}`,
      `git+ssh://git:secret@git.test/countersign#${COMMIT}`,
      'http://files.test/countersign.tgz',
      'https://me:secret@files.test/countersign.tgz',
    ].map((spec) => [`--target aws --package ${spec}`, '--package  expected git+URL#COMMIT']),
    ['--target server', '--endpoint  expected https://host[:port]'],
    ['--target server --endpoint https://a$(id).test', '--endpoint  expected https://host'],
    ['--target aws --endpoint https://a.test', '--certificate-arn  expected the ARN'],
    [
      `--target aws --certificate-arn ${ARN}`,
      '--certificate-arn  requires --endpoint, and --target',
    ],
    [
      `--target aws --endpoint https://a.test --region us-east-1 --certificate-arn ${ARN}`,
      '--certificate-arn  is in eu-west-1',
    ],
  ])('refuses %s', async (options, message) => {
    const { code, err } = await init(options)
    expect([code, err, await names()]).toEqual([2, expect.stringContaining(message), []])
  })

  test.each([
    ['package.json', '--target aws', /Use a new folder, such as .*admission$/m],
    ['image-signing.pub', '--local-key', /Use a new folder, such as .*admission$/m],
  ])('with %s in the way, says what to do and changes nothing', async (name, options, advice) => {
    await writeFile(inside(name), 'mine')
    await writeFile(inside('.gitignore'), 'mine')
    const { code, err } = await init(options)
    expect([code, err]).toEqual([2, expect.stringMatching(advice)])
    expect([await names(), await read('.gitignore')]).toEqual([['.gitignore', name], 'mine'])
  })

  test('writes no secret beside a .gitignore that git does not follow', async () => {
    await writeFile(inside('other'), 'mine')
    await symlink(inside('other'), inside('.gitignore'))
    expect((await init('--target cloudflare')).code).toBe(2)
    expect([await names(), await read('other')]).toEqual([['.gitignore', 'other'], 'mine'])
  })
})

describe('an endpoint', () => {
  test.each([
    ['admission.example.com', true],
    ['EXAMPLE.org:8443', true],
    ['gate.example', true],
    ['example.com.shop.test', false],
    ['myexample.com', false],
  ])('at %s is told to be a placeholder: %s', async (host, isTold) => {
    await init(`--endpoint https://${host}`)
    const config = ['--config', inside('countersign.yaml')]
    const linted = await countersign(['lint', '--strict', ...config])
    const hooks = await countersign([
      'webhooks',
      ...config,
      '--cluster',
      'my-cluster',
      '--token-placeholder',
    ])
    expect([linted.code, hooks.code]).toEqual([0, 0])
    expect(/^note: endpoint: .* is a placeholder/.test(linted.err)).toBe(isTold)
    expect(hooks.err.includes('is a placeholder')).toBe(isTold)
  })
})
