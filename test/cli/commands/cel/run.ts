import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll } from 'vitest'
import { countersign, type Ran } from '../../harness.ts'

export let folder: string

const FILES: Readonly<Record<string, string>> = {
  'pod.yaml': `apiVersion: v1
kind: Pod
metadata: { name: web, namespace: shop }
spec:
  priority: 1.0
  weight: 0.5
  big: 9007199254740993
  containers:
    - { name: app, image: "registry.example.com/app@sha256:1" }
    - { name: proxy, image: "registry.example.com/proxy:2" }
`,
  'old.json': '{"metadata": {"name": "web"}, "spec": {"weight": 1.0}}',
  'params.yaml': 'max: 5\n',
  'request.yaml': 'operation: UPDATE\nname: web\nuserInfo: { username: ada, groups: [dev] }\n',
  'namespace.yaml': 'metadata: { name: shop, labels: { tier: gold } }\n',
  'two.yaml': 'a: 1\n---\nb: 2\n',
  'list.yaml': '[1, 2]\n',
  'broken.yaml': 'a: 1\nb: [1\n',
  'twice.yaml': 'a: 1\nb: 2\na: 3\n',
}

/** Writes the files before the tests of the caller, and removes them afterwards. */
export function useFiles() {
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    await Promise.all(
      Object.entries(FILES).map(([name, text]) => writeFile(path.join(folder, name), text)),
    )
  })
  afterAll(() => rm(folder, { recursive: true }))
}

/** `$` in an argument is the folder with the files. */
export function cel(args: readonly string[], input: readonly string[] = []): Promise<Ran> {
  const resolved = args.map((arg) => arg.replace('$/', `${folder}/`))
  return countersign(['cel', ...resolved], { input: bytesOf(input) })
}

export async function* bytesOf(
  chunks: readonly (string | Uint8Array)[],
): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) yield typeof chunk === 'string' ? Buffer.from(chunk) : chunk
}

/** The records for these lines. */
export async function records(lines: readonly unknown[], ...args: string[]) {
  const text = lines.map((line) => (typeof line === 'string' ? line : JSON.stringify(line)))
  const ran = await cel(args, [`${text.join('\n')}\n`])
  return { ...ran, records: recordsIn(ran.out) }
}

export function recordsIn(out: string): unknown[] {
  return out
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line))
}
