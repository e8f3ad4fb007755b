import { mkdirSync } from 'node:fs'
import { afterAll, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { serverFile, startServe } from '#test/cluster/parts/serve.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'
import { call } from '#test/fakes/served.ts'
import { forbids, TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { copyPackedFile, scratch } from './scratch.ts'

const project = scratch()
const image = scratch()
const workspace = new Workspace()
afterAll(() => workspace.close())

/** The arguments of each instruction of this kind, with the image's root in a folder. */
function instructions(...kinds: string[]): [kind: string, rest: string][] {
  const text = serverFile('Containerfile').replace(
    /(?<=[ "])\/(?=opt|etc|tmp)/g,
    `${image.folder}/`,
  )
  return [...text.matchAll(/^([A-Z]+) (.*)/gm)]
    .map(([, kind = '', rest = '']): [string, string] => [kind, rest])
    .filter(([kind]) => kinds.includes(kind))
}

test("the Containerfile's steps, run without an engine, give a command that serves", async () => {
  copyPackedFile(project)
  project.write({
    'policies/tags.yaml': JSON.stringify(forbids('latest')),
    'countersign.yaml': JSON.stringify({
      policies: 'policies',
      endpoint: 'https://127.0.0.1:8443',
      outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
      clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)] }],
    }),
  })
  let workdir = image.folder
  for (const [kind, rest] of instructions('COPY', 'RUN', 'WORKDIR')) {
    // Both stages share one folder here.
    if (rest.startsWith('--from=')) continue
    const folder = kind === 'WORKDIR' ? rest : /\S+\/$/.exec(rest)?.[0]
    if (folder !== undefined) mkdirSync(folder, { recursive: true })
    if (kind === 'COPY') project.output('sh', '-c', `cp -R ${rest.replace(/^--chown=\S+/, '')}`)
    if (kind === 'WORKDIR') workdir = rest
    if (kind === 'RUN') image.output('sh', '-c', `cd ${workdir} && ${rest}`)
  }

  const { ca, cert, key } = await createDevCertificates({ hosts: ['127.0.0.1'] })
  image.write({ 'etc/countersign/tls/tls.crt': cert, 'etc/countersign/tls/tls.key': key })
  const command = instructions('ENTRYPOINT', 'CMD').flatMap(([, rest]) => JSON.parse(rest))
  const server = await startServe(workspace, [...command, '--workers=2', '--shutdown-delay=0'])
  const url = `${server.origin}/v1/prod/${TOKEN}/ivpol/validate`
  expect((await call(url, { ca }, review({ object: pod('web:latest') }))).text).toContain(
    'no latest',
  )
  server.child.kill('SIGTERM')
  expect(await server.ended).toMatchObject({ code: 0, stderr: '' })
})
