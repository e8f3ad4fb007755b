import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test, vi } from 'vitest'
import { COMMAND_GROUPS } from '#cli/commands.ts'
import { writeProject } from '#test/cli/commands/bundle-project.ts'
import { SIGNED } from '#test/cli/commands/migrate/command-setup.ts'
import { recorder } from '#test/cli/harness.ts'
import { BUILT, SOON } from '#test/cluster/parts/serve.ts'
import { ARTIFACT, generatePair, SigstoreWorld } from '#test/fakes/sigstore.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { getTls, openProject, type Project } from './project.ts'

interface Row {
  /** What follows `countersign` in a shell. */
  line: string
  /** The exit code when nothing goes wrong. For a command without an end, that after SIGTERM. */
  code: number
  /** What a command without an end prints once it runs. */
  ready?: RegExp
  prepare?: (project: Project) => unknown
  /** Tells whether the command has made all its changes. */
  isDone?: (project: Project) => boolean
}

const writes = (file: string) => ({ isDone: ({ at }: Project) => existsSync(at(file)) })
const PUSHES = {
  isDone: ({ registry }: Project) =>
    registry.requests.some(({ method, url }) => method === 'PUT' && url.includes('/manifests/sha')),
}
const DELETES_WEBHOOKS = {
  prepare: ({ protect }: Project) => protect(),
  isDone: ({ webhooks }: Project) => webhooks.size === 0,
}
const readConfig = ({ at }: Project) => readFileSync(at('countersign.yaml'), 'utf8')
const writeOldPolicy = ({ workspace }: Project) => workspace.write('old.yaml', SIGNED)
const takeBundles = ({ workspace, server }: Project) =>
  writeProject(workspace.folder, { bundle: { url: `${server}/bundle.json` } })
const KEY = '--key policies.key --plain-http'
const SERVE = 'serve --behind-proxy --port 0 --shutdown-delay 0'

async function writeSecrets({ workspace }: Project): Promise<void> {
  const { cert, key } = await getTls()
  workspace.write('secrets.env', `SEAL=${workspace.env.SEAL}\n`)
  workspace.write('controller.env', `CONTROLLER_TOKEN=${workspace.env.CONTROLLER_TOKEN}\n`)
  workspace.write('tls.crt', cert)
  workspace.write('tls.key', key)
}

function signFile({ workspace, at }: Project): void {
  const [sigstore, signer] = [new SigstoreWorld(), generatePair('P-256')]
  writeFileSync(at('file'), ARTIFACT)
  writeFileSync(at('key.pub'), signer.publicKey.export({ type: 'spki', format: 'pem' }))
  workspace.write('root.json', sigstore.trustedRoot())
  workspace.write('bundle.json', sigstore.bundle({ plainKey: true, signer }))
}

// biome-ignore format: a row on each line
const ROWS: Row[] = [
  { line: '--help', code: 0 },
  { line: `attest $IMAGE ${KEY} --type https://example.com/a --predicate values.yaml`, code: 0, ...PUSHES },
  { line: 'audit', code: 0 },
  { line: 'build --config pipeline/countersign.yaml --out built', code: 0, ...writes('built/lambda/validate/index.mjs') },
  { line: 'bundle --key policies.key --out bundle.json', code: 0, prepare: takeBundles, ...writes('bundle.json') },
  { line: 'cel 1+1', code: 0 },
  { line: `cel < <(yes '{"expr": "1"}')`, code: 1, ready: /"ok"/ },
  { line: 'chart-values', code: 0 },
  { line: 'clusters add north --yes', code: 0, isDone: (project) => readConfig(project).includes('north') },
  { line: 'clusters remove west --yes', code: 0, isDone: (project) => !readConfig(project).includes('west') },
  { line: 'completion bash', code: 0 },
  { line: 'controller', code: 0, ready: /"started"/ },
  { line: 'controller --once', code: 0 },
  { line: 'demo --scenario unsigned', code: 0 },
  { line: 'deploy --target server -- --dry-run', code: 0, prepare: writeSecrets, ...writes('upgraded') },
  { line: 'dev --port 0', code: 0, ready: /Ctrl-C/ },
  { line: 'doctor --cluster east --ca-bundle ca.pem', code: 1 },
  { line: 'init new --local-key', code: 0, ...writes('new/countersign.yaml') },
  { line: 'library baseline', code: 0 },
  { line: 'lint', code: 0 },
  { line: 'migrate old.yaml', code: 0, prepare: writeOldPolicy, ...writes('migrated') },
  { line: 'playground --out page.html', code: 0, ...writes('page.html') },
  { line: 'rbac --cluster east', code: 0 },
  { line: 'report -o json < /dev/null', code: 0 },
  { line: 'scan bad.yaml -p rule.yaml --no-project', code: 1 },
  { line: 'scan good.yaml -p rule.yaml --no-project --watch', code: 2, ready: /watching/ },
  { line: SERVE, code: 0, ready: /"listening"/ },
  { line: `${SERVE} --workers 2`, code: 0, ready: /"listening"/ },
  { line: `sign $IMAGE ${KEY}`, code: 0, ...PUSHES },
  { line: 'simulate -f good.yaml --no-project', code: 0 },
  { line: 'status', code: 1 },
  { line: 'sync --remove --yes', code: 0, ...DELETES_WEBHOOKS },
  { line: 'test pipeline/tests --pin --offline --config pipeline/countersign.yaml', code: 0 },
  { line: 'tokens new --cluster north', code: 0, ...writes('tokens/north.token') },
  { line: 'tokens revoke --cluster west --all', code: 0 },
  { line: 'tokens rotate --cluster east', code: 0 },
  { line: 'trust --offline --out root.json', code: 0, ...writes('root.json') },
  { line: 'verify $IMAGE --key policies.pub --plain-http -o text', code: 1 },
  { line: 'verify-bundle file --bundle bundle.json --key key.pub --trusted-root root.json', code: 0, prepare: signFile },
  { line: 'webhooks --cluster east', code: 0 },
]

/** Opens descriptor 4 as a pipe whose reader has left. */
const CLOSED_PIPE = 'mkfifo pipe; exec 3<> pipe 4> pipe 3<&-;'
const PRELOAD = `--require=${path.join(import.meta.dirname, 'preload.cjs')}`

/** Starts the built command in a new project, after the shell has run `before`. */
async function start({ line, prepare }: Omit<Row, 'code'>, before = '') {
  const project = await openProject()
  await prepare?.(project)
  const { child, ended } = project.workspace.start(
    'bash',
    ['-c', `${before} exec "$@" ${line}`, 'bash', ...BUILT.toSpliced(1, 0, PRELOAD)],
    { input: null },
  )
  return { project, child, ended }
}

function among(...starts: string[]) {
  return ({ line }: Row) => starts.includes(line.split(' ')[0] ?? '')
}

test('every command has a row', async () => {
  const cli = { io: recorder().io, action: () => async () => {} }
  const entries = Object.values(COMMAND_GROUPS).flatMap((group) => Object.values(group))
  const commands = await Promise.all(entries.map(async ([, load]) => (await load())(cli)))
  const names = commands.flatMap((top) =>
    top.commands.length === 0
      ? top.name()
      : top.commands.map((sub) => `${top.name()} ${sub.name()}`),
  )
  const hasRow = (name: string) => ROWS.some(({ line }) => `${line} `.startsWith(`${name} `))
  expect(names).toContain('tokens new')
  expect(names.filter((name) => !hasRow(name))).toEqual([])
})

testVariants(ROWS, among('--help', 'sync'))('without a reader: $line', async (row) => {
  const { project, ended } = await start(row, `${CLOSED_PIPE} exec >&4;`)
  const { code, stderr } = await ended
  expect(code, stderr).toBe(row.ready ? 2 : row.code)
  expect(stderr.includes('cannot write'), stderr).toBe(row.ready !== undefined)
  if (row.isDone) expect(row.isDone(project)).toBe(true)
})

describe.runIf(existsSync('/dev/full'))('on a full disk', () => {
  testVariants(ROWS, among('lint'))('$line', async (row) => {
    const { project, ended } = await start(row, 'exec > /dev/full;')
    const { code, stderr } = await ended
    expect(code, stderr).toBe(2)
    expect(stderr).toMatch(/^countersign.*: cannot write to standard output: no space is left\n$/m)
    expect(stderr).not.toMatch(/^ +at /m)
    if (row.isDone) expect(row.isDone(project)).toBe(true)
  })

  testVariants([
    ['a write that fits only in part fails', 'ulimit -f 1; exec > out;', '--help', 2],
    ['a lost warning fails', 'exec 2> /dev/full;', 'report < /dev/null', 2],
    ['a warning without a reader does not', `${CLOSED_PIPE} exec 2>&4;`, 'report < /dev/null', 0],
    ['nor does a stream that gets no text', 'exec 2> /dev/full;', 'lint', 0],
  ])('%s', async (_, before, line, code) => {
    const { ended } = await start({ line }, before)
    expect((await ended).code).toBe(code)
  })
})

testVariants(ROWS, among('lint', 'controller'))('after SIGTERM: $line', async (row) => {
  const { ready } = row
  const { child, ended } = await start(row, ready ? '' : 'export SIGNAL_AT_START=1;')
  if (ready) {
    const printed: string[] = []
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (text) => printed.push(text))
    await vi.waitUntil(() => ready.test(printed.join('')) || child.exitCode !== null, SOON)
    child.kill('SIGTERM')
  }
  const { code, stderr } = await ended
  expect(code, stderr).toBe(ready ? row.code : 2)
})

describe('a signal while standard input is read', () => {
  /** Starts a command, and resolves once it reads, since the text is more than a pipe holds. */
  async function startReading(line: string) {
    const started = await start({ line })
    await new Promise((resolve) => started.child.stdin?.write('#\n'.repeat(500_000), resolve))
    return started
  }

  test('is not taken for its end', async () => {
    const { project, child, ended } = await startReading('report --output-file report.txt')
    child.kill('SIGTERM')
    expect(await ended).toMatchObject({ code: 2, stderr: 'countersign report: interrupted\n' })
    expect(existsSync(project.at('report.txt'))).toBe(false)
  })

  test('kills a scan', FULL_ONLY, async () => {
    const { child, ended } = await startReading('scan - -p rule.yaml --no-project')
    child.kill('SIGTERM')
    await ended
    expect(child.signalCode).toBe('SIGTERM')
  })
})
