import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fieldAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import { isJsonEqual, isJsonObject, type JsonObject } from '#shared/json.ts'
import { findKustomize, NO_KUSTOMIZE } from '../kustomize/build.ts'
import { parseDocuments, toYaml } from '../kustomize/files.ts'
import { takeOrigin } from '../kustomize/trace.ts'
import type { ToolRunner } from '../tools.ts'
import { ChartRefusal } from './files.ts'
import { listObjects, type OutputPart } from './output.ts'
import type { Release } from './release.ts'

/** Applies the patches and images of Flux's post-renderers. Throws `ChartRefusal`. */
export async function postRender(
  printed: OutputPart[],
  { postRenderers = [], postRendersHooks }: Release,
  tools: ToolRunner,
  temporary: string,
): Promise<OutputPart[]> {
  if (postRenderers.length === 0) return printed
  const kustomize = findKustomize(tools)
  if (!kustomize) throw new ChartRefusal(`it has postRenderers, but ${NO_KUSTOMIZE}`, 'missing')
  const given = new Map<string, { part: OutputPart; objects: JsonObject[] }>()
  const kept: OutputPart[] = []
  const folder = path.join(temporary, 'post')
  mkdirSync(folder)
  for (const [index, part] of printed.entries()) {
    const objects = part.file?.name.startsWith('crds/') ? [] : listObjects(part.text)
    if (objects.length === 0 || (!postRendersHooks && objects.some(isHook))) kept.push(part)
    else given.set(`${index}.yaml`, { part, objects })
  }
  for (const [name, { objects }] of given)
    writeFileSync(path.join(folder, name), objects.map(toYaml).join('\n---\n'))
  const kustomization = {
    resources: [...given.keys()],
    transformers: postRenderers.flatMap(listTransformers).map(toConfig),
    buildMetadata: ['originAnnotations'],
  }
  writeFileSync(path.join(folder, 'kustomization.yaml'), toYaml(kustomization))
  const result = await tools.run({
    program: kustomize.program,
    args: [kustomize.verb, '.'],
    folder,
  })
  if ('failure' in result) throw new ChartRefusal(`postRenderers: ${result.failure}`, 'helm')
  const patched = parseDocuments('postRenderers', result.output).filter(isJsonObject)
  return [...kept, ...patched.map((each) => toPart(each, given.get(takeOrigin(each, false))))]
}

function isHook(object: JsonObject): boolean {
  return stringAt(object, 'metadata', 'annotations', 'helm.sh/hook') !== ''
}

/** Takes only the fields that load nothing, since a release may come from a stranger. */
function listTransformers(renderer: JsonObject): JsonObject[] {
  const patches = [
    ...objectsAt(renderer, 'patches'),
    ...objectsAt(renderer, 'patchesStrategicMerge').map((patch) => ({ patch })),
    ...objectsAt(renderer, 'patchesJson6902'),
  ].map((each) => {
    const [patch = '', target = null] = [fieldAt(each, 'patch'), fieldAt(each, 'target')]
    const text = typeof patch === 'string' ? patch : toYaml(patch)
    return { kind: 'PatchTransformer', patch: text, target }
  })
  const images = objectsAt(renderer, 'images')
  return [...patches, ...images.map((imageTag) => ({ kind: 'ImageTagTransformer', imageTag }))]
}

function toConfig(fields: JsonObject, index: number): string {
  return toYaml({ apiVersion: 'builtin', metadata: { name: `step-${index}` }, ...fields })
}

/** An unchanged object keeps its lines, and a changed one its ignore comments. */
function toPart(
  object: JsonObject,
  before: { part: OutputPart; objects: JsonObject[] } | undefined,
): OutputPart {
  if (before && isJsonEqual(before.objects, [object])) return before.part
  const { source = '', file, text = '' } = before?.part ?? {}
  const comments = text.match(/^# *countersign.*\n/gm)?.join('') ?? ''
  return { source, file, text: `---\n# Source: ${source}\n${comments}${toYaml(object)}\n` }
}
