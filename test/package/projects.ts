import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { commitSources } from './installs.ts'
import { Scratch } from './scratch.ts'

/** The deploy tools and pnpm, from `npm ci --prefix infra`. */
const TOOLS = path.join(ROOT, 'infra/node_modules')

/** A project may have any version of these, and the package must load none of them. */
const OTHER_VERSIONS = ['@aws-sdk/client-kms', 'debug', 'esbuild', 'hono', 'tuf-js', 'yaml']

export interface Origin {
  /** What a package.json names. */
  spec: string
  env?: Record<string, string>
}

/** Serves a commit of the working tree over HTTPS, until `close`. */
export async function serveCommit(home: Scratch): Promise<Origin & { close(): void }> {
  const clone = commitSources(home)
  const { key, cert, ca } = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const host = new Scratch(home.folder, 'host-').write({ key, cert, ca })
  host.output('git', 'clone', '--bare', clone.folder, 'team/countersign.git')
  const args = [`${ROOT}/test/package/git-server.mjs`, host.folder, 'key', 'cert']
  const server = spawn(process.execPath, args, { cwd: host.folder })
  const [port] = await once(createInterface(server.stdout), 'line')
  const commit = clone.output('git', 'rev-parse', 'HEAD')
  return {
    spec: `git+https://127.0.0.1:${port}/team/countersign.git#${commit}`,
    env: { GIT_SSL_CAINFO: host.path('ca') },
    close: () => void server.kill(),
  }
}

/** Installs the package into a new project, beside other versions of our libraries that throw if they are loaded. */
export async function installWith(home: Scratch, manager: 'npm' | 'pnpm', { spec, env }: Origin) {
  const project = new Scratch(home.folder, `${manager} `)
  const devDependencies: Record<string, string> = { countersign: spec }
  for (const name of OTHER_VERSIONS) {
    devDependencies[name] = `file:other/${name}`
    project.write({
      [`other/${name}/package.json`]: JSON.stringify({ name, version: '0.0.1' }),
      [`other/${name}/index.js`]: `throw new Error("the project's ${name} was loaded")`,
    })
  }
  project.write({ 'package.json': JSON.stringify({ devDependencies }) })
  if (manager === 'npm') {
    succeeded(await project.start('npm', ['install'], { ...env }))
  } else {
    // pnpm builds a package from git only if the project allows that.
    project.write({ 'pnpm-workspace.yaml': `allowBuilds: { 'countersign@${spec}': true }\n` })
    const own = { npm_config_store_dir: project.path('store'), npm_config_update_notifier: 'false' }
    succeeded(await project.start(`${TOOLS}/.bin/pnpm`, ['install'], { ...env, ...own }))
  }
  return {
    spec,
    root: project.path('node_modules/countersign'),
    program: project.path('node_modules/.bin/countersign'),
  }
}

export type Install = Awaited<ReturnType<typeof installWith>>

/** The hash of each file below a folder, by its path. */
export function hashFiles(folder: string): Record<string, string> {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    // pnpm adds its launcher. From git, it also packs no lock file, and keeps the build's stamp.
    .filter((name) => !/^node_modules\/\.bin\/|\/(package-lock\.json|\.built)$/.test(name))
    .filter((name) => statSync(path.join(folder, name)).isFile())
  const hash = (name: string) =>
    createHash('sha256')
      .update(readFileSync(path.join(folder, name)))
      .digest('hex')
  return Object.fromEntries(files.map((name) => [name, hash(name)]))
}
