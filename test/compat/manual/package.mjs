// The package's SBOM and licences, which users' scanners read by their paths.
import { check } from '../harness/checks.mjs'
import { checkout, read } from '../harness/workspace.mjs'

const SBOM = 'dist/sbom.cdx.json'
const LICENCES = 'dist/LICENSES.txt'

export async function checkPackage() {
  const { version, files, dependencies = {} } = JSON.parse(read(checkout, 'package.json'))
  await check('package: its files and dependencies', () => [
    ...[SBOM, LICENCES].map((file) => !files.includes(file) && `${file} is not packed`),
    ...Object.keys(dependencies).map((name) => `it depends on ${name}`),
  ])
  await check('package: its SBOM and licences', () => {
    const { bomFormat, metadata, components } = JSON.parse(read(checkout, SBOM))
    const licences = read(checkout, LICENCES)
    return [
      bomFormat !== 'CycloneDX' && `the format is ${bomFormat}`,
      metadata.component.version !== version && 'the SBOM is of another version',
      components.length === 0 && 'the SBOM has no libraries',
      ...components.flatMap((each) => [
        decodeURIComponent(each.purl) !== `pkg:npm/${each.name}@${each.version}` &&
          `${each.name} has the package URL ${each.purl}`,
        !licences.includes(`${each.name} ${each.version}`) && `${each.name} has no licence`,
      ]),
    ]
  })
}
