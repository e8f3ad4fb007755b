// `npm audit` and `npm sbom` do not see a library that is bundled, so the package lists its own.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { type Manifest, readManifest } from './checkout.ts'
import { describeLibrary } from './libraries.ts'

/** A CycloneDX SBOM of these libraries. It has no time or serial number, so one commit gives one text. */
export function formatSbom(folders: readonly string[]): string {
  const own = toComponent('application', readManifest('.'))
  const byUrl = new Map(
    folders
      .map((folder) => toComponent('library', describeLibrary(folder)))
      .map((component) => [component.purl, component]),
  )
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: own },
    components: [...byUrl.values()],
    dependencies: [{ ref: own.purl, dependsOn: [...byUrl.keys()] }],
  }
  return `${JSON.stringify(sbom, null, 2)}\n`
}

/** In an image, Syft reads neither an SBOM nor a lock file by default, but every package.json. */
export function writeManifests(folders: readonly string[], outdir: string): void {
  rmSync(outdir, { recursive: true, force: true })
  for (const { name, version, license, source } of folders.map(describeLibrary)) {
    const folder = path.join(outdir, `${name}-${version}`)
    mkdirSync(folder, { recursive: true })
    const manifest = { name, version, license, repository: source }
    writeFileSync(path.join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
  }
}

/** In a folder or a zip file, scanners look for a lock file. */
export function formatLockFile(folders: readonly string[]): string {
  const { name, version } = readManifest('.')
  const packages: Record<string, object> = { '': { name, version } }
  for (const folder of folders) {
    const { version, license, integrity } = describeLibrary(folder)
    packages[folder] = { version, license, integrity }
  }
  return `${JSON.stringify({ name, version, lockfileVersion: 3, packages }, null, 2)}\n`
}

function toComponent(
  type: 'application' | 'library',
  { name, version, license, integrity }: Manifest & { integrity?: string | undefined },
) {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`
  const sha512 = /^sha512-(\S+)/.exec(integrity ?? '')?.[1]
  return {
    type,
    'bom-ref': purl,
    name,
    version,
    purl,
    licenses: [{ expression: license }],
    ...(sha512 && {
      hashes: [{ alg: 'SHA-512', content: Buffer.from(sha512, 'base64').toString('hex') }],
    }),
  }
}
