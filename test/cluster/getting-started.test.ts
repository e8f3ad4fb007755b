import { expect, test, vi } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { fetchAt, startRelay } from '#test/built/relay.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { openTerminal, reroutedTo } from '#test/docs/terminal.ts'
import { DEV_SAYS } from '#test/sentences/status.ts'
import { freePort } from './parts/ports.ts'
import { describeCluster, stage } from './parts/suite.ts'

/** Variables under which `dev` finds the local registry, with an unsigned `nginx`, in the place of Docker Hub. */
async function localDockerHub(): Promise<Record<string, string>> {
  const { registry, workspace } = stage
  const url = `http://${registry.host}`
  await pushImage({ url, repository: 'library/nginx' }, { text: 'nginx', tag: 'latest' })
  const tls = await createDevCertificates({ hosts: ['registry-1.docker.io'] })
  const relay = await startRelay(fetchAt(url), tls)
  workspace.onClose(relay.close)
  return { ...reroutedTo(relay.port), NODE_EXTRA_CA_CERTS: workspace.write('hub-ca.pem', tls.ca) }
}

describeCluster('the page on getting started', () => {
  test('leads from a new project to a denied Pod, an admitted one, and a cluster without webhooks', async () => {
    const { registry, workspace, neighbours, plane } = stage
    // Only the two addresses are changed, to free ones.
    const page = readPage('docs/start/getting-started.md')
      .replaceAll('8443', String(await freePort()))
      .replaceAll('localhost:5000', registry.host)
    const step = (heading: string, index = 0) => blockUnder(page, heading, index)
    // Should cosign want a trusted root, it asks the local registry and not Sigstore.
    const { paste, startDev } = openTerminal(workspace, {
      COSIGN_PASSWORD: '',
      TUF_MIRROR: `http://${registry.host}`,
    })

    const printed = await startDev(step('Start the webhooks'), await localDockerHub())
    await paste(step('Connect the cluster'))
    // Sync writes nothing until `dev` has reloaded the config.
    await vi.waitFor(() => paste(step('Connect the cluster', 1)), 60_000)
    await neighbours.inForce()
    await paste(step('Deny a Pod'), 1)
    expect(printed()).toContain('validate deny CREATE sandbox/default/v1/Pod/web')

    await registry.push('shop/api')
    const seen = printed().length
    await paste(step('Sign an image'))
    await expect.poll(() => printed().slice(seen)).toContain(DEV_SAYS.reloaded('signed-images'))
    await paste(step('Sign an image', 1))
    await paste(step('Sign an image', 3))
    await paste(step('Sign an image', 2))
    await paste({ ...step('Sign an image', 3), output: /(✓ bundle.*){2}/s })
    await paste({ ...step('Attest an image'), output: /application\/vnd\.in-toto\+json/ })
    await paste(step('Get it admitted'))
    expect(printed()).toMatch(/validate allow .*Pod\/api .*seal open calls \{"registry":0/)
    await paste(step('Troubleshooting'))

    await paste(step('Clean up'))
    await neighbours.inForce()
    expect(await plane.kubectl('run web --image=nginx')).toMatchObject({ code: 0 })
  })
})
