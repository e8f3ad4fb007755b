// Validates all parameters before packaging, and computes derived values. A typo would otherwise
// silently omit a permission or an endpoint, or fail halfway through a deployment.

const { bundleErrors, bundleFolders } = require('./bundles.cjs')
const { controllerErrors } = require('./controller.cjs')
const { variableErrors } = require('./variables.cjs')

const ANSWERS = {
  frontDoor: ['http-api', 'function-url'],
  imageReview: ['none', 'function'],
  sealingKey: ['kms', 'none'],
  signingKeys: ['kms', 'none'],
  verifyRemotely: ['true', 'false'],
  registries: ['amazon', 'none'],
  policyBundle: ['s3', 'url', 'none'],
  policyKey: ['kms', 'none'],
  tracing: ['PassThrough', 'Active'],
}
/** Minimum values. If a function can never run, fail-open webhooks admit everything. */
const LEAST = {
  mutateConcurrency: 1,
  validateConcurrency: 1,
  imageReviewConcurrency: 1,
  provisioned: 0,
  throttleRate: 1,
  throttleBurst: 1,
}
const ARNS = {
  signingKeyArns: 'kms',
  ecrRepositoryArns: 'ecr',
  eventBusArn: 'events',
  policyBundleArn: 's3',
  policyKeyArn: 'kms',
}

/** Seconds; the default of policyBundle.maxAgeSeconds. */
const DEFAULT_MAX_AGE = 3600

function findErrors(given, { endpoint, clusters, policyBundle, outcomes }) {
  const errors = []
  for (const [name, answers] of Object.entries(ANSWERS)) {
    if (!answers.includes(given[name])) errors.push(`${name}: expected ${answers.join(' or ')}`)
  }
  for (const [name, least] of Object.entries(LEAST)) {
    if (!/^[0-9]+$/.test(given[name]) || Number(given[name]) < least) {
      errors.push(`${name}: expected a number of at least ${least}`)
    }
  }
  const concurrencies = ['mutateConcurrency', 'validateConcurrency']
  if (given.imageReview === 'function') concurrencies.push('imageReviewConcurrency')
  for (const name of concurrencies) {
    if (Number(given.provisioned) > Number(given[name])) {
      errors.push(`provisioned: expected no more than ${name}, which it counts against`)
    }
  }
  for (const [name, service] of Object.entries(ARNS)) {
    // Dynamic references are resolved only when CloudFormation deploys.
    if (given[name] === '' || given[name].startsWith('{{resolve:')) continue
    const wrong = given[name].split(',').filter((arn) => !isArn(arn, service))
    if (wrong.length > 0) errors.push(`${name}: expected ARNs of ${service}, separated by commas`)
  }
  if (given.registries === 'amazon' && given.ecrRepositoryArns === '') {
    errors.push('ecrRepositoryArns: expected the repositories that registries: amazon reads')
  }
  if (given.sealingKey === 'kms' && outcomes?.key?.secrets !== undefined) {
    errors.push('sealingKey: expected none, since outcomes.key of the config is secrets')
  }
  errors.push(...bundleErrors(given, clusters), ...policyErrors(given, policyBundle))
  if (given.frontDoor === 'http-api') errors.push(...domainErrors(given, endpoint))
  return errors
}

/** The parameters must match the config: they set permissions, but the config sets the source. */
function policyErrors(given, policyBundle) {
  if (policyBundle?.r2 !== undefined) {
    return ['policyBundle of the config: r2 is for Workers, and no function here can read it']
  }
  const wanted = {
    policyBundle: policyBundle === null ? 'none' : policyBundle.s3 === undefined ? 'url' : 's3',
    policyKey: policyBundle?.key?.kms === undefined ? 'none' : 'kms',
  }
  return Object.entries(wanted)
    .filter(([name, answer]) => ANSWERS[name].includes(given[name]) && given[name] !== answer)
    .map(([name, answer]) => `${name}: expected ${answer}, by policyBundle of the config`)
}

/** Rejects alias ARNs. IAM does not resolve them, so the permission would cover no key. */
function isArn(text, service) {
  return text.startsWith('arn:') && text.split(':')[2] === service && !text.includes(':alias/')
}

function domainErrors({ mtlsDomain }, endpoint) {
  // domain.cjs reports an endpoint with one URL per function.
  if (typeof endpoint !== 'string') return []
  const host = /^https:\/\/([a-z0-9.-]+)\/?$/i.exec(endpoint)?.[1]
  if (host === undefined) {
    return ['endpoint of the config: expected https://host, which the API has a domain for']
  }
  return host === mtlsDomain
    ? [
        'mtlsDomain: expected a domain other than that of the endpoint, which does not request client certificates',
      ]
    : []
}

/** Calls per minute at 80% of the API's throttle rate. */
function busyMinute({ throttleRate }) {
  return Math.floor(Number(throttleRate) * 60 * 0.8)
}

module.exports = async ({ resolveVariable }) => {
  const names = new Set(
    [ANSWERS, LEAST, ARNS].flatMap((each) => Object.keys(each)).concat('mtlsDomain', 'bundles'),
  )
  const given = {}
  for (const name of names) given[name] = String(await resolveVariable(`param:${name}`))
  const config = await resolveVariable('param:config')
  const part = (name) => resolveVariable(`file(${config}):${name}, null`)
  const [endpoint, clusters] = [await part('endpoint'), (await part('clusters')) ?? []]
  const policyBundle = (await part('policyBundle')) ?? null
  const outcomes = await part('outcomes')
  const errors = findErrors(given, { endpoint, clusters, policyBundle, outcomes })
  const environment = (await resolveVariable('self:provider.environment, null')) ?? {}
  errors.push(...variableErrors(await resolveVariable(`file(${config})`), environment))
  errors.push(...(await controllerErrors(resolveVariable, clusters, environment)))
  if (errors.length === 0) {
    const policyMaxAge = policyBundle?.maxAgeSeconds ?? DEFAULT_MAX_AGE
    return { busyMinute: busyMinute(given), policyMaxAge, bundles: bundleFolders(given.bundles) }
  }
  const error = new Error(`parameters:\n  ${errors.join('\n  ')}`)
  // osls prints the stack, and a trace of this file would not help the operator.
  error.stack = `${error.name}: ${error.message}`
  throw error
}
