// Checks that the functions to be packaged were built. osls would only say that it found no files.
const { existsSync } = require('node:fs')
const path = require('node:path')

const ROOT = path.resolve(__dirname, '../..')

/** Checks the function bundles in the build folder. `clusters` comes from the config. */
function bundleFaults({ bundles, imageReview }, clusters) {
  const isBuilt = (name) => existsSync(path.resolve(ROOT, bundles, 'lambda', name, 'index.mjs'))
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
        `bundles: ${bundles}/lambda/${name} is not there: run \`countersign build --out ${bundles}\``,
    )
}

module.exports = { bundleFaults }
