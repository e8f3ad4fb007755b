import { createHash } from 'node:crypto'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach } from 'vitest'
import { parse } from 'yaml'
import { countersign } from '#test/cli/harness.ts'

export const OLD = 'a'.repeat(64)
export const OLDER = 'b'.repeat(64)

export const CONFIG = `# Who may call.
policies: policies # relative
endpoint: https://admission.example.com/base/
outcomes: { key: { secrets: [ { id: a, env: SEAL } ] } }

clusters:
  # Frankfurt
  - name: prod-eu
    tokens:
      # since May
      - "${OLD}"
    timeouts: { mutateSeconds: 10, validateSeconds: 5 }
  - name: busy
    tokens: [ "${OLDER}", "${OLD}" ]
`

export let folder: string
export let file: string

/** Without kubectl on the PATH, no cluster is reached. */
export const tokens = (...args: string[]) =>
  countersign(['tokens', ...args, '--config', file], { env: { PATH: folder } })

export const text = () => readFile(file, 'utf8')
export const hashesOf = async (cluster: string): Promise<string[]> =>
  parse(await text()).clusters.find((entry: { name: string }) => entry.name === cluster)?.tokens
export const hashOf = (token: string) => createHash('sha256').update(token).digest('hex')
export const tokenIn = (out: string) => /^token +([0-9a-f]{40}) /m.exec(out)?.[1] ?? ''

/** Each test file calls this once. It gives each test a new folder with the config. */
export function useConfig(): void {
  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    file = path.join(folder, 'countersign.yaml')
    await writeFile(file, CONFIG)
  })

  afterEach(() => rm(folder, { recursive: true }))
}
