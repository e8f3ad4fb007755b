import { fieldAt, objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../../json.ts'
import { installsObjects } from '../../releases.ts'
import type { FieldSteps } from '../../report.ts'
import { getKnownWorkload, isOperated, startsNoPods } from './kinds.ts'

/** The longest path of a template, in steps. That of an Argo AnalysisTemplate has seven. */
const MAX_TEMPLATE_DEPTH = 10

/** The most templates of one object that are judged, since each costs as much as a workload. */
const MAX_TEMPLATES = 64

const TEMPLATE_KEY = /template(Spec)?$/i

/** What is below these keys is input for something else, however whole it looks. */
const FRAGMENT_KEY = /values|patch|overrid|overlay|pattern|defaults/i

/** Only something that runs Pods has these settings. */
const POD_SETTINGS = ['podTemplate', 'podSecurityContext', 'tolerations', 'affinity']

/** What a custom resource shows of the Pods that are made of it. */
export interface CustomPods {
  /** The paths of its whole Pod templates. */
  templates: FieldSteps[]
  /** True if it has Pods that no whole template describes. */
  hasOthers: boolean
}

/** Undefined for a custom resource without a sign of Pods, such as a Certificate. */
export function findCustomPods(object: JsonObject): CustomPods | undefined {
  if (installsObjects(object) || startsNoPods(object)) return undefined
  if (isOperated(object)) return { templates: [], hasOthers: true }
  const isKnown = getKnownWorkload(object) !== undefined
  const found: CustomPods = { templates: [], hasOthers: false }

  function visit(value: JsonValue | undefined, path: FieldSteps, isFragment: boolean): void {
    if (typeof value !== 'object' || path.length > MAX_TEMPLATE_DEPTH) return
    if (Array.isArray(value))
      for (const [index, item] of value.entries()) visit(item, [...path, index], isFragment)
    if (!isJsonObject(value)) return
    const containers = listContainers(value)
    if (containers.length > 0) {
      const isTemplate = !isFragment && TEMPLATE_KEY.test(String(path.at(-1)))
      if (isTemplate && (isKnown || isWhole(value)) && found.templates.length < MAX_TEMPLATES)
        found.templates.push(path)
      else found.hasOthers = true
      return
    }
    found.hasOthers ||=
      installsObjects(value) || objectsAt(value, 'containers').some(({ image }) => image)
    // An embedded object may be meant for another namespace or cluster.
    const isInside = isFragment || (value.apiVersion !== undefined && value.kind !== undefined)
    for (const [key, each] of Object.entries(value))
      visit(each, [...path, key], isInside || FRAGMENT_KEY.test(key))
  }

  visit(object.spec, ['spec'], false)
  if (found.templates.length > 0 || found.hasOthers) return found
  return isKnown || hasPodSettings(objectAt(object, 'spec'))
    ? { templates: [], hasOthers: true }
    : undefined
}

function listContainers(template: JsonObject): JsonObject[] {
  return ['containers', 'initContainers'].flatMap((list) => objectsAt(template, 'spec', list))
}

/** An operator merges a template without names or images into a Pod of its own. */
function isWhole(template: JsonObject): boolean {
  return (
    objectsAt(template, 'spec', 'containers').length > 0 &&
    listContainers(template).every((each) => each.name && stringAt(each, 'image').trim())
  )
}

function hasPodSettings(spec: JsonObject): boolean {
  return (
    POD_SETTINGS.some((key) => spec[key] !== undefined) ||
    (spec.image !== undefined && spec.replicas !== undefined) ||
    ['requests', 'limits'].some((key) => fieldAt(spec, 'resources', key, 'memory') !== undefined)
  )
}
