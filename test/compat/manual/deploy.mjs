// The files of `init --target`, the tools that `deploy` runs there, and the endpoint that it records.
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { json } from '../harness/answers.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { createComparison } from '../harness/shape.mjs'
import { read, work } from '../harness/workspace.mjs'
import './setup.mjs'

// The key with which deploy asks a Worker is random.
const findMissing = createComparison({ drawn: /[0-9a-f]{64}/g })

const toUrl = (name) => `https://${name}.lambda-url.eu-central-1.on.aws`
const print = (value) => `echo '${JSON.stringify(value)}'`

/** What each stand-in does after it has noted its arguments. */
const TOOLS = {
  npm: '',
  cdk: '',
  kubectl: '',
  helm: '',
  osls: `${print({ MutateUrl: toUrl('m'), ValidateUrl: toUrl('v') })} > "$COUNTERSIGN_OUTPUTS_FILE"`,
  tofu: print({ endpoint: { value: { mutate: toUrl('m'), validate: toUrl('v') } } }),
  wrangler: `${print({ type: 'deploy', targets: ['https://admission.shop.workers.dev'] })} > "$WRANGLER_OUTPUT_FILE_PATH"`,
}

/** By target: the arguments for its tool. */
const TARGETS = {
  aws: '--stage prod',
  terraform: '-auto-approve',
  cloudflare: '--minify',
  server: '--kube-context management --set image.repository=countersign',
}

function createInitRow(target) {
  const endpoint = target === 'server' ? ' --endpoint https://admission.shop.test' : ''
  return [
    `init ${target} --target ${target}${endpoint} --package https://packages.example.com/countersign.tgz -o json`,
    (answer) => ({
      files: Object.fromEntries(json(answer).files.map((file) => [file, true])),
      scripts: Object.keys(JSON.parse(read(work, target, 'package.json')).scripts),
      ignored: read(work, target, '.gitignore').match(/^[^#\n].*/gm),
    }),
  ]
}

/** The notes are deleted, so that a second try of a failed row does not add to them. */
function takeCalls(target) {
  const lines = read(work, target, 'ran.txt').trim().split('\n')
  rmSync(path.join(work, target, 'ran.txt'))
  // Absolute paths lead into the checkout or a temporary folder.
  return lines.map((line) => line.split('\t').filter((word) => word && !path.isAbsolute(word)))
}

/** This is the line that the release wrote into each project's package.json. */
function createDeployRow([target, args]) {
  return [
    `deploy --config ${target}/countersign.yaml --target ${target} -- ${args}`,
    () => ({
      endpoint: readYaml(read(work, target, 'countersign.yaml'))[0].endpoint,
      ran: takeCalls(target),
    }),
  ]
}

export async function checkDeploy() {
  for (const target of Object.keys(TARGETS)) {
    const bin = path.join(work, target, 'node_modules/.bin')
    mkdirSync(bin, { recursive: true })
    for (const [name, script] of Object.entries(TOOLS)) {
      const note = `{ printf '%s\\t' ${name} "$@"; echo; } >> ran.txt`
      writeFileSync(path.join(bin, name), `#!/bin/sh\n${note}\n${script}\n`, { mode: 0o755 })
    }
  }
  cpSync(path.join(work, 'fleet/tls.crt'), path.join(work, 'server/tls.crt'))
  cpSync(path.join(work, 'test.key'), path.join(work, 'server/tls.key'))
  const rows = [
    ...Object.keys(TARGETS).map(createInitRow),
    ...Object.entries(TARGETS).map(createDeployRow),
  ]
  await checkOutputs('deploy', rows, findMissing)
}
