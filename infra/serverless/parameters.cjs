// The defaults and checks of the parameters, which the package's serverless.yml documents. A typo
// would otherwise omit a permission or an endpoint, or fail halfway through a deployment.

const oneOf = (...answers) => ({
  initial: answers[0],
  check: (value) => !answers.includes(value) && `expected ${answers.join(' or ')}`,
})
const number = (initial, least = 1, most = Number.POSITIVE_INFINITY) => ({
  initial,
  check: (value) =>
    /^[0-9]+$/.test(value) && value >= least
      ? value > most && `expected a number of at most ${most}`
      : `expected a number of at least ${least}`,
})
/** Lambda's longest timeout is 900 seconds. */
const seconds = (initial) => number(initial, 1, 900)
/** Reserves no executions, as in the Terraform module. A new AWS account has none to spare. */
const UNRESERVED = -1
/** If a function can never run, fail-open webhooks admit everything. So 0 is refused. */
const concurrency = (initial) => ({
  initial,
  check: (value) =>
    value !== String(UNRESERVED) &&
    number(initial).check(value) &&
    `expected a number of at least 1, or ${UNRESERVED} to reserve none`,
})
/** CloudWatch Logs accepts only these. */
const RETENTION_DAYS =
  '1 3 5 7 14 30 60 90 120 150 180 365 400 545 731 1096 1827 2192 2557 2922 3288 3653'.split(' ')
/** IAM does not follow aliases. A dynamic reference is resolved only when CloudFormation deploys. */
const arns = (service, initial) => ({
  initial,
  isEmptyUnset: true,
  check: (value) =>
    value !== '' &&
    value.split(',').some((arn) => !arn.startsWith('{{resolve:') && !isArn(arn, service)) &&
    `expected ARNs of ${service}, separated by commas`,
})
const isArn = (text, service) =>
  text.startsWith('arn:') && text.split(':')[2] === service && !text.includes(':alias/')

function listParameters(stage) {
  const ofStack = (name) => `{{resolve:ssm:/countersign/${stage}/${name}}}`
  return {
    config: { initial: 'infra/countersign.yaml' },
    frontDoor: oneOf('http-api', 'function-url'),
    useAlias: oneOf('if-provisioned', 'always'),
    imageReview: oneOf('none', 'function'),
    sealingKey: oneOf('kms', 'none'),
    sealingKeyArn: arns('kms', ofStack('sealing-key-arn')),
    signingKeys: oneOf('kms', 'none'),
    signingKeyArns: arns('kms', ofStack('signing-key-arn')),
    verifyRemotely: oneOf('false', 'true'),
    registries: oneOf('none', 'amazon'),
    ecrRepositoryArns: arns('ecr', ''),
    eventBusArn: arns('events', ''),
    policyBundle: oneOf('none', 's3', 'url'),
    policyBundleArn: arns('s3', ofStack('policy-bundles-arn')),
    policyKey: oneOf('none', 'kms'),
    policyKeyArn: arns('kms', ofStack('policy-key-arn')),
    certificateArn: { initial: ofStack('certificate-arn') },
    mtlsDomain: { initial: '' },
    mtlsOwnershipCertificateArn: arns('acm', ''),
    truststoreUri: { initial: ofStack('truststore-uri') },
    truststoreVersion: { initial: '' },
    throttleRate: number(200),
    throttleBurst: number(400),
    mutateTimeout: seconds(15),
    validateTimeout: seconds(10),
    imageReviewTimeout: seconds(15),
    controllerTimeout: seconds(600),
    memory: number(1024, 128, 10_240),
    mutateConcurrency: concurrency(50),
    validateConcurrency: concurrency(50),
    imageReviewConcurrency: concurrency(50),
    keepWarm: oneOf('false', 'true'),
    provisioned: number(0, 0),
    logRetention: { ...oneOf(...RETENTION_DAYS), initial: 30 },
    tracing: oneOf('PassThrough', 'Active'),
    alarmTopicArn: { initial: ofStack('alarm-topic-arn') },
    mutateP99: number(5000),
    validateP99: number(2500),
    imageReviewP99: number(5000),
  }
}

/**
 * The parameters that the user gave, as text. The package's own serverless.yml `listsDefaults`, so
 * there only the changed ones count.
 */
function readGiven({ params, stage, flags = [], listsDefaults = false }) {
  const parameters = listParameters(stage)
  const isListed = ([name, value]) => listsDefaults && value === parameters[name]?.initial
  const entries = [
    ...Object.entries(params?.default ?? {}).filter((entry) => !isListed(entry)),
    ...Object.entries(params?.[stage] ?? {}),
    ...flags.map((flag) => /^([^=]*)=?(.*)/.exec(flag.trimEnd()).slice(1)),
  ]
  return Object.fromEntries(
    entries.filter(([, value]) => value !== null).map(([name, value]) => [name, String(value)]),
  )
}

/** Returns every parameter's value, and what is wrong with the given ones. */
function resolveParameters(given, stage) {
  const values = {}
  const errors = []
  for (const [name, { initial, check, isEmptyUnset }] of Object.entries(listParameters(stage))) {
    const value = isEmptyUnset ? given[name] || initial : (given[name] ?? initial)
    values[name] = typeof initial === 'number' ? Number(value) : value
    const error = check?.(String(value))
    if (error) errors.push(`${name}: ${error}`)
  }
  return { values, errors }
}

/** The parameters that the plugin reads without a default. */
const OTHER_PARAMETERS = ['bundles', 'controllerEnvironment', 'mtlsCertificateArn', 'replaceUrls']

/** Lists the given names that the templates do not have. They may be the project's own, or typos. */
function findUnknown(given, stage) {
  const known = [...Object.keys(listParameters(stage)), ...OTHER_PARAMETERS]
  return Object.keys(given).filter((name) => !known.includes(name))
}

module.exports = { findUnknown, readGiven, resolveParameters, UNRESERVED }
