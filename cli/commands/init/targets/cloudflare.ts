import { CONFIG_FILE, type Project } from '../files.ts'
import type { InitOptions } from '../options.ts'
import { DEPLOY } from '../package-json.ts'
import { createSecretsFile } from '../templates.ts'
import type { NewFile } from '../write.ts'
import type { TargetSetup } from './types.ts'

const SCRIPTS = {
  build:
    'countersign build --target cloudflare && node node_modules/countersign/infra/cloudflare/configure.mjs',
}

/** Sets up one Worker at the endpoint, or else on workers.dev. */
export async function setUpCloudflare(_: Project, { endpoint }: InitOptions): Promise<TargetSetup> {
  const host = endpoint === undefined ? undefined : new URL(endpoint).host
  const isOwnDomain = host !== undefined && !host.endsWith('.workers.dev')
  // The address is <name of the Worker>.<account>.workers.dev.
  const name = (isOwnDomain ? undefined : host?.split('.')[0]) ?? 'countersign'
  const address = isOwnDomain
    ? `"routes": [{ "pattern": "${host}", "custom_domain": true }]`
    : `// For your own domain, replace this with "routes": [{ "pattern": "HOST", "custom_domain": true }].
  "workers_dev": true`
  return {
    tools: ['wrangler'],
    scripts: SCRIPTS,
    files: [
      createWranglerFile('wrangler.jsonc', [`"name": "${name}"`, address]),
      createWranglerFile('wrangler.controller.jsonc', [`"name": "${name}-controller"`]),
      createSecretsFile(),
    ],
    ignored: ['/.wrangler/'],
    steps: [
      {
        text: `Build and deploy the Worker with its sealing key; wrangler asks you to log in. Production needs the paid plan: the free plan limits a request to 10 ms of CPU time.`,
        commands: [DEPLOY],
      },
    ],
  }
}

function createWranglerFile(name: string, members: readonly string[]): NewFile {
  const text = `// Your own settings. \`${DEPLOY}\` adds the bundle and the secrets that ${CONFIG_FILE} names.
{
  "$schema": "node_modules/wrangler/config-schema.json",
  ${members.join(',\n  ')}
}
`
  return { name, text }
}
