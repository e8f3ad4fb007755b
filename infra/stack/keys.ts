import { Aws, RemovalPolicy } from 'aws-cdk-lib'
import {
  AccountPrincipal,
  AccountRootPrincipal,
  Effect,
  PolicyDocument,
  PolicyStatement,
} from 'aws-cdk-lib/aws-iam'
import { Alias, Key, KeySpec, KeyUsage } from 'aws-cdk-lib/aws-kms'
import { Construct } from 'constructs'

export interface KeysProps {
  stage: string
  hasSigningKey: boolean
  hasPolicyKey?: boolean
  keyReaders?: readonly string[]
}

/** Actions that administer a key. None of them is a cryptographic operation. */
const ADMINISTRATION = [
  'kms:CancelKeyDeletion',
  'kms:CreateAlias',
  'kms:DeleteAlias',
  'kms:DescribeKey',
  'kms:DisableKey',
  'kms:EnableKey',
  'kms:GetKeyPolicy',
  'kms:GetKeyRotationStatus',
  'kms:ListAliases',
  'kms:ListGrants',
  'kms:ListKeyPolicies',
  'kms:ListResourceTags',
  'kms:PutKeyPolicy',
  'kms:RevokeGrant',
  'kms:ScheduleKeyDeletion',
  'kms:TagResource',
  'kms:UntagResource',
  'kms:UpdateAlias',
  'kms:UpdateKeyDescription',
]

/**
 * The sealing key, and optional signing keys for images and policy bundles. All are retained when
 * the stack is deleted.
 */
export class Keys extends Construct {
  readonly sealing: Key
  readonly sealingAlias: string
  readonly signingAlias: string
  readonly signing: Key | undefined
  readonly policyAlias: string
  readonly policies: Key | undefined
  readonly #aliases: Alias[] = []

  constructor(
    scope: Construct,
    id: string,
    { stage, hasSigningKey, hasPolicyKey, keyReaders = [] }: KeysProps,
  ) {
    super(scope, id)
    this.sealingAlias = `alias/countersign-seal-${stage}`
    this.sealing = this.#key('Sealing', {
      alias: this.sealingAlias,
      description: `Countersign ${stage}: seals the results that mutate passes to validate`,
      spec: KeySpec.HMAC_256,
      usage: KeyUsage.GENERATE_VERIFY_MAC,
      statements: [ofAccount(['kms:GenerateMac'], { 'kms:MacAlgorithm': 'HMAC_SHA_256' })],
    })
    this.signingAlias = `alias/countersign-release-${stage}`
    this.policyAlias = `alias/countersign-policies-${stage}`
    if (hasSigningKey) this.signing = this.#signing(stage, keyReaders)
    if (hasPolicyKey) this.policies = this.#policies(stage)
  }

  #signing(stage: string, keyReaders: readonly string[]): Key {
    return this.#key('Signing', {
      alias: this.signingAlias,
      description: `Countersign ${stage}: signs images`,
      spec: KeySpec.ECC_NIST_P256,
      usage: KeyUsage.SIGN_VERIFY,
      statements: [
        // IAM policies decide who may sign. Grant it to a release job, never to a function.
        ofAccount(['kms:GetPublicKey', 'kms:Verify', 'kms:Sign']),
        ...keyReaders.map(ofReader),
      ],
    })
  }

  #policies(stage: string): Key {
    return this.#key('Policies', {
      alias: this.policyAlias,
      description: `Countersign ${stage}: signs policy bundles`,
      spec: KeySpec.ECC_NIST_P256,
      usage: KeyUsage.SIGN_VERIFY,
      // The signer controls admission. Grant it to a dedicated role, never to a function.
      statements: [ofAccount(['kms:GetPublicKey', 'kms:Verify', 'kms:Sign'])],
    })
  }

  /**
   * ARNs of the keys and their aliases. An UpdateAlias event names only the alias and its new key.
   */
  get arns(): readonly string[] {
    const keys = [this.sealing, this.signing, this.policies].filter((key) => key !== undefined)
    return [...keys.map(({ keyArn }) => keyArn), ...this.#aliases.map(({ aliasArn }) => aliasArn)]
  }

  #key(
    id: string,
    {
      alias,
      description,
      spec,
      usage,
      statements,
    }: {
      alias: string
      description: string
      spec: KeySpec
      usage: KeyUsage
      statements: readonly PolicyStatement[]
    },
  ): Key {
    const key = new Key(this, id, {
      description,
      keySpec: spec,
      keyUsage: usage,
      removalPolicy: RemovalPolicy.RETAIN,
      policy: new PolicyDocument({
        statements: [
          new PolicyStatement({
            sid: 'Administration',
            effect: Effect.ALLOW,
            principals: [new AccountRootPrincipal()],
            actions: ADMINISTRATION,
            resources: ['*'],
          }),
          ...statements,
        ],
      }),
    })
    this.#aliases.push(new Alias(this, `${id}Alias`, { aliasName: alias, targetKey: key }))
    return key
  }
}

/** Delegates these actions to the account's IAM policies. */
function ofAccount(actions: string[], equals: Record<string, string> = {}): PolicyStatement {
  return new PolicyStatement({
    sid: 'Use',
    effect: Effect.ALLOW,
    principals: [new AccountRootPrincipal()],
    actions,
    resources: ['*'],
    conditions: {
      StringEquals: { 'kms:CallerAccount': Aws.ACCOUNT_ID, ...equals },
    },
  })
}

/** Lets another account read the public key. It is not secret, but KMS requires a permission. */
function ofReader(account: string, index: number): PolicyStatement {
  return new PolicyStatement({
    sid: `Read${index}`,
    effect: Effect.ALLOW,
    principals: [new AccountPrincipal(account)],
    actions: ['kms:GetPublicKey', 'kms:Verify'],
    resources: ['*'],
  })
}
