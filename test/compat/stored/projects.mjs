// The stored projects that need more than their files.
import { createPod } from '../harness/objects.mjs'
import { read, work, writeFiles } from '../harness/workspace.mjs'
import '../harness/setup.mjs'

/** 0.1.0 has a token, a sealing secret and a time of its own. Its clock starts a second after its seal was made. */
export const FIRST = {
  token: read(work, '0.1.0/keys/caller-token').trim(),
  env: {
    SEAL_SECRET: read(work, '0.1.0/seal/secret.txt').trim(),
    COMPAT_NOW: String(JSON.parse(read(work, '0.1.0/seal/when.json')).now + 1000),
  },
}

/** A Pod of one of the images that 0.1.0 has recorded. */
export function ofFirstRelease(name) {
  const index = read(work, '0.1.0/tests/images/127.0.0.1_28000/shop', name, 'index.json')
  const image = `127.0.0.1:28000/shop/${name}:1.0@${JSON.parse(index).manifests[0].digest}`
  return createPod('web', { containers: [{ name: 'main', image }] })
}

/** By config: the exceptions that may leave their namespace, and so do not load until the config lists them. */
export const WIDE_EXCEPTIONS = {
  ...Object.fromEntries(
    ['live', 'full-a', 'full-b', 'full-c'].map((name) => [
      `0.1.0/config/${name}.yaml`,
      ['shop/legacy-builds', 'jobs/batch'],
    ]),
  ),
  ...Object.fromEntries(
    ['fleet/countersign', 'full/countersign', 'logins/countersign', 'logins/files'].map((name) => [
      `${name}.yaml`,
      ['shop/node-agent'],
    ]),
  ),
  'listed/countersign.yaml': ['shop/old-release'],
  'bundle/published.yaml': ['shop/node-agent', 'shop/gateway'],
}

/** By config: the policies that image reviews can evaluate. The config has to list them, because others deny too. */
const REVIEWED = { 'full/countersign.yaml': ['signed'] }

/** The config itself, or a copy with the edits that loading its files or its bundle asks for. */
export function toLoading(file, wide = WIDE_EXCEPTIONS[file]) {
  if (wide === undefined) return file
  const stored = read(work, file)
  const text = REVIEWED[file]
    ? stored.replace('imageReview: true', `imageReview: {policies: [${REVIEWED[file]}]}`)
    : stored
  const key = `exceptions:\n  clusterWide: [${wide}]`
  const edited = file.replace('.yaml', '-edited.yaml')
  writeFiles({
    [edited]: /^exceptions:/m.test(text) ? text.replace(/^exceptions:/m, key) : `${text}${key}\n`,
  })
  return edited
}

/** The config of 0.2.0 has a placeholder for the port of its policy bundle. */
export const SECOND_PORT = 25120
const SECOND = '0.2.0/server/countersign.yaml'
writeFiles({ [SECOND]: read(work, SECOND).replaceAll('REGISTRY', `127.0.0.1:${SECOND_PORT}`) })
