import { startKms } from '#cli/emulators/kms/server.ts'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { addFirstImages } from './first-images.ts'
import { startFunctions } from './functions.ts'
import { signedPolicy, trusting } from './policies.ts'
import { createProject } from './project.ts'
import { startRegistry } from './registry.ts'
import type { Workspace } from './workspace.ts'

export type Outside = Awaited<ReturnType<typeof startOutside>>

/** All that is outside the cluster: a registry with images, KMS, the endpoint of the functions and the user's project. */
export async function startOutside(workspace: Workspace, certificates?: DevCertificates) {
  const tls = certificates ?? (await createDevCertificates({ hosts: ['127.0.0.1'] }))
  const registry = await startRegistry(workspace)
  const functions = await startFunctions(workspace, tls)
  const kms = await startKms()
  workspace.onClose(kms.close)
  await kms.createKey({ alias: 'alias/release', spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' })
  await kms.createKey({ alias: 'alias/seal', spec: 'HMAC_256', usage: 'GENERATE_VERIFY_MAC' })
  const { images, publicKey } = await addFirstImages(workspace, registry)
  const attestors = trusting({ data: publicKey })
  const matchImageReferences = [{ glob: `${registry.host}/*` }]
  return {
    workspace,
    tls,
    registry,
    functions,
    kms,
    project: createProject(workspace, { functions, registryHost: registry.host, kms, ca: tls.ca }),
    images,
    kmsKey: (alias: 'release' | 'seal') => `awskms://${new URL(kms.url).host}/alias/${alias}`,
    /** A policy about the images of this registry that trusts the key `team`. */
    policy: (name: string, spec: object = {}) =>
      signedPolicy(name, { attestors, matchImageReferences, ...spec }),
  }
}
