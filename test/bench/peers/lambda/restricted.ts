import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { parse, parseAllDocuments } from 'yaml'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { startApiServer } from '#test/cluster/parts/control-plane.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { awsClient } from '#test/contract/runtimes/aws-client.ts'
import { type MachineSpeed, NO_WEBHOOKS } from '../../machine-speed.ts'
import { pinned, type TaggedImage } from '../images.ts'
import { send, times } from '../load.ts'
import type { PeerOptions } from '../options.ts'
import { createPod, prove } from '../pods.ts'
import { CLI, findOtherCli, nodeProgram } from '../programs.ts'
import { printVerdicts } from '../report.ts'
import { ONE_POD } from './arrivals.ts'
import { LISTED } from './changes.ts'
import { startFunctions } from './functions.ts'
import { syncList } from './list.ts'
import { type Side, takeTurns } from './listed.ts'
import { judgeRestricted, NAMES, printMeasured } from './listed-report.ts'
import { startServices } from './services.ts'

const ROUNDS = 300
/** Each instance gets about as many requests as in the case `lambda`. */
const WARM_UP_PODS = 100
const IN_FORCE_MS = 20_000

/** The security context with which a container passes the profile `restricted`. */
const RESTRICTED = {
  runAsNonRoot: true,
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  seccompProfile: { type: 'RuntimeDefault' },
}

/**
 * Measures a replacement Pod under the policy of `init` and Kyverno's rules for the profile
 * `restricted`. Each side has an API server of its own. Returns false if the target is missed.
 */
export async function compareRestricted(
  options: PeerOptions,
  library: string,
  speed: MachineSpeed,
): Promise<boolean> {
  const { scale, beside } = options
  const builds = [{ name: NAMES.on, cli: CLI }]
  if (beside !== undefined) builds.push({ name: NAMES.other, cli: findOtherCli(beside) })
  const { file: node, version } = await nodeProgram('24')
  const client = await awsClient(node)
  const workspaces = times(builds.length + 1, () => new Workspace())
  try {
    const shared = workspaces.at(-1)!
    const tls = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const services = await startServices(shared)
    const { aws, images } = services
    const rules = await migrateRestricted(shared, library)
    const known = (await images.signed(1)).map(pinned)
    const sides: Side[] = []
    for (const [at, { name, cli }] of builds.entries()) {
      const workspace = workspaces[at]!
      const token = newToken()
      const build = {
        name,
        cli,
        node,
        client,
        policies: rules,
        listedTokenHash: await hashToken(token),
      }
      const entrant = await startFunctions({ workspace, tls, aws }, build)
      const { api } = await startApiServer(workspace, tls, [])
      await syncList({ api, workspace, aws, token, cli }, entrant.lambda!.config, known)
      const side = { ...entrant, api, namespace: LISTED, securityContext: RESTRICTED }
      await proveRules(side, known)
      await prove(api, side, known[0]!, pinned(await images.unsigned()))
      sides.push(side)
    }
    sides.push({ ...NO_WEBHOOKS, api: await speed.getApi(), securityContext: RESTRICTED })
    const warmUp = times(WARM_UP_PODS * scale, () => known)
    for (const side of sides) await send(side.api, side, warmUp, 1)
    await speed.sample('after the warm-up')
    const turns = await takeTurns({ ...services, scale }, sides, ONE_POD, known, ROUNDS)
    await speed.sample('after the last Pod')
    const title = `A replacement Pod under init's policy and ${rules.length} migrated rules, on Node ${version}`
    printMeasured(title, turns)
    return printVerdicts(judgeRestricted(turns))
  } finally {
    await Promise.all(workspaces.map((each) => each.close()))
  }
}

/** Lets the library's rules deny, and gives the policies that `migrate --validate` makes of them. */
async function migrateRestricted(workspace: Workspace, library: string): Promise<object[]> {
  const profile = path.resolve(library, 'pod-security/restricted')
  const { stdout } = succeeded(await workspace.run('kubectl', ['kustomize', profile]))
  const items = parseAllDocuments(stdout).map((document) => {
    document.setIn(['spec', 'validationFailureAction'], 'Enforce')
    return document.toJS()
  })
  const file = workspace.write('old.json', { apiVersion: 'v1', kind: 'List', items })
  const migrate = [CLI, 'migrate', file, '--validate', '--kyverno-version=1.17']
  succeeded(await workspace.run(process.execPath, migrate))
  const folder = path.join(workspace.folder, 'migrated/policies')
  return readdirSync(folder).map((name) => parse(readFileSync(path.join(folder, name), 'utf8')))
}

/** Throws unless the rules deny a listed Pod that lacks its security context. The API server learns of new webhooks a moment late. */
async function proveRules(side: Side, known: readonly TaggedImage[]): Promise<void> {
  const deadline = Date.now() + IN_FORCE_MS
  let answer = ''
  while (!/Policy \S+ failed/.test(answer)) {
    if (Date.now() > deadline) throw new Error(`${side.name} did not deny a violation: ${answer}`)
    answer = await createPod(side.api, { ...side, securityContext: {} }, known).catch(String)
  }
}
