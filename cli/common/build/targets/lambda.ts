import type { Deployment } from '#shared/deployment/deployment.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { OWN } from '../requirements/arns.ts'
import { describeRequirements, listFunctions } from '../requirements/describe.ts'
import type { Permission } from '../requirements/types.ts'
import { listVariables } from '../requirements/variables.ts'
import { findVariableKeys, listClusters, type Selection } from './selection.ts'

/** IAM's quota for all inline policies of one role, in characters other than white space. */
const MAX_ROLE_CHARACTERS = 10_240

/** Lambda's quota for the names and values of a function's variables together, bytes. */
const MAX_ENVIRONMENT_BYTES = 4096

/** The shortest values by the key that names their variable, bytes. A build never sees the real ones. */
const LEAST_BYTES: Readonly<Record<string, number>> = {
  // A sealing secret is 32 bytes in base64.
  env: 44,
  // The private key in it has 2048 bits.
  serviceAccountKeyEnv: 1600,
}

/** A ServiceAccount's token, bytes, roughly. Other tokens are shorter, so this only causes a note. */
const USUAL_TOKEN_BYTES = 1000

/** https://docs.aws.amazon.com/lambda/latest/dg/configuration-envvars.html */
const RESERVED =
  /^(AWS_(ACCESS_KEY|ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|REGION|DEFAULT_REGION|EXECUTION_ENV|LAMBDA_.*)|LAMBDA_(TASK_ROOT|RUNTIME_DIR))$/

const FUNCTION_URL = /\.lambda-url\.[a-z0-9-]+\.on\./

const WAY_OUT = 'list them in secrets.variables, or build for fewer clusters with --cluster'

/** What Lambda, behind Function URLs or an HTTP API, cannot serve. */
export function findLambdaErrors(selection: Selection): Diagnostic[] {
  const r2 = {
    path: 'policyBundle.r2',
    message: 'only a Worker can read an R2 binding: use s3 or url',
  }
  return [
    ...(selection.deployment.config.policyBundle?.source.kind === 'r2' ? [r2] : []),
    ...findPorts(selection),
    ...findMtlsErrors(selection),
    ...findRefusedNames(selection),
    ...findFullRoles(selection.deployment),
    ...findFullFunctions(selection, 1).map(({ name, bytes }) => ({
      path: 'clusters',
      message: `the variables of ${name} take at least ${bytes} bytes, and Lambda allows ${MAX_ENVIRONMENT_BYTES}: ${WAY_OUT}`,
    })),
  ]
}

/** What will probably fail when it is deployed, depending on values that a build cannot see. */
export function findLambdaNotes(selection: Selection): Diagnostic[] {
  return findFullFunctions(selection, USUAL_TOKEN_BYTES).map(({ name, bytes }) => ({
    path: 'clusters',
    message: `with ServiceAccount tokens, the variables of ${name} take about ${bytes} bytes, and Lambda allows ${MAX_ENVIRONMENT_BYTES}: ${WAY_OUT}`,
  }))
}

function findPorts(selection: Selection): Diagnostic[] {
  return listClusters(selection)
    .flatMap(({ endpoints }) => endpoints)
    .filter(({ url }) => url.port !== '')
    .map(({ url, path }) => ({
      path,
      message: `Function URLs and API Gateway listen only on port 443, not on ${url.port}: remove the port`,
    }))
}

/** API Gateway demands a client certificate of all callers of a domain, or of none. */
function findMtlsErrors(selection: Selection): Diagnostic[] {
  const clusters = listClusters(selection)
  const { endpoint } = selection.deployment.config
  const tokenOnly = new Set([
    ...(typeof endpoint === 'string' ? [endpoint] : Object.values(endpoint)).map(
      (url) => new URL(url).hostname,
    ),
    ...clusters
      .filter(({ cluster }) => cluster.mtls === undefined)
      .flatMap(({ endpoints }) => endpoints.map(({ url }) => url.hostname)),
  ])
  return clusters.flatMap(({ cluster, path, endpoints }) => {
    const host = endpoints
      .map(({ url }) => url.hostname)
      .find((each) => tokenOnly.has(each) || FUNCTION_URL.test(each))
    if (cluster.mtls === undefined || host === undefined) return []
    const message = `${host} does not ask for client certificates: set webhooks.endpoint to a domain of the HTTP API that only clusters with mtls call`
    return [{ path: `${path}.mtls`, message }]
  })
}

function findRefusedNames({ deployment, whole }: Selection): Diagnostic[] {
  return listFunctions(deployment)
    .flatMap((name) => listVariables(deployment.config, name))
    .flatMap((name) => {
      const isValid = /^[A-Z]\w+$/.test(name)
      if (isValid && !RESERVED.test(name)) return []
      const message = isValid
        ? `Lambda reserves the variable ${name}: use another name`
        : `Lambda refuses the variable ${name}: start it with a letter, and use at least two characters`
      return findVariableKeys(whole, name).map((path) => ({ path, message }))
    })
}

/** The functions whose variables exceed the quota if each token of a cluster has this size. */
function findFullFunctions({ deployment }: Selection, tokenBytes: number) {
  const { config } = deployment
  const measure = (name: string) => {
    const [path = ''] = findVariableKeys(config, name)
    const isClusterToken = /^clusters.*\.tokenEnv$/.test(path)
    const key = path.slice(path.lastIndexOf('.') + 1)
    return name.length + (isClusterToken ? tokenBytes : (LEAST_BYTES[key] ?? 1))
  }
  return listFunctions(deployment)
    .map((name) => ({
      name,
      bytes: listVariables(config, name).reduce((sum, each) => sum + measure(each), 0),
    }))
    .filter(({ bytes }) => bytes > MAX_ENVIRONMENT_BYTES)
}

/**
 * Finds the functions whose permissions cannot fit into a role. The templates add a few statements,
 * such as for the log, so a role just below the quota can still be refused by IAM.
 */
function findFullRoles(deployment: Deployment): Diagnostic[] {
  return Object.entries(describeRequirements(deployment).functions).flatMap(
    ([name, { permissions }]) => {
      const size = measure(permissions)
      if (size <= MAX_ROLE_CHARACTERS) return []
      const path = permissions.some(({ purpose }) => purpose === 'secrets') ? 'secrets' : 'policies'
      const message = `the permissions of ${name} take at least ${size} characters, and IAM allows ${MAX_ROLE_CHARACTERS} for a role: store several variables in one secret with key, use --pin-keys (a disabled key then counts until the next build), or build for fewer clusters with --cluster`
      return [{ path, message }]
    },
  )
}

/** Counts the statements as they are in the shortest partition and region. */
function measure(permissions: readonly Permission[]): number {
  const statements = permissions.map(({ actions, resources, conditions, aliases = [] }) => ({
    Effect: 'Allow',
    Action: actions,
    Resource: resources,
    ...Object.fromEntries(conditions.map(({ variable, values }) => [variable, values])),
    ...(aliases.length > 0 && { 'kms:ResourceAliases': aliases }),
  }))
  return JSON.stringify(statements)
    .replaceAll(OWN.partition, 'aws')
    .replaceAll(OWN.region, 'us-east-1')
    .replaceAll(OWN.account, '111122223333').length
}
