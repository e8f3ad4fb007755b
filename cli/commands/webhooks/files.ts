import path from 'node:path'
import type { ImagePolicyWebhookSetup } from '#cli/common/webhooks/image-review.ts'
import type { ClusterSetup } from '#cli/common/webhooks/setup.ts'
import { getClusterNotePath } from '#cli/common/webhooks/setup.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { SECRET_MODE, writeWhole } from '#cli/files/write.ts'
import { unreachable } from '#shared/errors.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import {
  admissionConfiguration,
  serverKubeconfig,
} from '#shared/tools/webhook/admission-configuration.ts'
import {
  IMAGE_POLICY_KUBECONFIG,
  IMAGE_POLICY_WEBHOOK,
} from '#shared/tools/webhook/image-policy-webhook.ts'

export interface OutputFile {
  /** Relative, with `/`. */
  name: string
  /** Read from disk by the API server, rather than applied with kubectl. */
  isForServer: boolean
  /** Holds the token of the cluster. */
  isSecret: boolean
  objects: readonly object[]
  /** Lines of the header comment. */
  comments: readonly string[]
}

/** Every file name that any flavour can produce. */
export const FILE_NAMES: readonly string[] = [
  'admission-configuration.yaml',
  'companion.yaml',
  IMAGE_POLICY_KUBECONFIG,
  'kubeconfig.yaml',
  'kustomization.yaml',
  'mutating-webhooks.yaml',
  'mutating-webhooks/countersign.yaml',
  'validating-policies/countersign.yaml',
  'validating-webhooks.yaml',
  'validating-webhooks/countersign.yaml',
  'webhooks.yaml',
]

const COMPANION_COMMENTS = [
  'Evaluated by the API server itself, after mutating webhooks: it sees the annotations of image verification but cannot',
  'detect forged ones. Only the validate webhook, which checks the seal, decides whether an image is verified.',
]

/** The files of a setup; deterministic. `folder` is their location on the API server's host. */
export function renderFiles(setup: ClusterSetup, folder: string): OutputFile[] {
  return [...objectFiles(setup), ...serverFiles(setup, folder)]
}

function objectFiles(setup: ClusterSetup): OutputFile[] {
  if (setup.webhooks === undefined) return []
  const { mutating, validating, configurations } = setup.webhooks
  const isSecret = !setup.token.isPlaceholder
  const comments = webhookComments(setup)
  const objects = { isForServer: false, isSecret, comments }
  const companion = {
    isForServer: false,
    isSecret: false,
    comments: COMPANION_COMMENTS,
    objects: setup.companion,
  }
  const hasCompanion = setup.companion.length > 0
  switch (setup.flavour) {
    case 'url':
      return [
        { ...objects, name: 'webhooks.yaml', objects: configurations },
        ...(hasCompanion ? [{ ...companion, name: 'companion.yaml' }] : []),
      ]
    case 'static':
      return [
        {
          ...objects,
          isForServer: true,
          name: 'mutating-webhooks/countersign.yaml',
          objects: [mutating],
        },
        {
          ...objects,
          isForServer: true,
          name: 'validating-webhooks/countersign.yaml',
          objects: [validating],
        },
        ...(hasCompanion
          ? [{ ...companion, isForServer: true, name: 'validating-policies/countersign.yaml' }]
          : []),
      ]
    case 'kustomize': {
      const files = [
        ...(configurations.includes(mutating)
          ? [
              {
                ...objects,
                name: 'mutating-webhooks.yaml',
                objects: configurations.filter((each) => each !== validating),
              },
            ]
          : []),
        { ...objects, name: 'validating-webhooks.yaml', objects: [validating] },
        ...(hasCompanion ? [{ ...companion, name: 'companion.yaml' }] : []),
      ]
      return [kustomization(files.map(({ name }) => name)), ...files]
    }
    case 'image-policy':
      return []
    default:
      return unreachable(setup.flavour)
  }
}

function kustomization(resources: string[]): OutputFile {
  return {
    name: 'kustomization.yaml',
    isForServer: false,
    isSecret: false,
    comments: [
      'A kustomize base: overlays may add selectors and labels. The webhook names appear in denial messages.',
    ],
    objects: [{ apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', resources }],
  }
}

function serverFiles(setup: ClusterSetup, folder: string): OutputFile[] {
  const { target, credentials, flavour, companion, webhooks, imagePolicyWebhook } = setup
  const manifests = {
    mutating: 'mutating-webhooks',
    validating: 'validating-webhooks',
    ...(companion.length > 0 && { policies: 'validating-policies' }),
  }
  const options = {
    target,
    folder,
    credentials: webhooks === undefined ? [] : credentials,
    ...(flavour === 'static' && { manifests }),
    ...(imagePolicyWebhook && { imagePolicy: imagePolicyWebhook.config }),
  }
  const configuration = admissionConfiguration(options)
  const kubeconfig = serverKubeconfig(options)
  const common = { isForServer: true, isSecret: false }
  return [
    ...(configuration === undefined
      ? []
      : [
          {
            ...common,
            name: 'admission-configuration.yaml',
            comments: [
              `Copy this file to ${folder} on every API server host, and start the API server with`,
              `--admission-control-config-file=${folder}/admission-configuration.yaml; if you already have such a file, merge the two.`,
              ...imagePolicyWebhookComments(setup),
            ],
            objects: [configuration],
          },
        ]),
    ...(kubeconfig === undefined
      ? []
      : [
          {
            ...common,
            name: 'kubeconfig.yaml',
            comments: [
              'This file contains no secrets. It refers to files in the same folder that do.',
            ],
            objects: [kubeconfig],
          },
        ]),
    ...(imagePolicyWebhook === undefined
      ? []
      : [imagePolicyWebhookKubeconfig(setup, imagePolicyWebhook)]),
  ]
}

function imagePolicyWebhookComments({ imagePolicyWebhook }: ClusterSetup): string[] {
  if (imagePolicyWebhook === undefined) return []
  return [
    `${IMAGE_POLICY_WEBHOOK} is off until the API server is also started with it in --enable-admission-plugins.`,
    ...imagePolicyWebhook.notes,
  ]
}

function imagePolicyWebhookKubeconfig(
  { cluster, token, credentials, ca }: ClusterSetup,
  { kubeconfig }: ImagePolicyWebhookSetup,
): OutputFile {
  return {
    name: IMAGE_POLICY_KUBECONFIG,
    isForServer: true,
    isSecret: !token.isPlaceholder,
    comments: [
      `The backend that ${IMAGE_POLICY_WEBHOOK} calls for cluster ${cluster.name}.`,
      token.isPlaceholder
        ? `Replace ${token.text} in the URL with the token of the cluster before an API server reads this.`
        : 'The URL contains the cluster token: make this file readable only by the API server.',
      ...(credentials.length === 0
        ? []
        : ['This file refers to files in the same folder that contain other secrets.']),
      ca === undefined
        ? 'The API server trusts the public CAs of its host.'
        : `The API server trusts the CA certificates in this file; the first of them expires on ${ca.until}.`,
    ],
    objects: [kubeconfig],
  }
}

function webhookComments({ cluster, token, notes }: ClusterSetup): string[] {
  return [
    `Image verification of cluster ${cluster.name}, written by \`countersign webhooks\`.`,
    token.isPlaceholder
      ? `Replace ${token.text} in every URL with the token of the cluster before this is applied.`
      : 'The URLs contain the cluster token: treat this file as a secret, and restrict who can read webhook configurations in the cluster.',
    ...notes
      .filter(({ path }) => path === getClusterNotePath(cluster))
      .map(({ message }) => message),
  ]
}

export function toYaml({ comments, objects }: Pick<OutputFile, 'comments' | 'objects'>): string {
  const head = comments.map((line) => `# ${line}\n`).join('')
  const documents = objects.map(kubernetesYaml)
  return `${head}${documents.join('---\n')}`
}

/** Writes every file below the folder, or none. Throws `CONFIG_INVALID` with the one that cannot be written. */
export async function writeFiles(folder: string, files: readonly OutputFile[]): Promise<void> {
  await writeWhole(
    files.map((file) => ({
      file: path.join(folder, file.name),
      content: toYaml(file),
      mode: file.isSecret ? SECRET_MODE : undefined,
    })),
  )
}

/** Names of the files that are missing below the folder or hold something else. */
export async function findChangedFiles(
  folder: string,
  files: readonly OutputFile[],
): Promise<string[]> {
  const differing = await Promise.all(
    files.map(async (file) => {
      const found = await readTextIfThere(path.join(folder, file.name))
      return found === toYaml(file) ? [] : [file.name]
    }),
  )
  return differing.flat()
}

/** Files left by a run with other options, which applying the whole folder would pick up. */
export async function findStaleFiles(
  folder: string,
  files: readonly OutputFile[],
): Promise<string[]> {
  const written = new Set(files.map(({ name }) => name))
  const others = FILE_NAMES.filter((name) => !written.has(name))
  const found = await Promise.all(
    others.map(async (name) =>
      (await readTextIfThere(path.join(folder, name))) === undefined ? [] : [name],
    ),
  )
  return found.flat()
}
