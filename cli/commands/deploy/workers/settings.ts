import path from 'node:path'
import { readTextIfThere } from '#cli/files/read.ts'
import { writeWhole } from '#cli/files/write.ts'
import { listAt, objectAt, stringAt, withFields } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue, parseJson } from '#shared/json.ts'
import { findFlag, type Job } from '../job.ts'

/** The files that the project's build writes for wrangler. */
export const SETTINGS_FILES = {
  webhooks: 'dist/wrangler.json',
  controller: 'dist/wrangler.controller.json',
}

const ROUTES = ['--route', '--routes']
const DOMAINS = ['--domain', '--domains']
const CRONS = ['--triggers', '--schedule', '--schedules']

/**
 * Only `wrangler deploy` takes these flags. The last two have no effect on a Worker without assets.
 */
export const DEPLOY_ONLY = [
  ...[...ROUTES, ...DOMAINS, ...CRONS],
  ...['--keep-vars', '--logpush', '--strict', '--metafile', '--old-asset-ttl'],
]

/** A Worker's settings, with the user's arguments applied as `wrangler deploy` would apply them. */
export interface Settings {
  /** The name of the Worker. */
  worker: string
  /** Whether the Worker would get the API servers' calls to that host. */
  serves(host: string): boolean
  /** False if the file has no route. wrangler then leaves the Worker's routes and domains as they are. */
  hasRoutes: boolean
  /** Writes the arguments into the file, so that wrangler's other commands follow them too. */
  save(): Promise<void>
}

export async function readSettings({ io, folder, args }: Job): Promise<Settings> {
  const file = path.join(folder, SETTINGS_FILES.webhooks)
  const parsed = parseJson((await readTextIfThere(file)) ?? '{}')
  const top = isJsonObject(parsed) ? parsed : {}
  const env = listValues(args, '--env', '-e').at(-1) ?? io.env.CLOUDFLARE_ENV ?? ''
  const own = env === '' ? top : objectAt(top, 'env', env)
  // An environment inherits these settings from the top level.
  const read = (key: string) => own[key] ?? top[key]
  const route = read('route')
  const written = listAt({ routes: read('routes') ?? (route ? [route] : []) }, 'routes')
  const [given, crons] = [listValues(args, ...ROUTES), listValues(args, ...CRONS)]
  const domains = listValues(args, ...DOMAINS).map((pattern) => ({ pattern, custom_domain: true }))
  const routes = [...(given.length > 0 ? given : written), ...domains]
  const changes: JsonObject = {
    ...(given.length + domains.length > 0 && { routes }),
    ...(crons.length > 0 && { triggers: { crons } }),
    ...(findFlag(args, '--logpush') && { logpush: isSet(args, '--logpush') }),
  }
  const name = stringAt(top, 'name') || 'countersign'
  return {
    worker:
      listValues(args, '--name').at(-1) ??
      (stringAt(own, 'name') || [name, env].filter(Boolean).join('-')),
    serves(host) {
      if (host.endsWith('.workers.dev'))
        return (read('workers_dev') ?? routes.length === 0) === true
      return routes.some((each) => matchesHost(each, host))
    },
    async save() {
      const keepsVars = isSet(args, '--keep-vars')
      if (Object.keys(changes).length === 0 && !keepsVars) return
      const changed = withFields(own, { ...(changes.routes && { route: undefined }), ...changes })
      const all =
        env === '' ? changed : { ...top, env: { ...objectAt(top, 'env'), [env]: changed } }
      const content = JSON.stringify({ ...all, ...(keepsVars && { keep_vars: true }) })
      await writeWhole([{ file, content }])
    },
    hasRoutes: routes.length > 0,
  }
}

/** A route is a custom domain, or a pattern such as `*.shop.dev/*`. */
function matchesHost(route: JsonValue, host: string): boolean {
  const { pattern, custom_domain } = isJsonObject(route) ? route : { pattern: route }
  const text = String(pattern).toLowerCase()
  if (custom_domain === true) return text === host
  const [name = ''] = text.replace(/^https:\/\//, '').split('/')
  const isHost = name.startsWith('*') ? host.endsWith(name.slice(1)) : name === host
  // A pattern without a trailing `*` matches a single path, which is never that of a webhook.
  return isHost && text.endsWith('*')
}

/** Divides the arguments into these flags with their values, and the rest. */
export function splitArguments(args: readonly string[], flags: readonly string[]) {
  const parts = { with: [] as string[], without: [] as string[] }
  let part = parts.without
  for (const word of args) {
    if (word.startsWith('-')) part = findFlag([word], ...flags) ? parts.with : parts.without
    part.push(word)
  }
  return parts
}

function listValues(args: readonly string[], ...flags: string[]): string[] {
  return splitArguments(args, flags).with.flatMap((word) =>
    word.startsWith('-') ? (/=(.*)/s.exec(word)?.[1] ?? []) : word,
  )
}

/** Whether a flag that takes `true` or `false` is there, and is not `false`. */
export function isSet(args: readonly string[], flag: string): boolean {
  return findFlag(args, flag) !== undefined && listValues(args, flag).at(-1) !== 'false'
}
