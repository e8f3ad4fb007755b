import { link, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { BundleName } from '#cli/common/build/compiled.ts'
import { formatWithIndex } from '#cli/common/build/embed.ts'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { deploymentOf } from '#test/contract/deploy.ts'

/** Writes the bundles of a deployment into a folder. */
export type Template = (deployment: Deployment, outDir: string) => Promise<void>

/**
 * Builds once for many deployments: writing all files takes longer than playing a case, and a deployment is one string in an entry. The build has no
 * policy at all, so whatever a build might leave out for want of a policy that needs it would be missed by every case.
 */
export async function buildTemplate(
  names: readonly BundleName[],
  folder: string,
): Promise<Template> {
  const empty = await deploymentOf([])
  await bundleFunctions({ deployment: empty, outDir: folder, names })
  return async (deployment, outDir) => {
    for (const name of names) {
      const [from, to] = [path.join(folder, name), path.join(outDir, name)]
      await mkdir(to, { recursive: true })
      const chunks = (await readdir(from)).filter((file) => file !== 'index.mjs')
      await Promise.all(chunks.map((file) => link(path.join(from, file), path.join(to, file))))
      const entry = await readFile(path.join(from, 'index.mjs'), 'utf8')
      const around = entry.split(`'${await formatWithIndex(empty)}'`)
      if (around.length !== 2)
        throw new TypeError(`${name} does not hold its deployment as one string`)
      await writeFile(
        path.join(to, 'index.mjs'),
        around.join(JSON.stringify(await formatWithIndex(deployment))),
      )
    }
  }
}
