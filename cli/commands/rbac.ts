import { existsSync } from 'node:fs'
import { Command, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { findCluster, onStderr } from '#cli/common/deployment.ts'
import { badInput } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { createLoginRbac, LOGINS, type LoginWord } from '#cli/common/logins/login-rbac.ts'
import { loadPolicyFolder } from '#cli/common/policy-folder/load.ts'
import { checkConfig, readPolicySettings } from '#cli/config/files.ts'
import { readYaml } from '#cli/files/yaml.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Account } from '#shared/tools/fleet/rbac/account.ts'
import { createBreakGlassPolicies } from '#shared/tools/fleet/rbac/break-glass.ts'
import { createMap } from '#shared/tools/fleet/rbac/digest-map.ts'
import { CONTROLLER_TASKS } from '#shared/tools/fleet/rbac/tasks.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { DIGEST_MAP } from '#shared/tools/webhook/digest-map/format.ts'
import {
  VERIFIED_ACCOUNT,
  VERIFIED_BINDING,
  VERIFIED_ROLE,
} from '#shared/tools/webhook/verified-list/names.ts'

interface Flags {
  config: string
  cluster: string
  for?: string[]
  name?: string
  serviceAccount?: string
  group?: string
  testNamespace: string
}

/** The logins of the admission functions. Each may do one thing. */
const SINGLE_LOGINS: readonly LoginWord[] = ['events', 'api', 'pull-secrets']

export function rbacCommand(cli: Cli): Command {
  return new Command('rbac')
    .description('Print the service account and least-privilege roles for a login to a cluster.')
    .addOption(configOption('required'))
    .requiredOption('--cluster <name>', 'the cluster of the config')
    .addOption(
      new Option('--for <task...>', 'tasks to allow (default: those of the controller)').choices([
        ...CONTROLLER_TASKS,
        ...SINGLE_LOGINS,
      ]),
    )
    .option('--name <name>', 'name of the roles and the account, for a login beside the others')
    .option('--service-account <namespace/name>', 'create and bind this service account')
    .addOption(new Option('--group <name>', 'bind this group instead').conflicts('serviceAccount'))
    .option(
      '--test-namespace <name>',
      'where sync and a refresh may create their dry-run Pod',
      'default',
    )
    .addHelpText('after', HELP)
    .action(cli.action('rbac', (flags: Flags) => run(cli.io, flags)))
}

async function run(io: Io, flags: Flags): Promise<ExitCode> {
  // The CA files are not read, since a user may fetch them only after this step.
  const config = checkConfig(await readYaml(flags.config))
  const cluster = findCluster(config, flags.cluster, flags.config)
  const login = SINGLE_LOGINS.find((each) => flags.for?.includes(each)) ?? 'controller'
  if (login !== 'controller' && flags.for?.some((task) => task !== login))
    throw badInput(`--for ${login} must stand alone, because that login may do nothing else`)
  if (flags.name !== undefined && !/^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$/.test(flags.name))
    throw badInput(
      `--name ${flags.name}: expected lower-case letters, digits, - and ., at most 63 characters`,
    )
  if (cluster.replacements !== undefined) refuseNamesOfList(flags)
  if (cluster.replacements?.tags && flags.name === DIGEST_MAP)
    throw badInput(`--name ${flags.name} belongs to the digest map: choose another name`)
  const tasks = flags.for && CONTROLLER_TASKS.filter((task) => flags.for?.includes(task))
  const needsPolicies =
    login === 'controller'
      ? (tasks?.includes('audit') ?? cluster.controller?.audit)
      : login !== 'pull-secrets'
  const { objects, notes } = createLoginRbac(config, cluster, login, {
    policies: needsPolicies || tasks?.includes('reports') ? await readPolicies(io, flags) : [],
    tasks,
    name: flags.name,
    subject: readSubject(flags),
    testNamespace: flags.testNamespace,
  })
  const own = flags.name === undefined && cluster[LOGINS[login]]
  if (own && 'tokenFile' in own && readSubject(flags) === undefined)
    notes.push(
      `${LOGINS[login]}.tokenFile is set: name the account of that token with --service-account`,
    )
  if (login === 'controller') objects.push(...createBreakGlassPolicies())
  if (
    login === 'controller' &&
    (tasks?.includes('replacements') ?? cluster.controller?.replacements)
  ) {
    objects.push(...Object.values(createList(cluster.name)))
    notes.push(
      `this includes ClusterRoleBinding ${VERIFIED_BINDING}: if that was deleted to revoke the list, applying this restores it`,
    )
    if (cluster.replacements?.tags) objects.push(...Object.values(createMap(cluster)))
  } else if (
    cluster.replacements !== undefined &&
    flags.name !== undefined &&
    tasks?.includes('sync')
  )
    notes.push(
      '`countersign sync` also refreshes the verified list: to allow that, add replacements to --for',
    )
  for (const note of notes) io.err(`countersign rbac: ${note}\n`)
  io.out(objects.map(kubernetesYaml).join('---\n'))
  return 0
}

/**
 * Refuses the names that the verified list uses. A role of that name would replace the list, and
 * any permission given to the list's service account would count as an entry.
 */
function refuseNamesOfList({ name, serviceAccount }: Flags): void {
  const advice = 'belongs to the verified list: choose another name'
  if (name === VERIFIED_ROLE || name === VERIFIED_ACCOUNT.name)
    throw badInput(`--name ${name} ${advice}`)
  if (serviceAccount === `${VERIFIED_ACCOUNT.namespace}/${VERIFIED_ACCOUNT.name}`)
    throw badInput(`--service-account ${serviceAccount} ${advice}`)
}

/** A user may write the policies only after this step, so a missing folder is a warning. */
async function readPolicies(io: Io, { config }: Flags): Promise<readonly CompiledPolicy[]> {
  const settings = await readPolicySettings(config)
  if (settings !== undefined && existsSync(settings.policies)) {
    const loaded = await loadPolicyFolder(settings.policies, settings.options, onStderr(io, 'rbac'))
    return [...loaded.policies, ...loaded.background]
  }
  io.err(
    'countersign rbac: no policies found, so the roles grant nothing on the resources that policies match or read\n',
  )
  return []
}

function readSubject({ group, serviceAccount }: Flags): Account['subject'] | undefined {
  if (group !== undefined) return { kind: 'Group', name: group }
  if (serviceAccount === undefined) return undefined
  const [, namespace, name] = /^([a-z0-9-]+)\/([a-z0-9.-]+)$/.exec(serviceAccount) ?? []
  if (namespace && name) return { kind: 'ServiceAccount', namespace, name }
  throw badInput(`--service-account ${serviceAccount}: expected namespace/name`)
}

const HELP = `
The roles are named countersign-controller, or countersign-events, -api or -pull-secrets. They are
bound to a service account of that name in countersign-system, or for a login with eks, to a group
of it. Unless the login has eks or tokenFile, the account gets a Secret NAME-token of the type
kubernetes.io/service-account-token, whose token does not expire.

Except for events, api and pull-secrets, the output also has the ValidatingAdmissionPolicies
countersign-break-glass* and their bindings, which guard and record the break-glass label.

The task replacements refreshes the verified list. With it, the output also has the list's
empty role and its binding. With replacements.tags, it has the digest map's empty role, its
MutatingAdmissionPolicy and that policy's binding too.

A login that writes reports comes with the ClusterRole NAME-report-readers, which lets the roles
admin and edit read the reports of their namespace.

The roles cover what the policies match and read. Apply them again when that changes.
\`countersign clusters add --with\` applies them for you, and \`clusters remove\` deletes them.

Examples:
  $ countersign rbac --cluster prod-eu | kubectl apply -f -
  $ countersign rbac --cluster prod-eu --for events | kubectl apply -f -
  $ countersign rbac --cluster prod-eu --for audit --name countersign-ci | kubectl apply -f -
  $ kubectl delete clusterrolebindings,clusterroles,rolebindings,roles,secrets,serviceaccounts \\
      --all-namespaces --selector countersign.dev/login=countersign-ci
`
