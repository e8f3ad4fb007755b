# Deploys the output of `countersign build` from a checkout, and documents every parameter with its
# default. A project of `init --target aws` has the same plugin and lists only what it changes.
#   npm ci --prefix infra
#   (cd infra && npx cdk deploy -c certificateArn=ARN -c signingKey=true)
#   countersign build --config infra/countersign.yaml --out dist
#   infra/node_modules/.bin/osls deploy
# Change a parameter here, for one stage, or with --param="name=value". References to SSM name what
# the CDK stack in infra/stack has made.
service: countersign
frameworkVersion: ">=4.3.0 <5"
plugins:
  - ./infra/serverless/plugin.cjs

params:
  default:
    # The output folder of `countersign build`, which contains `lambda/…`. It may be anywhere.
    bundles: dist
    # http-api: one API with custom domains. function-url: the cheap variant, URLs without a domain, client certificates or throttling.
    frontDoor: http-api
    # `always` puts URLs on an alias, so that `provisioned` can change without replacing them.
    useAlias: if-provisioned
    # If a built cluster has a controller: the variables that only that function gets.
    controllerEnvironment: infra/serverless/controller-environment.yml

    # The parameters from here to policyKeyArn follow the build, unless you change them.
    # A config whose region and endpoint are used instead of the build's.
    config: infra/countersign.yaml
    # `function` if a built cluster has imageReview.
    imageReview: none
    # `none` withholds the KMS key that seals. The stack's key is used if the config names its alias.
    sealingKey: kms
    sealingKeyArn: "{{resolve:ssm:/countersign/${sls:stage}/sealing-key-arn}}"
    # The same for the KMS keys of attestors.
    signingKeys: kms
    # Comma-separated ARNs of keys, never of aliases: IAM does not follow them.
    signingKeyArns: "{{resolve:ssm:/countersign/${sls:stage}/signing-key-arn}}"
    # Whether functions may call kms:Verify.
    verifyRemotely: "false"
    # `amazon` allows reading from ECR, and the comma-separated ARNs limit that to some repositories.
    registries: none
    ecrRepositoryArns: ""
    # The bus of an `eventbridge` sink; none when empty.
    eventBusArn: ""
    # The source in the config's policyBundle: `s3`, `url` or `none`.
    policyBundle: none
    # Objects in S3 that functions may read, when it is `s3`.
    policyBundleArn: "{{resolve:ssm:/countersign/${sls:stage}/policy-bundles-arn}}"
    # `kms` when policyBundle.key is in KMS, and its ARN.
    policyKey: none
    policyKeyArn: "{{resolve:ssm:/countersign/${sls:stage}/policy-key-arn}}"

    # ACM certificate of the token-only domain, which is the host of the config's `endpoint`.
    certificateArn: "{{resolve:ssm:/countersign/${sls:stage}/certificate-arn}}"
    # An optional second domain that requires client certificates. Unless you change it, it is the
    # host in webhooks.endpoint of the clusters with `mtls`.
    mtlsDomain: ""
    # The second domain's ACM certificate. Defaults to the first domain's.
    mtlsCertificateArn: ${param:certificateArn}
    # If that certificate is imported or from a private CA: a public one that ACM has issued for the
    # same domain, which proves to API Gateway that the domain is yours.
    mtlsOwnershipCertificateArn: ""
    # The PEM CAs for client certificates: an object in the stack's bucket, and its version.
    truststoreUri: "{{resolve:ssm:/countersign/${sls:stage}/truststore-uri}}"
    truststoreVersion: ""
    # The API's rate (calls per second) and burst: hard limits, for all clusters together.
    throttleRate: 200
    throttleBurst: 400

    # Seconds. Unless you change them, they grow to 5 more than the longest webhook timeout, so that
    # the function responds before it is stopped. An HTTP API waits 30 seconds.
    mutateTimeout: 15
    validateTimeout: 10
    imageReviewTimeout: 15
    # Seconds for one run of the controller in one cluster, at most 900.
    controllerTimeout: 600
    # MB. 1769 gives a full vCPU.
    memory: 1024
    # Reserved concurrency, so that a runaway cluster cannot starve the account. AWS keeps 100
    # unreserved, so a new account needs a quota increase before it can reserve any. -1 reserves none.
    mutateConcurrency: 50
    validateConcurrency: 50
    imageReviewConcurrency: 50
    # Whether a ping every five minutes keeps one instance of each function warm, with its keys and logins.
    keepWarm: "false"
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

provider:
  name: aws
  stage: prod
  # The variables that the config names in `…Env` keys.
  environment: ${file(infra/serverless/environment.yml)}
