import { chmodSync, cpSync } from 'node:fs'
import { createServer } from 'node:https'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { once } from '#shared/lazy.ts'
import { writeProject } from '#test/cli/commands/bundle-project.ts'
import { bad, good, POLICY } from '#test/cli/commands/scan/samples.ts'
import { countersign } from '#test/cli/harness.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { hashOf } from '#test/fakes/review.ts'

const TOKEN = 'tokentokentokentokentokentoken22'
export const getTls = once(() => createDevCertificates({ hosts: ['127.0.0.1'] }))

export type Project = Awaited<ReturnType<typeof openProject>>

/** A project with the clusters `east` and `west`, a registry with one unsigned image, and tools. */
export async function openProject() {
  const workspace = new Workspace()
  onTestFinished(() => workspace.close())
  const at = (name: string) => path.join(workspace.folder, name)
  const registry = await startRegistry()
  workspace.onClose(() => registry.close())
  await pushImage({ url: registry.url, repository: 'web' }, { text: 'web', tag: '1' })
  const webhooks = new Map<string, object>()
  const server = await startClusters(workspace, webhooks)
  const { ca } = await getTls()

  const controller = { tokenEnv: 'CONTROLLER_TOKEN', audit: true }
  const clusters = [
    { name: 'east', tokens: [hashOf(TOKEN)], server, caFile: 'ca.pem', controller },
    { name: 'west', tokens: [hashOf(`${TOKEN}a`), hashOf(`${TOKEN}b`)] },
  ]
  await writeProject(workspace.folder, { bundle: null, members: { endpoint: server, clusters } })
  workspace.write('ca.pem', ca)
  workspace.write('tokens/east.token', TOKEN)
  workspace.write('tokens/west.token', `${TOKEN}b`)
  workspace.write('rule.yaml', POLICY)
  workspace.write('good.yaml', good())
  workspace.write('bad.yaml', bad())
  workspace.write('values.yaml', { image: { repository: `${registry.host}/countersign` } })
  cpSync(path.join(ROOT, 'examples/pipeline'), at('pipeline'), { recursive: true })

  const cluster = { 'certificate-authority-data': btoa(ca), server: `${server}/CONTEXT` }
  workspace.write('kubeconfig', { clusters: [{ cluster }] })
  const tools = {
    kubectl: `for word; do case $word in --context=*) context=\${word#*=};; esac; done
      case "$*" in
        *get-contexts*) printf 'east\\nwest\\nnorth\\n';;
        *current-context*) echo east;;
        *'config view'*) sed "s/CONTEXT/$context/" kubeconfig;;
      esac`,
    helm: 'cat > /dev/null; echo upgrading; touch upgraded',
  }
  for (const [name, script] of Object.entries(tools))
    chmodSync(workspace.write(`bin/${name}`, `#!/bin/sh\n${script}\n`), 0o755)
  Object.assign(workspace.env, {
    PATH: `${at('bin')}:${process.env.PATH}`,
    SEAL: btoa('s'.repeat(32)),
    CONTROLLER_TOKEN: TOKEN,
    IMAGE: `${registry.host}/web:1`,
    TUF_MIRROR: registry.url,
    ROOT,
  })

  /** Stores the project's webhook configurations in both clusters. */
  async function protect(): Promise<void> {
    for (const { name } of clusters) {
      const line = ['webhooks', '--config', at('countersign.yaml'), '--cluster', name, '-o', 'json']
      for (const item of JSON.parse((await countersign(line)).out).items) {
        const list = `/${name}/apis/${item.apiVersion}/${item.kind.toLowerCase()}s`
        webhooks.set(`${list}/${item.metadata.name}`, item)
      }
    }
  }
  return { workspace, at, server, registry, webhooks, protect }
}

/** The API servers of all clusters, each under its name. They hold these objects, by their paths. */
async function startClusters(workspace: Workspace, objects: Map<string, object>): Promise<string> {
  const server = createServer(await getTls(), async (request, response) => {
    await text(request)
    const { pathname } = new URL(request.url ?? '', 'https://localhost')
    const items = [...objects].filter(([key]) => key.startsWith(`${pathname}/`)).map(([, o]) => o)
    const version = pathname.endsWith('/version') && { gitVersion: 'v1.37.0' }
    const body = objects.get(pathname) ?? (version || { metadata: {}, items })
    if (request.method === 'DELETE') objects.delete(pathname)
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(body))
  })
  workspace.onClose(() => closeServer(server))
  return `https://127.0.0.1:${await listenLocally(server)}`
}
