import { cpSync, mkdirSync, realpathSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { findProgram } from '#test/cluster/parts/programs.ts'
import { ROOT } from '#test/docs/pages.ts'
import { copyPackedFile, Scratch } from '#test/package/scratch.ts'
import { installBusybox } from './images.ts'
import type { Sandbox } from './sandbox.ts'

const CONTAINERFILE = path.join(ROOT, 'infra/server/Containerfile')

/** What the Containerfile's steps and the tests run in the image, beside Node. */
const COMMANDS = ['sh', 'env', 'tar', 'gzip', 'cp', 'ln', 'chmod', 'cat']

/** The conda prefix with Node, buildah and its network helper. */
const findPrefix = () => path.resolve(realpathSync(findProgram('image-node')!), '../..')

/** Builds the Containerfile with the workspace's config and policies, and pushes the image. */
export async function buildServerImage(sandbox: Sandbox, image: string): Promise<void> {
  const { workspace, run } = sandbox
  const inside = (name: string) => path.join(workspace.folder, name)
  const project = new Scratch(workspace.folder, 'project-')
  copyPackedFile(project)
  for (const name of ['countersign.yaml', 'policies'])
    cpSync(inside(name), project.path(name), { recursive: true })
  // No file of the machine configures buildah.
  const env = {
    CONTAINERS_CONF: workspace.write(
      'buildah/containers.conf',
      `[engine]\nhelper_binaries_dir = ["${findPrefix()}/lib/podman"]\n[network]\nnetwork_config_dir = "/run/networks"`,
    ),
    CONTAINERS_REGISTRIES_CONF: workspace.write('buildah/registries.conf', ''),
    CONTAINERS_STORAGE_CONF: workspace.write(
      'buildah/storage.conf',
      `[storage]\ndriver = "overlay"\nrunroot = "/run/buildah"\ngraphroot = "${inside('buildah/root')}"`,
    ),
    TMPDIR: inside('buildah'),
  }
  const policy = { default: [{ type: 'insecureAcceptAnything' }] }
  const trusting = `--signature-policy=${workspace.write('buildah/policy.json', policy)}`
  const build = (args: string) =>
    run(`buildah build ${trusting} --pull=never --network=host --isolation=chroot ${args}`, { env })

  await build(`--tag=node:26-slim ${await writeBaseImage(sandbox)}`)
  await build(`--file=${CONTAINERFILE} --tag=${image} ${project.folder}`)
  await run(`buildah push ${trusting} --tls-verify=false --compression-level=1 ${image}`, { env })
}

/** Writes the sources of a stand-in for `node:26-slim`, and returns their folder. */
async function writeBaseImage({ workspace, run }: Sandbox): Promise<string> {
  const folder = path.dirname(
    workspace.write(
      'base/Containerfile',
      'FROM scratch\nCOPY root /\nENV PATH=/usr/local/bin:/bin',
    ),
  )
  workspace.write('base/root/etc/passwd', 'root:x:0:0::/root:/bin/sh\n')
  const inImage = (name: string) => path.join(folder, 'root', name)
  const prefix = findPrefix()
  const node = `${prefix}/bin/node`
  const libraries = (await run(`ldd ${node}`)).match(/\/\S+/g)!.map((file) => path.resolve(file))
  for (const file of [node, ...libraries])
    cpSync(file, inImage(file.replace(prefix, '/usr/local')), {
      recursive: true,
      dereference: true,
    })
  installBusybox(inImage(''), COMMANDS)
  for (const name of ['usr/bin', 'tmp']) mkdirSync(inImage(name), { recursive: true })
  symlinkSync('/bin/env', inImage('usr/bin/env'))
  return folder
}
