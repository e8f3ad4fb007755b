/**
 * The direction of imports inside each folder: nothing imports what stands to the right of a `<`. Names that stand side by side may import each
 * other. `*` stands for the files directly in the folder.
 */
export const LAYERS: Readonly<Record<string, string>> = {
  '.': 'shared < functions < cli',
  shared:
    '* json limits yaml < http admission < cel < image schema < registry cluster < signature < seal < policy < engine < events < deployment < tools',
  'shared/cel': '* < regex < run < library < release < compile',
  'shared/policy': '* update < mutation < analysis < document < compile',
  'shared/engine': 'host-calls < * existing failures messages mutating time',
  'shared/tools': '* < apiserver < webhook reports < controls < migrate scan fleet',
  'shared/tools/apiserver':
    '* < kinds < merge < expressions < policies webhooks < configuration < server < answers < input < display',
  'shared/tools/scan': '* < read attribution kyverno suppressions < cluster < judge < fix reports',
  'shared/tools/fleet':
    '* inspect audit digest-map native rbac reports signers verified-list < gitops-pods status sync',
  functions: 'adapters < events < middleware < check policy-bundle fleet < * < runtimes',
  cli: 'files crypto http < config < signing < emulators < pages module < common < sources < render < commands < *',
}

/** Folders that only the command line and the controller run: no admission function imports them, not even their types. */
export const COMMAND_LINE_ONLY = [
  'shared/cel/compile',
  'shared/cel/release',
  'shared/policy/document',
  'shared/policy/compile',
  'shared/tools',
  'functions/fleet',
  'cli',
]

/** The position of a file among the layers of a folder: -1 where they do not name it, undefined where it is outside the folder. */
export function layerOf(file: string, folder: string): number | undefined {
  const prefix = folder === '.' ? '' : `${folder}/`
  if (!file.startsWith(prefix)) return undefined
  const [first = '', ...below] = file.slice(prefix.length).split('/')
  const name = below.length === 0 ? '*' : first
  return LAYERS[folder]?.split(' < ').findIndex((layer) => layer.split(' ').includes(name))
}

/** True for an import against the direction of any folder that holds both files. */
export function isUpward({ from, to }: { from: string; to: string }): boolean {
  return Object.keys(LAYERS).some((folder) => {
    const [importer, imported] = [layerOf(from, folder), layerOf(to, folder)]
    return importer !== undefined && imported !== undefined && importer < imported
  })
}
