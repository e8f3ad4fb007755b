import { chmodSync, cpSync, readFileSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { vi } from 'vitest'
import { parse, stringify } from 'yaml'
import { LOGIN, writeHtpasswd } from '#test/clients/parts/locked-registries.ts'
import { signedPolicy, trusting } from '#test/cluster/parts/policies.ts'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { REGISTRY } from './images.ts'
import { copyChart, type Lab, podOf, SEAL, SERVER_IMAGE, VALUES, WAIT } from './lab.ts'

const PRIVATE = '127.0.0.1:5002'
const VAULT = 'http://127.0.0.1:8200'

/** By policy, the image of the one Pod that it covers. */
export const IMAGES = {
  signed: `${REGISTRY}/shop/web:1`,
  private: `${PRIVATE}/shop/private:1`,
  vault: `${REGISTRY}/shop/vault:1`,
  typo: `${REGISTRY}/shop/typo:1`,
}

export interface Files {
  /** By policy, the members of its spec that differ. */
  policies?: Partial<Record<keyof typeof IMAGES, object>>
  secrets?: Record<string, string>
  values?: object
}

export type Project = Awaited<ReturnType<typeof openProject>>

/** A project that `deploy` installs over the lab's release, a private registry, and a Vault that refuses its token. */
export async function openProject(lab: Lab) {
  const { workspace, images, run } = lab
  const inside = (name: string) => path.join(workspace.folder, name)
  const [token] = await Promise.all([startVault(lab), startPrivateRegistry(lab)])
  for (const [name, image] of Object.entries(IMAGES)) {
    await images.push(image, name)
    await images.sign(image)
  }
  // The package has the chart that fits this node.
  for (const name of ['package.json', 'dist/cli'])
    cpSync(path.join(ROOT, name), inside(`package/${name}`), { recursive: true })
  symlinkSync(path.join(ROOT, 'node_modules'), inside('package/node_modules'))
  copyChart(inside('package/infra/server/chart'))
  for (const name of ['ca.pem', 'tls.crt', 'tls.key']) cpSync(inside(name), inside(`shop/${name}`))
  const config = parse(readFileSync(inside('countersign.yaml'), 'utf8'))
  const [cluster] = config.clusters
  // Otherwise `status` fails for the break-glass label of the chart's namespace.
  const own = { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['countersign'] }
  const namespaceSelector = { matchExpressions: [own] }
  const hosts = [REGISTRY, PRIVATE]
  const credentials = [{ host: PRIVATE, usernameEnv: 'ROBOT', passwordEnv: 'PASSWORD' }]
  workspace.write('shop/countersign.yaml', {
    ...config,
    kms: { vault: { address: VAULT, tokenEnv: 'VAULT_TOKEN' } },
    clusters: [{ ...cluster, webhooks: { ...cluster.webhooks, namespaceSelector } }],
    registries: { allow: hosts, plainHttp: hosts, credentials },
  })
  const command = `${process.execPath} ${inside('package/dist/cli/countersign.mjs')}`

  return {
    write({ policies = {}, secrets, values }: Files = {}): void {
      const attestors = trusting({ data: images.publicKey })
      for (const [name, image] of Object.entries(IMAGES)) {
        const matchImageReferences = [{ glob: image.replace(/:1$/, '*') }]
        const own = policies[name as keyof typeof IMAGES]
        const policy = signedPolicy(name, { attestors, matchImageReferences, ...own })
        workspace.write(`shop/policies/${name}.yaml`, stringify(policy))
      }
      const login = { ROBOT: LOGIN.username, PASSWORD: LOGIN.password }
      const variables = Object.entries({ SEAL, VAULT_TOKEN: token, ...login, ...secrets })
      workspace.write('shop/secrets.env', variables.map((each) => `${each.join('=')}\n`).join(''))
      workspace.write('shop/values.yaml', { ...VALUES, image: SERVER_IMAGE, ...values })
    },

    /** Runs a line in the project's folder. The result has both outputs. */
    async shell(line: string): Promise<{ code: number | null; text: string }> {
      const script = line
        .replace('npm run deploy --', 'npm run deploy')
        .replace('npm run deploy', 'countersign deploy --target server --')
        .replace(/^countersign /, `${command} `)
      const { code, stdout } = await lab.attempt('sh -e', { input: `cd shop; ${script} 2>&1` })
      return { code, text: stdout }
    },

    /** Has `script` run once, before the first call of `program` whose arguments match the shell's pattern. */
    before(program: 'helm' | 'kubectl', pattern: string, script: string): void {
      const once = `/bin/rm "$0"; ${script.replace('npm run deploy', `${command} deploy --target server`)}`
      const text = `#!/bin/sh\nPATH=\${PATH#*:}\ncase "$*" in ${pattern}) ${once} ;; esac\nexec ${program} "$@"\n`
      chmodSync(workspace.write(`shop/node_modules/.bin/${program}`, text), 0o755)
    },

    /** Creates a Pod for each policy, and waits until they run. */
    async startPods(): Promise<void> {
      const login = `--docker-username=${LOGIN.username} --docker-password=${LOGIN.password}`
      await run(`kubectl create secret docker-registry pull --docker-server=${PRIVATE} ${login}`)
      for (const [name, image] of Object.entries(IMAGES)) {
        const pod = podOf(`shop-${name}`, image, { imagePullSecrets: [{ name: 'pull' }] })
        await vi.waitFor(async () => succeeded(await lab.create(pod)), WAIT)
      }
      await Promise.all(Object.keys(IMAGES).map((name) => lab.readMark(`shop-${name}`)))
    },
  }
}

async function startPrivateRegistry({ workspace, serve, run }: Lab): Promise<void> {
  const config = workspace.write('private.yaml', {
    version: '0.1',
    log: { level: 'error', accesslog: { disabled: true } },
    storage: { inmemory: null },
    auth: { htpasswd: { realm: 'private', path: writeHtpasswd(workspace) } },
    http: { addr: PRIVATE },
  })
  await run(`crane auth login ${PRIVATE} -u ${LOGIN.username} -p ${LOGIN.password}`)
  await serve(['docker-registry', 'serve', config], `crane catalog ${PRIVATE}`)
}

/** Returns a token that may not read the key `release`. */
async function startVault({ serve, run }: Lab): Promise<string> {
  const vault = `env VAULT_ADDR=${VAULT} VAULT_TOKEN=root-of-a-test vault`
  const flags = ['-dev-listen-address=127.0.0.1:8200', '-dev-root-token-id=root-of-a-test']
  await serve(
    ['vault', 'server', '-dev', '-dev-no-store-token', ...flags],
    `${vault} secrets enable transit`,
  )
  await run(`${vault} write transit/keys/release type=ecdsa-p256`)
  return run(`${vault} token create -policy=default -field=token`)
}
