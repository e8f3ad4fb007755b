// @module-tag full
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { POD } from '#test/shared/tools/apiserver/input/manifests.ts'
import { policy, yamlOf } from '#test/shared/tools/scan/scanned.ts'
import { isMissing } from './parts/programs.ts'
import { type Registry, startRegistry } from './parts/registry.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

/** Too long for a plain tar header. */
const LONG = `lib/${'n'.repeat(120)}.yaml`

describe.skipIf(['oras', 'docker-registry'].some(isMissing))('libraries that oras pushed', () => {
  let workspace: Workspace
  let registry: Registry
  const run = async (program: string, line: string) =>
    succeeded(await workspace.run(program, line.split(' ')))
  const scan = (...args: string[]) =>
    countersign(['scan', workspace.write('pod.json', POD), '--no-project', '-o', 'json', ...args], {
      env: { HOME: workspace.folder },
    })

  beforeAll(async () => {
    workspace = new Workspace()
    registry = await startRegistry(workspace)
    workspace.write('lib/a.yaml', yamlOf(policy('always', 'true')))
    workspace.write(LONG, yamlOf(policy('never', 'false')))
    await run('tar', '-czf lib.tgz -C lib .')
  })
  afterAll(() => workspace.close())

  test.each([
    ['files', `lib/a.yaml ${LONG}`],
    ['folder', 'lib'],
    ['archive', '--image-spec v1.0 lib.tgz:application/vnd.cncf.flux.content.v1.tar+gzip'],
  ])('%s: pinned, pulled, and read from a copied layout', async (name, content) => {
    const tag = `${registry.host}/${name}:v1`
    await run('oras', `push --plain-http ${tag} ${content}`)
    const digest = (await run('oras', `resolve --plain-http ${tag}`)).stdout.trim()
    const pinned = `oci://${tag}@${digest}`
    expect(await scan('--library', tag)).toMatchObject({
      code: 2,
      err: expect.stringContaining(pinned),
    })
    const expected = { exitCode: 1, counts: { pass: 1, fail: 1 } }
    expect(JSON.parse((await scan('--library', pinned)).out)).toMatchObject(expected)

    await run(
      'oras',
      `cp --from-plain-http --to-oci-layout ${tag} layouts/${tag.replace(':', '_')}`,
    )
    const layouts = path.join(workspace.folder, 'layouts')
    const offline = await registry.while('down', () =>
      scan('--library', pinned, '--registry', layouts),
    )
    expect(JSON.parse(offline.out)).toMatchObject(expected)
  })
})
