// Writes the CloudFormation template of the stack: what `cdk` runs (infra/cdk.json), and `node infra/stack/synth.mjs` by itself, which needs neither
// account nor network. `CDK_OUTDIR` says where to, and `CDK_CONTEXT_JSON` holds the settings.
import { existsSync } from 'node:fs'
import { copyFile, mkdir } from 'node:fs/promises'
import { createRequire } from 'node:module'
import path from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

const here = path.dirname(fileURLToPath(import.meta.url))
// The program goes beside the CDK, so that its imports resolve: that of the project, or else of infra/.
const cdk = createRequire(import.meta.url).resolve('aws-cdk-lib/package.json', {
  paths: [process.cwd(), here],
})
const outfile = path.join(cdk, '../../.countersign/stack.mjs')
await mkdir(path.dirname(outfile), { recursive: true })
// The package holds the compiled stack. A checkout compiles it now, since its sources may have changed.
if (existsSync(path.join(here, '../scripts/templates.ts'))) {
  const { buildStack } = await import('../scripts/templates.ts')
  await buildStack(outfile)
} else {
  await copyFile(path.join(here, '../../dist/templates/stack.mjs'), outfile)
}
await import(pathToFileURL(outfile).href)
