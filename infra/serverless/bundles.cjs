// Checks that the functions to be packaged were built. osls would only say that it found no files.
const { existsSync } = require('node:fs')
const path = require('node:path')

const ROOT = path.resolve(__dirname, '../..')

/**
 * The build folder as osls looks for it, relative to serverless.yml, and as it is named in the zip
 * files, where osls leaves out the leading `../`. A handler has to name the latter.
 */
function bundleFolders(bundles) {
  const names = path.relative(ROOT, path.resolve(ROOT, bundles)).split(path.sep)
  const joined = (some) => some.join('/') || '.'
  return { onDisk: joined(names), inZip: joined(names.filter((name) => name !== '..')) }
}

/** Checks the function bundles in the build folder. `clusters` comes from the config. */
function bundleErrors({ bundles, imageReview }, clusters) {
  const isBuilt = (name) => existsSync(path.resolve(ROOT, bundles, 'lambda', name, 'index.mjs'))
  if (/\s/.test(bundleFolders(bundles).inZip)) {
    return [
      'bundles: expected a path without spaces, because Lambda does not allow them in a handler',
    ]
  }
  const isAsked = clusters.some((cluster) => cluster.imageReview)
  if (imageReview === 'function' && !isAsked) {
    return ['imageReview: expected none, since no cluster of the config has imageReview']
  }
  // A build may cover only some of the config's clusters, so go by what was built.
  if (imageReview === 'none' && isAsked && isBuilt('image-review')) {
    return ['imageReview: expected function, since a cluster of the config has imageReview']
  }
  return ['mutate', 'validate', ...(imageReview === 'function' ? ['image-review'] : [])]
    .filter((name) => !isBuilt(name))
    .map(
      (name) =>
        `bundles: ${bundles}/lambda/${name} does not exist: run \`countersign build --out ${bundles}\``,
    )
}

module.exports = { bundleErrors, bundleFolders }
