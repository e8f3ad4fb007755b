import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'

/** The values substituted into the templates of a new project. */
export interface Project {
  cluster: string
  /** SHA-256 of the first token, hex. */
  tokenHash: string
  endpoint: string
  region: string
  /** References of the keys in AWS KMS. Without `sealing`, that key comes from a variable. */
  kms: { signing: string; sealing?: string }
  /** PEM public key of a local pair; absent if images are signed with a KMS key. */
  publicKey?: string
}

/** Names of what `init` writes, relative to the project. */
export const CONFIG_FILE = 'countersign.yaml'
export const POLICY_FILE = 'policies/signed-images.yaml'
export const GUIDE_FILE = 'README.md'
export const IGNORE_FILE = '.gitignore'
export const PRIVATE_KEY_FILE = 'image-signing.key'
export const PUBLIC_KEY_FILE = 'image-signing.pub'

/** The keys that the guide of a project without a target has its reader make. */
export const SIGNING_KEY = 'awskms:///alias/image-signing'
export const SEALING_KEY = 'awskms:///alias/countersign-seal'
/** The variable with the sealing key, where that is not in KMS. */
export const SEAL_VARIABLE = 'COUNTERSIGN_SEAL'

/** The config: one cluster with one token, and a sealing key from a variable or from KMS. */
export function configText({ cluster, tokenHash, endpoint, region, kms }: Project): string {
  const key =
    kms.sealing !== undefined
      ? `  key:
    kms: ${kms.sealing}
kms:
  region: ${region}`
      : `  key:
    secrets:
      # 32 random bytes in base64, as \`openssl rand -base64 32\` prints them; never in this file.
      - id: '1'
        env: ${SEAL_VARIABLE}`
  return `# Countersign's configuration: no secret stands in it. \`countersign lint\` says what is wrong with it.
policies: policies
# Where the clusters reach the functions: set it once they are deployed.
endpoint: ${endpoint}
outcomes:
  # What mutate proved travels to validate under a seal; this is where its key comes from.
${key}
clusters:
  - name: ${JSON.stringify(cluster)}
    # The SHA-256 of its token, which \`countersign init\` made. \`countersign tokens rotate\` makes the next one.
    tokens:
      - "${tokenHash}"
    timeouts:
      mutateSeconds: 10
      validateSeconds: 5
`
}

/** The starter policy, which audits unsigned images until its action is changed to Deny. */
export function policyText({
  publicKey,
  kms,
}: Partial<Pick<Project, 'publicKey' | 'kms'>>): string {
  const key =
    publicKey === undefined
      ? `          kms: ${kms?.signing ?? SIGNING_KEY}`
      : `          data: |\n${publicKey
          .trimEnd()
          .split('\n')
          .map((line) => `            ${line}`)
          .join('\n')}`
  return `# Every image of a Pod or workload, in a container or a volume, is signed by this project's key. With [Audit], failures only show
# in audit annotations, the log and \`countersign report\`. With [Deny] in its place, whatever is not signed stays out.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: signed-images
spec:
  validationActions: [Audit]
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        # kubectl debug adds its container through pods/ephemeralcontainers.
        resources: [pods, pods/ephemeralcontainers, replicationcontrollers]
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [daemonsets, deployments, replicasets, statefulsets]
      - apiGroups: [batch]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [cronjobs, jobs]
  matchConditions:
    # An update that leaves the Pod's spec or template alone runs nothing new. Under Deny the API server tests this itself, so
    # scaling and removing a finalizer also work while the functions are down. On creation, Kyverno has an empty
    # oldObject in place of null.
    - name: something-new-runs
      expression: >-
        oldObject == null || !has(oldObject.spec) ||
        object.spec.?template.or(object.spec.?jobTemplate).orValue(object.spec)
        != oldObject.spec.?template.or(oldObject.spec.?jobTemplate).orValue(oldObject.spec)
  # Narrow this to your own registry: ghcr.io/your-org/*
  matchImageReferences:
    - glob: "*"
  # Containers, init containers and ephemeral containers are found without help; image volumes are not.
  images:
    - name: volumes
      expression: >-
${IMAGE_VOLUMES.replaceAll(/^/gm, '        ')}
  attestors:
    - name: project
      cosign:
        key:
${key}
        ctlog:
          # Signatures are checked against the key alone; nothing is looked up in a transparency log.
          insecureIgnoreTlog: true
  variables:
    # images has a list for each kind of container, and one for the volumes.
    - name: unsigned
      expression: >-
        images.map(name, images[name]).flatten()
          .filter(image, verifyImageSignatures(image, [attestors.project]) == 0)
  validations:
    - expression: variables.unsigned.size() == 0
      message: an image is not signed by the key of this project
      messageExpression: '"not signed by the key of this project: " + variables.unsigned.distinct().join(", ")'
`
}

/** The project's .gitignore. */
export const IGNORE_TEXT = `# Certificate and token of \`countersign dev\`, bundles, private keys and tokens.
.countersign/
dist/
*.key
*.token
`

/** The project's README, with the next steps. */
export function guideText(project: Project): string {
  return `# Image verification

\`countersign.yaml\` says which clusters may call and where keys are, \`policies/\` what they are told.

1. Look at what is here: \`countersign lint --config countersign.yaml\`
2. Try it on this machine: \`countersign dev --config countersign.yaml\`
3. ${project.publicKey === undefined ? kmsSteps(project) : localSteps()}
4. Build the functions: \`countersign build --config countersign.yaml --out dist\`. Deploy them (\`countersign init --target\` writes the templates for that), and set \`endpoint\` to where they are.
5. Put the token of the cluster, which was printed once, into \`${project.cluster}.token\`, which git ignores, or give \`--token-file -\` and type it. See what a cluster will meet: \`countersign doctor --config countersign.yaml --cluster ${project.cluster} --token-file ${project.cluster}.token\`
6. Register the webhooks: \`countersign webhooks --config countersign.yaml --cluster ${project.cluster} --token-file ${project.cluster}.token | kubectl apply -f -\`
7. When \`countersign report\` shows nothing that should be let in, set \`validationActions: [Deny]\` in \`${POLICY_FILE}\`, build and deploy. Then repeat step 6, so that the API server stops calling for updates that run nothing new.

The token of a cluster is in its webhook URLs: keep it in a secret store. Was it lost? \`countersign tokens rotate --config countersign.yaml --cluster ${project.cluster}\` makes another one.
`
}

/** cosign 3 publishes in Sigstore's public log unless it gets these. */
const COSIGN_SIGN = 'cosign sign --tlog-upload=false --use-signing-config=false'

function localSteps(): string {
  return `Sign an image with the local key, which is for trying things out: \`countersign sign --key ${PRIVATE_KEY_FILE} IMAGE@DIGEST\`. With cosign 3 that is \`cosign import-key-pair --key ${PRIVATE_KEY_FILE}\`, then \`${COSIGN_SIGN} --key import-cosign.key IMAGE@DIGEST\`. See that it counts: \`countersign verify --key ${PUBLIC_KEY_FILE} IMAGE\`.

   The functions need \`COUNTERSIGN_SEAL\`, 32 random bytes in base64: \`openssl rand -base64 32\`. For production, move the key to KMS.`
}

function kmsSteps({ region }: Project): string {
  return `Make the keys in AWS KMS: one that signs images and one that seals what the mutate phase proved.

   \`\`\`sh
   aws kms create-key --region ${region} --key-spec ECC_NIST_P256 --key-usage SIGN_VERIFY --query KeyMetadata.KeyId --output text
   aws kms create-alias --region ${region} --alias-name alias/image-signing --target-key-id KEY_ID
   aws kms create-key --region ${region} --key-spec HMAC_256 --key-usage GENERATE_VERIFY_MAC --query KeyMetadata.KeyId --output text
   aws kms create-alias --region ${region} --alias-name alias/countersign-seal --target-key-id KEY_ID
   \`\`\`

   The functions need \`kms:GetPublicKey\` of the first and \`kms:GenerateMac\` of the second. Whoever signs needs \`kms:GetPublicKey\` and \`kms:Sign\` of the first: \`countersign sign --key ${SIGNING_KEY} --region ${region} IMAGE@DIGEST\`. With cosign 3 that is \`AWS_REGION=${region} ${COSIGN_SIGN} --key ${SIGNING_KEY} IMAGE@DIGEST\`.`
}
