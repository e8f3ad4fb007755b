// Reads the output of `countersign build`. cli/common/build/requirements/types.ts has its format.
const { existsSync, readFileSync } = require('node:fs')
const path = require('node:path')
const { parse } = require('../../dist/templates/yaml.cjs')
const { version } = require('../../package.json')

/** Returns the requirements and the folder as `build`, or an `error` that says why it cannot. */
function readBuild(serviceDir, { bundles = 'dist', config }) {
  const folder = path.resolve(serviceDir, bundles)
  const refuse = (why) => ({ error: `${why}: run \`countersign build --out ${bundles}\`` })
  const file = `${bundles}/requirements.json`
  let build
  try {
    build = JSON.parse(readFileSync(path.resolve(serviceDir, file), 'utf8'))
  } catch ({ code, message }) {
    return refuse(code === 'ENOENT' ? `${file} does not exist` : `cannot read ${file} (${message})`)
  }
  if (build?.version !== 1 || build.countersign !== version) {
    return refuse(
      `${file} was made by Countersign ${build?.countersign}, but the templates are those of ${version}`,
    )
  }
  const missing = Object.keys(build.functions)
    .map((name) => `lambda/${name}`)
    .find((name) => !existsSync(path.join(folder, name, 'index.mjs')))
  if (missing !== undefined) return refuse(`${bundles}/${missing} does not exist`)
  // osls leaves a leading `../` out of the names in a zip file, and a handler has to match those.
  const names = path.relative(serviceDir, folder).split(path.sep)
  const onDisk = names.join('/') || '.'
  const inZip = names.filter((name) => name !== '..').join('/') || '.'
  if (/\s/.test(inZip)) {
    return { error: 'bundles: expected a path without spaces, which Lambda forbids in a handler' }
  }
  try {
    return { build: { ...build, onDisk, inZip, ...(config && readConfig(serviceDir, config)) } }
  } catch ({ message }) {
    return { error: `config: cannot read ${config} (${message})` }
  }
}

/** The parameter `config` overrides the region and the domain. */
function readConfig(serviceDir, file) {
  const text = readFileSync(path.resolve(serviceDir, file), 'utf8')
  const { kms, endpoint } = parse(text, { merge: true })
  return { region: kms?.region ?? null, endpoint: typeof endpoint === 'string' ? endpoint : null }
}

module.exports = { readBuild }
