import { describe } from 'vitest'
import {
  LOADERS,
  testFailures,
  testFields,
  testLinks,
  testPaths,
  testResources,
} from './kustomize-guard.ts'

describe('the guard', () => {
  testPaths(LOADERS.slice(1))

  testResources([
    ['git@a.invalid:a/b', 'is remote'],
    ['git::a.invalid/a/b', 'is remote'],
    ['GitHub.com/a/b', 'is remote'],
    ['file:///a', 'is remote'],
    ['gone.yaml', 'does not exist'],
  ])

  testFields([
    ['damaged YAML', 'resources: [', 'cannot be read'],
    ['a chart', 'helmCharts: [{ name: a }]', 'kustomize build --enable-helm app'],
  ])

  testLinks([
    ['a folder', 'resources: [link]', '.'],
    ['a folder on the way', 'secretGenerator: [{ name: a, files: [link/a.txt] }]', '.'],
  ])
})

describe('the tool', () => {
  testFailures([
    ['fails', 'echo "# Warning\nError: no match" >&2; exit 1', 'kustomize failed: no match'],
    ['never ends', 'while :; do :; done', 'kustomize did not finish within 0.2 s'],
    ['prints without end', 'exec /bin/cat /dev/zero', 'kustomize printed more than 64 MiB'],
  ])
})
