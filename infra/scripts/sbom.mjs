// `npm audit` and `npm sbom` do not see a library that is bundled, so the package lists its own.
import { readJson } from './checkout.mjs'
import { describeLibrary } from './libraries.mjs'

/** A CycloneDX SBOM of these libraries. It has no time or serial number, so one commit gives one text. */
export function formatSbom(folders) {
  const own = toComponent('application', readJson('package.json'))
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

function toComponent(type, { name, version, license, integrity }) {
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
