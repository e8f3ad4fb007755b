import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import {
  circlesOf,
  type Import,
  importsOf,
  ROOT,
  reachableFrom,
  sources,
} from './architecture/imports.ts'
import { COMMAND_LINE_ONLY, isUpward, LAYERS, layerOf } from './architecture/layers.ts'

/** Packages that one of our files imports at most, because everybody else goes through that file. */
const SINGLE_IMPORTER = ['kms', 'ecr', 'ecr-public', 's3', 'eventbridge'].map(
  (name) => `@aws-sdk/client-${name}`,
)

/** Answers `yaml.parse` in a policy. The only way from a function to the YAML reader, which few policies need. */
const YAML_OF_POLICIES = 'shared/cluster/yaml.ts'

/** Packages that the engine may use, all of them neutral of runtimes. `yaml` edits and prints files, and no admission function loads it. */
const SHARED_PACKAGES = [
  '@jmespath-community/jmespath',
  '@noble/curves',
  '@noble/hashes',
  '@scure/base',
  'cborg',
  'diff',
  'p-limit',
  'yaml',
]

/** Other implementations of CEL, RE2 and X.509, there to be asked and to be measured beside ours. */
const TESTS_ONLY = ['@marcbachmann/cel-js', '@bufbuild/cel', 're2js', 'pkijs', 'asn1js']

/** Where the playground's scripts start. The build bundles them by their paths. */
const BROWSER_ENTRIES = ['main', 'worker'].map((name) => `cli/pages/playground/${name}.ts`)

const MODULE_ENTRY = 'cli/module/countersign.ts'

/**
 * Who may write a file without `writeWhole`: those that fill a temporary folder or standard output,
 * and the build, which swaps whole folders.
 */
const OWN_WRITERS =
  /^cli\/(files\/write|standard-stream|common\/build\/folders|render\/.*|config\/trust\/(fetcher|refresh)|commands\/(build\/cel-sizes|demo\/functions|simulate\/own\/bundles))\.ts$/

/** Finds an import from `node:fs` that can write a file, and a file that is opened to be written. */
const WRITES_FILES =
  /import (\w+|\* as \w+|\{[^}]*\b((write|append|copy)File|createWriteStream|f?truncate|rename|cp|promises)(Sync)?\b[^}]*\}) from 'node:fs|\bopen(Sync)?\(.*, '(r\+|[wa]x?\+?)'/

/** What `lib` in tsconfig.json allows and Node 24 lacks. shared/tsconfig.json allows none of it. */
const AFTER_NODE_24 =
  /(?<!\.)\.(getOrInsert(Computed)?|(to|setFrom)(Base64|Hex))\b|\b(Uint8Array\.from(Base64|Hex)|Iterator\.concat)\b/

/** A listener for `exit` or for a worker's messages has no say in how the process ends. */
const ENDS_PROCESS =
  /'node:process'|(?<![\w.])process\.((exit|exitCode|abort)\b|kill\(process\.pid|(std(out|err)\.)?(on|once|\w+Listeners?)\((?!'(exit|message)'))/

const isOurs = (name: string) => /^(shared|functions|cli)\//.test(name)

describe('architecture', () => {
  let files: string[]
  let imports: Import[]
  /** Of the functions that answer reviews, and of the controller. */
  let entries: string[]
  let controllers: string[]
  beforeAll(async () => {
    files = (await Promise.all(['shared', 'functions', 'cli'].map(sources))).flat()
    imports = (await Promise.all(files.map(importsOf))).flat()
    const runtimes = await sources('functions/runtimes')
    controllers = runtimes.filter((file) => file.includes('controller'))
    entries = runtimes.filter((file) => !controllers.includes(file))
  })

  test('every file has its place in the layers', () => {
    expect(files.length).toBeGreaterThan(100)
    expect(
      files.filter((file) => Object.keys(LAYERS).some((folder) => layerOf(file, folder) === -1)),
    ).toEqual([])
  })

  test('every import that is ours leads to a file', () => {
    const known = new Set(files)
    const isData = (file: string) => file.endsWith('.json') && existsSync(path.join(ROOT, file))
    expect(imports.filter(({ to }) => isOurs(to) && !known.has(to) && !isData(to))).toEqual([])
  })

  test('no import goes from left to right, types included', () => {
    const upward = imports.filter(isUpward)
    expect(upward.map(({ from, to }) => `${from} → ${to}`)).toEqual([])
  })

  test('no import goes in a circle, types included', () => {
    expect(circlesOf(imports)).toEqual([])
  })

  test('every published file is used by a function, the command line, the module or the playground', () => {
    const used = reachableFrom(
      [...entries, ...controllers, ...BROWSER_ENTRIES, MODULE_ENTRY, 'cli/main.ts'],
      imports,
    )
    expect(files.filter((file) => !used.has(file))).toEqual([])
  })

  test('the playground imports nothing of Node, and the command line no editor', () => {
    const inBrowser = [...reachableFrom(BROWSER_ENTRIES, imports)]
    expect(inBrowser).toContain('@codemirror/view')
    expect(inBrowser.filter((name) => name.startsWith('node:'))).toEqual([])
    expect(reachableFrom(['cli/main.ts'], imports)).not.toContain('@codemirror/view')
  })

  test('the engine imports nothing of Node and only packages that run everywhere', () => {
    const foreign = imports.filter(
      ({ from, to }) =>
        from.startsWith('shared/') && !to.startsWith('shared/') && !SHARED_PACKAGES.includes(to),
    )
    expect(foreign.map(({ from, to }) => `${from} → ${to}`)).toEqual([])
  })

  test('the engine reads no environment and knows no clock of its own', async () => {
    const shared = files.filter((file) => file.startsWith('shared/'))
    const found = await Promise.all(
      shared.map(async (file) => {
        const text = await readFile(path.join(ROOT, file), 'utf8')
        const code = text.replace(/\/\*[\s\S]*?\*\/|\/\/.*$/gm, '')
        return /\bDate\.now\b|\bnew Date\(\)|\bprocess\.|\bglobalThis\.process/.test(code)
          ? [file]
          : []
      }),
    )
    expect(found.flat()).toEqual([])
  })

  const findFilesWith = async (call: RegExp, among: readonly string[]) => {
    const texts = await Promise.all(among.map((file) => readFile(path.join(ROOT, file), 'utf8')))
    return among.filter((_, at) => call.test(texts[at]!))
  }

  test('only abortAfter calls AbortSignal.timeout, which does not know the command clock', async () => {
    expect(await findFilesWith(/AbortSignal\.timeout\(/, files)).toEqual(['shared/timeout.ts'])
  })

  // The compiler checks functions/ together with cli/, and so cannot tell.
  test("no function calls a method that Lambda's Node 24 lacks", async () => {
    const ofFunctions = files.filter((file) => file.startsWith('functions/'))
    expect(await findFilesWith(AFTER_NODE_24, ofFunctions)).toEqual([])
  })

  test("only writeWhole writes users' files, and nothing follows links with a recursive readdir", async () => {
    const own = files.filter((file) => file.startsWith('cli/'))
    const texts = await Promise.all(own.map((file) => readFile(path.join(ROOT, file), 'utf8')))
    const having = (pattern: RegExp) => own.filter((_, at) => pattern.test(texts[at] ?? ''))
    expect(having(WRITES_FILES)).toContain('cli/files/write.ts')
    expect(having(WRITES_FILES).filter((file) => !OWN_WRITERS.test(file))).toEqual([])
    expect(having(/\b(read|open)dir(Sync)?\([^{]*\{[^}]*recursive: true/)).toEqual([])
  })

  test('the library that locks is loaded only when a file is edited', () => {
    const atOnce = imports.filter(({ isType, isDynamic }) => !isType && !isDynamic)
    const others = files.filter((file) => file !== 'cli/files/lock.ts')
    expect(reachableFrom(others, atOnce)).not.toContain('proper-lockfile')
  })

  test('only cli/exit.ts ends the process, sets its exit code or listens to signals', async () => {
    const enders = await findFilesWith(ENDS_PROCESS, files)
    // The first holds the script of another process, which times a cold start.
    expect(enders.toSorted()).toEqual(['cli/commands/build/cold-start.ts', 'cli/exit.ts'])
  })

  test.each(SINGLE_IMPORTER)('%s has one importer in the product at most', (name) => {
    // Embedded parts and commands are no part of a function.
    const product = imports.filter(({ from, to }) => to === name && !from.startsWith('cli/'))
    const importers = new Set(product.filter(({ isType }) => !isType).map(({ from }) => from))
    expect([...importers].slice(1)).toEqual([])
  })

  test('the product compiles nothing, so an install needs no esbuild', () => {
    expect(imports.filter(({ to }) => to === 'esbuild').map(({ from }) => from)).toEqual([])
  })

  test.each(TESTS_ONLY)('%s is imported by tests only', (name) => {
    expect(imports.filter(({ to }) => to === name).map(({ from }) => from)).toEqual([])
  })

  test.each(COMMAND_LINE_ONLY)('no admission function reaches %s, types included', (folder) => {
    const inside = files.filter((file) => file.startsWith(`${folder}/`))
    const reached = reachableFrom(entries, imports)
    expect(inside).not.toEqual([])
    expect(inside.filter((file) => reached.has(file))).toEqual([])
  })

  test('the controller answers no review, and reaches nothing of the command line', () => {
    const reached = [...reachableFrom(controllers, imports)]
    const foreign =
      /^(cli\/|shared\/tools\/scan\/|functions\/(app|mutate|validate|image-review)\.ts|(commander|zod)$)/
    expect(reached).toContain('shared/tools/fleet/sync/sync.ts')
    expect(reached.filter((name) => foreign.test(name))).toEqual([])
  })

  test('admission functions never load the packages that read and build policies', () => {
    const loaded = reachableFrom(entries, imports)
    expect(loaded).toContain('hono')
    expect(['yaml', 'commander', 'zod'].filter((name) => loaded.has(name))).toEqual([])
  })

  test('what parses YAML for policies is loaded when one asks', () => {
    const importers = imports.filter(({ to }) => to === YAML_OF_POLICIES)
    expect(importers.map(({ from, isDynamic }) => ({ from, isDynamic }))).toEqual([
      { from: 'shared/cluster/session.ts', isDynamic: true },
    ])
  })

  test('no function refreshes a trusted root, and the command line loads what does when it is asked to', () => {
    const isTuf = (name: string) => /^(tuf-js|@tufjs|@sigstore\/tuf)(\/|$)/.test(name)
    expect([...reachableFrom([...entries, ...controllers], imports)].filter(isTuf)).toEqual([])
    const commands = files.filter((file) => file.startsWith('cli/commands/'))
    const atOnce = imports.filter(({ isType, isDynamic }) => !isType && !isDynamic)
    // Of `@sigstore/tuf`, only a file of data is imported.
    expect([...reachableFrom(commands, atOnce)].filter(isTuf)).toEqual(['@sigstore/tuf'])
    expect(imports.filter(({ to }) => to === 'tuf-js')).not.toEqual([])
  })

  test('only sign and attest load the packages that sign, and not for their help', () => {
    const isSigning = (name: string) =>
      /^(@sigstore\/(?!tuf$)|@noble\/ciphers|oauth4webapi)/.test(name)
    const importers = imports.filter(({ to }) => isSigning(to)).map(({ from }) => from)
    expect(importers).not.toEqual([])
    expect(importers.filter((file) => !file.startsWith('cli/commands/sign/'))).toEqual([])
    const atOnce = imports.filter(({ isType, isDynamic }) => !isType && !isDynamic)
    expect([...reachableFrom(['cli/commands/sign/command.ts'], atOnce)].filter(isSigning)).toEqual(
      [],
    )
  })

  test('only demo, dev and the measurement of a first answer use the emulators', () => {
    const allowed = /^cli\/(emulators\/|commands\/(demo|dev|build)\/|common\/sample-policies\/demo)/
    const users = imports.filter(({ to }) => to.startsWith('cli/emulators/'))
    expect(users.map(({ from }) => from).filter((file) => !allowed.test(file))).toEqual([])
  })

  test('no command imports from the folder of another', () => {
    const commandOf = (file: string) => /^cli\/commands\/([\w-]+)/.exec(file)?.[1]
    const across = imports.filter(
      ({ from, to }) => commandOf(from) && commandOf(to) && commandOf(from) !== commandOf(to),
    )
    expect(across.map(({ from, to }) => `${from} → ${to}`)).toEqual([])
  })

  test('tests of the product are imported by nobody', () => {
    expect(imports.filter(({ to }) => to.startsWith('test/'))).toEqual([])
  })
})

describe('the checks of the architecture', () => {
  test.each([
    ['shared/cel/run/call.ts', 'shared/cel/compile/type.ts', true],
    ['shared/cel/compile/type.ts', 'shared/cel/run/call.ts', false],
    ['shared/policy/match.ts', 'shared/policy/document/shape.ts', true],
    ['shared/json.ts', 'shared/cel/ast.ts', true],
    ['shared/cluster/http.ts', 'shared/registry/client.ts', false],
    ['functions/app.ts', 'cli/config/parse.ts', true],
  ])('an import from %s of %s goes upward: %s', (from, to, expected) => {
    expect(isUpward({ from, to })).toBe(expected)
  })

  test.each([
    ['map.getOrInsertComputed(key, load)', true],
    ['bytes?.toBase64()', true],
    ['Uint8Array.fromHex(text)', true],
    ['Iterator.concat(a, b)', true],
    ['[...toHex(fromBase64(text))]', false],
  ])('%s needs a Node after 24: %s', (code, expected) => {
    expect(AFTER_NODE_24.test(code)).toBe(expected)
  })

  test.each([
    ['process.exit(0)', true],
    ['process.exitCode = 1', true],
    ["process.once('SIGTERM', stop)", true],
    ["process.stdout.on('error', ignore)", true],
    ["import { exit } from 'node:process'", true],
    ["process.once('exit', flush)", false],
    ["worker.process.once('close', replace)", false],
  ])('%s bears on the end of the process: %s', (code, expected) => {
    expect(ENDS_PROCESS.test(code)).toBe(expected)
  })

  test('a circle that only a type closes is found', () => {
    const imports = [
      { from: 'a', to: 'b', isType: false, isDynamic: true },
      { from: 'b', to: 'a', isType: true, isDynamic: false },
    ]
    expect(circlesOf(imports)).toEqual(['a → b → a'])
  })
})
