import type { SkippedRelease } from '#shared/tools/scan/input.ts'

interface Tool {
  name: string
  /** Prints the objects. */
  command: string
  /**
   * Whether the file belongs to this tool. `text` is empty for a file that the scan does not read.
   */
  owns(file: string, text: string): boolean
}

const HELMFILE = /(^|\/)helmfile([-_.][^/]*|\.d\/[^/]+)?\.ya?ml(\.gotmpl)?$/

/** Other programs have a fleet.yaml too. */
const FLEET_KEY = /^["']?(helm|kustomize|targetCustomizations|overrideTargets)["']?:/m

const TOOLS: readonly Tool[] = [
  {
    name: 'helmwave',
    command: 'helmwave build',
    owns: (file) => /(^|\/)helmwave\.ya?ml(\.tpl)?$/.test(file),
  },
  {
    name: 'helmfile',
    command: 'helmfile template',
    owns: (file, text) =>
      HELMFILE.test(file) || (/^releases:/m.test(text) && /^[ -]+chart:/m.test(text)),
  },
  {
    name: 'Fleet',
    command: 'helm template',
    owns: (file, text) => /(^|\/)fleet\.ya?ml$/.test(file) && FLEET_KEY.test(text),
  },
  { name: 'cdk8s', command: 'cdk8s synth', owns: (file) => /(^|\/)cdk8s\.yaml$/.test(file) },
  { name: 'Kluctl', command: 'kluctl render', owns: (file) => /(^|\/)\.kluctl\.ya?ml$/.test(file) },
  { name: 'Jsonnet', command: 'jsonnet', owns: (file) => /(^|\/)jsonnetfile\.json$/.test(file) },
]

/** Undefined unless a tool that the scan does not run makes objects from this file. */
export function findOtherTool(file: string, text = ''): SkippedRelease | undefined {
  const tool = TOOLS.find(({ owns }) => owns(file, text))
  if (tool === undefined) return undefined
  const message = `the scan does not run ${tool.name}; scan the output of "${tool.command}", and leave this file out with --exclude`
  return { reason: 'unsupported-source', message }
}
