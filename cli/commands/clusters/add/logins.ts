import { existsSync } from 'node:fs'
import path from 'node:path'
import { badInput } from '#cli/common/errors.ts'
import { LOGINS, type LoginWord } from '#cli/common/logins/login-rbac.ts'
import { listReportApis } from '#shared/events/report-store.ts'
import type { Plan } from '../carry-out.ts'
import type { Entry } from '../entries.ts'
import type { Wanted } from './entry.ts'
import type { Inspected } from './inspect.ts'
import { type AddFlags, listWantedLogins } from './types.ts'

/** The settings of those logins of `--with` that the entry lacks. Throws if one could not work. */
export async function describeLogins(
  plan: Plan,
  found: Inspected,
  entry: Partial<Entry>,
  flags: AddFlags,
): Promise<Wanted['logins']> {
  const missing = listWantedLogins(flags).filter((word) => entry[LOGINS[word]] === undefined)
  if (missing.length > 0) checkAddress(plan, found, entry, flags)
  const logins: Wanted['logins'] = {}
  for (const word of missing) {
    const settings = await getSettings(word, found, entry, flags)
    const tasks = word === 'controller' ? `, for ${Object.keys(settings).join(', ')}` : ''
    plan.changes.push(`add the login ${LOGINS[word]}${tasks}`)
    logins[word] = settings
  }
  return logins
}

async function getSettings(
  word: LoginWord,
  { client }: Inspected,
  entry: Partial<Entry>,
  flags: AddFlags,
): Promise<object> {
  if (word === 'controller') {
    const hasReports = (await listReportApis(client)).length > 0
    return {
      sync: true,
      audit: true,
      ...(hasReports && { reports: true }),
      ...(entry.replacements && { replacements: true }),
    }
  }
  if (word !== 'pull-secrets') return {}
  if (flags.pullSecretNamespaces === undefined)
    throw badInput(
      'pull-secrets needs the namespaces whose Secrets may be read: give --pull-secret-namespaces',
    )
  if (!(entry.bearer ?? entry.mtls ?? entry.cidrs))
    throw badInput(
      'pull-secrets needs a second factor, because whoever has the URL token can write a review for any namespace: add the cluster without it, set bearer, mtls or cidrs in its entry, and run this again',
    )
  return { namespaces: flags.pullSecretNamespaces }
}

function checkAddress(
  plan: Plan,
  found: Inspected,
  { server, caFile }: Partial<Entry>,
  flags: AddFlags,
): void {
  const advice = 'add the cluster without --with, set its server and caFile, and run this again'
  if (server === undefined)
    throw badInput(`the functions cannot log in at ${found.server}: ${advice}`)
  if (caFile !== undefined && existsSync(path.join(path.dirname(flags.config), 'wrangler.jsonc')))
    throw badInput(
      'Workers trust only public CAs, and this cluster has a private one: leave out --with',
    )
  if (server !== found.server) return
  for (const key of found.kubectlOnly)
    plan.warnings.push(
      `the context has ${key}, which the functions do not use: make sure that they can reach and trust ${server}`,
    )
}
