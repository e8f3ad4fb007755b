import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'

let folder: string

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
})

afterEach(() => rm(folder, { recursive: true }))

const init = (...args: string[]) => countersign(['init', folder, ...args])

describe('init', () => {
  test.each([{ args: [] }, { args: ['--local-key'] }])(
    'with $args makes what lint and build take as it is',
    async ({ args }) => {
      await init(...args)
      const config = path.join(folder, 'countersign.yaml')
      const linted = await countersign(['lint', '--config', config])
      expect({ code: linted.code, err: linted.err }).toEqual({
        code: 0,
        err: expect.stringMatching(/^note: endpoint: .* is a placeholder.*\n$/),
      })
      const built = await countersign([
        'build',
        '--config',
        config,
        '--out',
        path.join(folder, 'dist'),
      ])
      expect(built).toMatchObject({ code: 0 })
      expect(built.err).toContain('endpoint  admission.example.com is a placeholder')
      expect(built.out).toContain('1 policy (signed-images), 1 cluster (my-cluster)')
    },
  )

  test('the commands of the next steps work in their order', async () => {
    await init('--cluster', 'prod-eu')
    const guide = await readFile(path.join(folder, 'README.md'), 'utf8')
    const commands = [...guide.matchAll(/`countersign ((?:lint|build|sync) [^`]*)`/g)]
    const own = /^(countersign\.yaml|dist|policies)$/
    const codes: [string | undefined, number][] = []
    for (const [, command = ''] of commands) {
      // Without a cluster, `webhooks` shows what that sync would write.
      const args = command
        .replace(/^sync/, 'webhooks --cluster prod-eu --token-placeholder')
        .split(' ')
        .map((arg) => (own.test(arg) ? path.join(folder, arg) : arg))
      codes.push([args[0], (await countersign(args)).code])
    }
    expect(codes).toEqual([
      ['lint', 0],
      ['build', 0],
      ['webhooks', 0],
    ])
    // With paths, what config and policies say of each other would not be looked at.
    expect(guide).toContain('`countersign lint --config countersign.yaml`')
  })
})
