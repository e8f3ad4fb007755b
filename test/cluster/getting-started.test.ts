import { expect, test, vi } from 'vitest'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { openTerminal } from '#test/docs/terminal.ts'
import { DEV_SAYS } from '#test/sentences/status.ts'
import { idOf } from './parts/audit/setup.ts'
import { freePort } from './parts/ports.ts'
import { describeCluster, stage } from './parts/suite.ts'

describeCluster('the page on getting started', () => {
  test('leads from a new project through a trial to Deny, and to a cluster without webhooks', async () => {
    const { registry, workspace, neighbours, plane } = stage
    // The stage has what the page starts with kind and Docker. Only the two addresses are changed.
    const api = await registry.push('shop/api')
    await registry.push('shop/test')
    const page = readPage('docs/start/getting-started.md')
      .replaceAll('8443', String(await freePort()))
      .replaceAll('localhost:5001', registry.host)
    const step = (heading: string, index = 0) => blockUnder(page, heading, index)
    // Should cosign want a trusted root, it asks the local registry and not Sigstore.
    const { paste, startDev } = openTerminal(workspace, {
      ADDRESS: 'localhost',
      COSIGN_PASSWORD: '',
      TUF_MIRROR: `http://${registry.host}`,
    })

    const printed = await startDev(step('Start the functions'))
    await paste(step('Connect the cluster'))
    // Sync writes nothing until `dev` has reloaded the config.
    await vi.waitFor(() => paste(step('Connect the cluster', 1)), 60_000)
    await neighbours.inForce()
    await paste(step('See what would be denied'))
    const audit = step('See what would be denied', 1)
    await paste(audit, 2)
    // The page also says what the audit finds once a node runs the image.
    const running = { name: 'legacy', image: api.tag, imageID: idOf(api), ready: true }
    await plane.api('PATCH', '/api/v1/namespaces/default/pods/legacy/status', {
      status: { phase: 'Running', containerStatuses: [running] },
    })
    await paste({ ...audit, output: /fail +default\/Pod\/legacy +policy signed-images/ }, 1)

    await paste(step('Sign an image'))
    await paste(step('Sign an image', 2))
    await paste(step('Sign an image', 1))
    await paste({ ...step('Sign an image', 2), output: /(✓ bundle.*){2}/s })

    const seen = printed().length
    await paste(step('Switch to Deny'))
    await expect.poll(() => printed().slice(seen)).toContain(DEV_SAYS.reloaded('signed-images'))
    await paste(step('Switch to Deny', 1))
    await paste(step('Switch to Deny', 2), 1)
    expect(printed()).toContain('validate deny CREATE sandbox/default/v1/Pod/unsigned')
    // As the page says, `dev` may still remember that the image had no signature.
    await vi.waitFor(() => paste(step('Switch to Deny', 3)), { timeout: 60_000, interval: 1000 })
    expect(printed()).toMatch(/validate allow .*Pod\/api .*seal open calls \{"registry":0/)
    await paste(step('Switch to Deny', 4))
    await paste(step('Troubleshooting'))

    await paste(step('Clean up'))
    await neighbours.inForce()
    const unsigned = `run unsigned --image=${registry.host}/shop/test:1`
    expect(await plane.kubectl(unsigned)).toMatchObject({ code: 0 })
  })
})
