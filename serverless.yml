# The functions of `countersign build` on AWS: `npm ci --prefix infra`, `countersign build`, then
#   infra/node_modules/.bin/osls deploy --stage prod
# Packaging works offline. CloudFormation reads the keys, topic and certificate at deploy time from
# the parameters that `infra/stack` writes under /countersign/<stage>/. Override them in `params` or
# with --param="name=value". Deploy that stack first:
#   (cd infra && npx cdk deploy -c stage=prod -c certificateArn=ARN -c signingKey=true -c policyKey=true)
# Use the key names that it prints in the config, such as alias/countersign-seal-<stage>.
service: countersign
frameworkVersion: ">=4.3.0 <5"
configValidationMode: error

params:
  default:
    # The config that the functions were built with. Supplies the region and token-only domain.
    config: infra/countersign.yaml
    # The output folder of `countersign build`, which contains `lambda/…`. It may be anywhere.
    bundles: dist
    # http-api: one API with custom domains. function-url: the cheap variant, URLs without a domain, client certificates or throttling.
    frontDoor: http-api
    # `function` if a built cluster has imageReview: adds the function for ImagePolicyWebhook.
    imageReview: none
    # If a built cluster has a controller: the variables that only that function gets.
    controllerEnvironment: infra/serverless/controller-environment.yml

    # KMS key that seals; `none` when outcomes.key is `secrets`.
    sealingKey: kms
    sealingKeyArn: "{{resolve:ssm:/countersign/${sls:stage}/sealing-key-arn}}"
    # KMS keys of attestors; `none` when policies hold PEM keys only.
    signingKeys: kms
    # Comma-separated ARNs of keys, never of aliases: IAM does not follow them.
    signingKeyArns: "{{resolve:ssm:/countersign/${sls:stage}/signing-key-arn}}"
    # Must match kms.verifyRemotely in the config.
    verifyRemotely: "false"
    # `amazon` when registries.credentials has `provider: amazon`, and the comma-separated ARNs of the repositories.
    registries: none
    ecrRepositoryArns: ""
    # The bus of an `eventbridge` sink; none when empty.
    eventBusArn: ""

    # The source in the config's policyBundle: `s3`, `url` or `none`. The keys and repositories
    # above must also cover policies that are published later.
    policyBundle: none
    # Objects in S3 that functions may read, when it is `s3`.
    policyBundleArn: "{{resolve:ssm:/countersign/${sls:stage}/policy-bundles-arn}}"
    # `kms` when policyBundle.key is in KMS, and its ARN.
    policyKey: none
    policyKeyArn: "{{resolve:ssm:/countersign/${sls:stage}/policy-key-arn}}"

    # ACM certificate of the token-only domain, which is the host of the config's `endpoint`.
    certificateArn: "{{resolve:ssm:/countersign/${sls:stage}/certificate-arn}}"
    # An optional second domain that requires client certificates. Clusters that use it set it as
    # their webhooks.endpoint.
    mtlsDomain: ""
    # The second domain's ACM certificate. Defaults to the first domain's.
    mtlsCertificateArn: ${param:certificateArn}
    # The PEM CAs for client certificates: an object in the stack's bucket, and its version.
    truststoreUri: "{{resolve:ssm:/countersign/${sls:stage}/truststore-uri}}"
    truststoreVersion: ""
    # The API's rate (calls per second) and burst: hard limits, for all clusters together.
    throttleRate: 200
    throttleBurst: 400

    # Seconds. Keep it above the webhooks' `timeoutSeconds` (at most 30), so that the function
    # responds before it is stopped. An HTTP API waits 30 seconds.
    mutateTimeout: 15
    validateTimeout: 10
    imageReviewTimeout: 15
    # Seconds for one run of the controller in one cluster, at most 900.
    controllerTimeout: 600
    # MB. 1769 gives a full vCPU.
    memory: 1024
    # Reserved concurrency, so that a runaway cluster cannot starve the account. AWS keeps 100
    # unreserved, so a new account needs a quota increase before it can reserve any.
    mutateConcurrency: 50
    validateConcurrency: 50
    imageReviewConcurrency: 50
    # Instances that are always warm; 0 is none.
    provisioned: 0
    # Days. One line per review.
    logRetention: 30
    # PassThrough, or Active for X-Ray.
    tracing: PassThrough

    # SNS topic that alarms are sent to.
    alarmTopicArn: "{{resolve:ssm:/countersign/${sls:stage}/alarm-topic-arn}}"
    # Alarm thresholds for p99 latency in milliseconds: half of the webhook timeouts.
    mutateP99: 5000
    validateP99: 2500
    imageReviewP99: 5000

custom:
  checked: ${file(infra/serverless/checks.cjs)}

provider:
  name: aws
  runtime: nodejs24.x
  architecture: arm64
  region: ${opt:region, file(${param:config}):kms.region, env:AWS_REGION, env:AWS_DEFAULT_REGION, 'us-east-1'}
  stage: ${opt:stage, 'prod'}
  stackName: countersign-${sls:stage}
  memorySize: ${param:memory}
  logRetentionInDays: ${param:logRetention}
  versionFunctions: false
  tracing:
    lambda: ${param:tracing}
  # The variables that the config names in `…Env` keys.
  environment: ${file(infra/serverless/environment.yml)}
  deploymentBucket:
    blockPublicAccess: true
    serverSideEncryption: AES256
  httpApi:
    # Custom domains only: the default endpoint would bypass mutual TLS.
    disableDefaultEndpoint: true
    metrics: true
  # No API access log, because paths contain the clusters' tokens. The functions log each review.
  logs:
    httpApi: false

package:
  individually: true
  # Function bundles are self-contained, so node_modules need not be scanned.
  excludeDevDependencies: false
  patterns: ["!**"]

functions:
  - mutate:
      handler: ${self:custom.checked.bundles.inZip}/lambda/mutate/index.handler
      description: Pins digests and seals what was verified.
      role: MutateRole
      # Metrics are in a namespace of the stage.
      environment: &stage
        COUNTERSIGN_STAGE: ${sls:stage}
      timeout: ${param:mutateTimeout}
      reservedConcurrency: ${param:mutateConcurrency}
      provisionedConcurrency: ${param:provisioned}
      package:
        patterns: ["${self:custom.checked.bundles.onDisk}/lambda/mutate/**"]
      url: ${file(infra/serverless/${param:frontDoor}.yml):mutate.url}
      events: ${file(infra/serverless/${param:frontDoor}.yml):mutate.events}
    validate:
      handler: ${self:custom.checked.bundles.inZip}/lambda/validate/index.handler
      description: Admits or denies.
      role: ValidateRole
      environment: *stage
      timeout: ${param:validateTimeout}
      reservedConcurrency: ${param:validateConcurrency}
      provisionedConcurrency: ${param:provisioned}
      package:
        patterns: ["${self:custom.checked.bundles.onDisk}/lambda/validate/**"]
      url: ${file(infra/serverless/${param:frontDoor}.yml):validate.url}
      events: ${file(infra/serverless/${param:frontDoor}.yml):validate.events}
  - ${file(infra/serverless/image-review-${param:imageReview}.yml):functions}
  - ${file(infra/serverless/controller.cjs):functions}

resources:
  - ${file(infra/serverless/roles.yml)}
  - ${file(infra/serverless/alarms.cjs):phases}
  - ${file(infra/serverless/${param:frontDoor}.yml):stack}
  - ${file(infra/serverless/image-review-${param:imageReview}.yml):stack}
  - ${file(infra/serverless/image-review-${param:imageReview}.yml):alarms}
  - ${file(infra/serverless/controller.cjs):stack}
