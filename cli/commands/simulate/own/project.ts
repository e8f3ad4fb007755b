import { findCluster, loadDeployment } from '#cli/common/deployment.ts'
import { badInput, CommandError } from '#cli/common/errors.ts'
import { LOCAL_TOKEN } from '#cli/common/local/deployment.ts'
import { createBareConfig, withGrants } from '#cli/common/local/given-policies.ts'
import { hashToken, isGeneratedToken } from '#cli/common/logins/token.ts'
import { selectPolicyFiles } from '#cli/common/policy-folder/load.ts'
import { generateDefaultWebhooks } from '#cli/common/webhooks/setup.ts'
import { readConfig } from '#cli/config/files.ts'
import { formatNote, type ReportNote } from '#cli/config/policy-files.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { hashDeployment } from '#shared/deployment/create.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { expandEndpoint, getClusterEndpoint } from '#shared/deployment/endpoints.ts'
import { objectAt } from '#shared/json/fields.ts'
import { parseJson } from '#shared/json.ts'
import { isKyvernoDocument } from '#shared/tools/apiserver/input/objects.ts'
import type { InputObject } from '#shared/tools/apiserver/source.ts'
import { resolveTarget } from '#shared/tools/webhook/target.ts'
import { parseMinor } from '#shared/tools/webhook/version.ts'
import { findHooks } from '../hooks.ts'
import type { SimulateSession } from '../options.ts'
import { loadBuiltDeployment } from './bundles.ts'
import { compileTogether } from './policies.ts'

/** Countersign's part in a simulation. */
export interface SimulatedProject {
  deployment: Deployment
  cluster: ClusterConfig
  /** False if there is no config, only policies among the inputs. */
  isConfigured: boolean
  /** True if the given webhooks carry a token that the config does not know. */
  hasForeignToken: boolean
  /** Empty if the inputs have our webhooks already. */
  configurations: InputObject[]
}

/** Undefined without a config, bundles or policies. Throws `CommandError` and `POLICY_INVALID`. */
export async function readProject(
  objects: readonly InputObject[],
  session: SimulateSession,
): Promise<SimulatedProject | undefined> {
  const { options, notes } = session
  const given = objects.filter(isKyvernoDocument)
  const source = options.bundles ?? options.config
  if (source === undefined && given.length === 0) return undefined
  const deployment = await (source === undefined
    ? bareDeployment(given, session)
    : deploymentAt(source, given, session))
  const applied = findHooks(objects).find(({ own }) => own)?.own
  const { config } = deployment
  const named = options.cluster ?? (source && applied?.cluster)
  if (named && !options.cluster && !config.clusters.some(({ name }) => name === named)) {
    throw badInput(
      `the given webhooks are those of cluster ${named}, which ${source} does not have: choose one with --cluster, or use --no-project`,
    )
  }
  const cluster = withGrants(
    given,
    findCluster(config, named ?? config.clusters[0]?.name ?? '', source ?? ''),
    options.namespace,
  )
  const origin =
    source === undefined ? 'the given policies' : `cluster ${cluster.name} of ${source}`
  notes.add(
    `Countersign's webhooks are ${applied ? 'taken from your input' : 'generated'} and answered in this process, for ${origin}`,
  )
  const hasForeignToken = Boolean(
    source && applied && (await isForeignToken(applied.token, cluster)),
  )
  if (hasForeignToken) {
    notes.add(
      `the token in the given webhooks is not a token of ${origin}, so the functions answer 404`,
    )
  }
  const configurations = applied ? [] : await generated(deployment, cluster, session)
  return {
    deployment,
    cluster,
    isConfigured: source !== undefined,
    hasForeignToken,
    configurations,
  }
}

async function deploymentAt(
  source: string,
  given: readonly InputObject[],
  { options, notes }: SimulateSession,
): Promise<Deployment> {
  if (options.bundles !== undefined) {
    if (given.length > 0)
      throw badInput(
        'the functions of --bundles have their policies built in: remove the policies from the input, or leave out --bundles',
      )
    return loadBuiltDeployment(source)
  }
  const tell: ReportNote = (note) => notes.add(formatNote(note))
  const { deployment, policies: folder } = await loadDeployment(source, tell)
  if (given.length === 0) return deployment
  const { config, policyOptions } = await readConfig(source)
  const defaultNamespace = options.namespace ?? 'default'
  return hashDeployment(
    config,
    await compileTogether(await selectPolicyFiles(folder, policyOptions, tell), given, {
      ...policyOptions,
      defaultNamespace,
    }),
  )
}

async function bareDeployment(
  given: readonly InputObject[],
  { io, options }: SimulateSession,
): Promise<Deployment> {
  const { config, policyOptions } = await createBareConfig(io.env)
  const defaultNamespace = options.namespace ?? 'default'
  return hashDeployment(
    config,
    await compileTogether([], given, { ...policyOptions, defaultNamespace }),
  )
}

/** False for a placeholder. */
async function isForeignToken(token: string, { tokens }: ClusterConfig): Promise<boolean> {
  return isGeneratedToken(token) && !tokens.includes(await hashToken(token))
}

async function generated(
  deployment: Deployment,
  cluster: ClusterConfig,
  { options }: SimulateSession,
): Promise<InputObject[]> {
  const endpoints = expandEndpoint(getClusterEndpoint(deployment.config, cluster))
  const target = resolveTarget({}, endpoints, `/v1/${cluster.name}/${LOCAL_TOKEN}`)
  const minor = parseMinor(options.kubernetes ?? cluster.kubernetes)
  const { configurations, errors } = await generateDefaultWebhooks(deployment, cluster, {
    target,
    ...(minor && { minor }),
  })
  if (errors.length > 0) {
    throw new CommandError('the API server would reject the generated webhooks', { errors })
  }
  return configurations.map((configuration) => ({
    object: objectAt(parseJson(JSON.stringify(configuration))),
  }))
}
