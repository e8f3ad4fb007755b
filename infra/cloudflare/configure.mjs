// Writes the wrangler configs of a project into dist/, after `countersign build`. Each combines this
// folder's template, what dist/requirements.json asks for, and the project's own file, which wins.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

// wrangler is a dependency of the project, not of this package.
const { experimental_readRawConfig } = createRequire(path.resolve('package.json'))('wrangler')
const readConfig = (config) => experimental_readRawConfig({ config }).rawConfig

/** A Worker has no IAM role. */
const AWS_CREDENTIALS = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']

const requirements = JSON.parse(readFileSync('dist/requirements.json', 'utf8'))
const { controller, ...webhooks } = requirements.workerFunctions

function refuse(message) {
  console.error(message)
  process.exit(2)
}

/** Returns the settings that wrangler does not pass on to an `env`, so each one needs its own. */
function requireSecrets(file, settings, functions) {
  if (requirements.policyBundle?.source === 'r2' && !settings.r2_buckets?.length) {
    refuse(`${file}: policyBundle.r2 needs a bucket; add its binding to "r2_buckets"`)
  }
  const names = functions.flatMap(({ variables, permissions, usesAwsIdentity }) =>
    permissions.length > 0 || usesAwsIdentity ? [...variables, ...AWS_CREDENTIALS] : variables,
  )
  const missing = names.filter((name) => settings.vars?.[name] === undefined)
  const required = [...new Set([...missing, ...(settings.secrets?.required ?? [])])].sort()
  return { ...settings, secrets: { required } }
}

/**
 * Binds the Worker that answers reviews, because Cloudflare refuses a Worker's call to another on
 * workers.dev. `functions/adapters/service-bindings.ts` finds the binding by this name.
 */
function bindWorker(settings, gate, env) {
  const service = gate.env?.[env] ? (gate.env[env].name ?? `${gate.name}-${env}`) : gate.name
  const binding = `WORKER_${service.toUpperCase().replaceAll('-', '_')}`
  const { services = [] } = settings
  if (services.some((each) => each.binding === binding)) return settings
  return { ...settings, services: [...services, { binding, service }] }
}

/** `extend` adds to the project's own settings, at the top level and for each `env`. */
function writeConfig(name, bundle, functions, extend = (settings) => settings) {
  const file = `${name}.jsonc`
  if (!existsSync(`dist/${bundle}`)) refuse(`dist/${bundle} was not built; see the notes above`)
  // The address is the project's to choose, and the free plan rejects a Worker that sets limits.
  const { routes, limits, secrets, ...template } = readConfig(
    fileURLToPath(new URL(file, import.meta.url)),
  )
  const own = readConfig(file)
  const environments = Object.entries(own.env ?? {}).map(([env, settings]) => [
    env,
    {
      version_metadata: template.version_metadata,
      ...requireSecrets(`${file}: env.${env}`, extend(settings, env), functions),
    },
  ])
  const config = {
    ...template,
    ...requireSecrets(file, extend(own), functions),
    ...(own.env && { env: Object.fromEntries(environments) }),
    $schema: undefined,
    main: `${bundle}/index.mjs`,
    base_dir: bundle,
  }
  writeFileSync(`dist/${name}.json`, `${JSON.stringify(config, null, 2)}\n`)
  return config
}

for (const name of ['wrangler', 'wrangler.controller']) rmSync(`dist/${name}.json`, { force: true })
const gate = writeConfig('wrangler', 'worker', Object.values(webhooks))
if (controller !== undefined) {
  writeConfig('wrangler.controller', 'controller-worker', [controller], (settings, env) =>
    bindWorker(settings, gate, env),
  )
}
