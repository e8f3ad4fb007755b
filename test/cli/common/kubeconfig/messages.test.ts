import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import { recorder } from '#test/cli/harness.ts'
import { KUBECONFIG_SAYS } from '#test/sentences/logins.ts'

// kubectl is a script here. test/cluster/kubeconfig.test.ts has the real one.

const printing = (user: object) => {
  const clusters = [{ cluster: { server: 'https://127.0.0.1:1' } }]
  return `echo '${JSON.stringify({ clusters, users: [{ name: 'u', user }] })}'`
}
const withPlugin = (exec: object) =>
  printing({ exec: { apiVersion: 'client.authentication.k8s.io/v1', command: 'plugin', ...exec } })

// biome-ignore format: one row per line
test.each<[string, string | undefined, RegExp]>([
  ['kubectl is missing', undefined, KUBECONFIG_SAYS.noKubectl],
  ['the context is missing', 'echo cannot locate context >&2; exit 1', KUBECONFIG_SAYS.noContext('prod')],
  ['the token file is missing', printing({ tokenFile: 'gone' }), KUBECONFIG_SAYS.noTokenFile('gone')],
  ['the plugin is missing', withPlugin({ command: 'gone', installHint: 'ask' }), KUBECONFIG_SAYS.noPlugin('gone', 'ask')],
  ['the plugin fails', withPlugin({ args: ['3'] }), KUBECONFIG_SAYS.pluginFailed(3)],
  ['the plugin prints nothing', withPlugin({}), KUBECONFIG_SAYS.noCredential],
  ['the plugin has to ask', withPlugin({ interactiveMode: 'Always' }), KUBECONFIG_SAYS.needsTerminal],
])('a connection says that %s', async (_, kubectl, says) => {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const install = (name: string, script: string) =>
    writeFile(path.join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o700 })
  if (kubectl !== undefined) await install('kubectl', kubectl)
  await install('plugin', 'exit $1')
  const { io } = recorder({ env: { PATH: folder, HOME: folder } })
  const asked = connectCluster({ name: 'prod' }, io).then((client) => client.send({ path: '/' }))
  await expect(asked).rejects.toThrow(says)
})
