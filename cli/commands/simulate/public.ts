import { getName, stringAt } from '#shared/apiserver/fields.ts'
import type { Simulation } from '#shared/apiserver/types.ts'
import type { JsonValue } from '#shared/json.ts'
import { isSecretPath, type PublicTexts } from './mask.ts'

/**
 * Collects the texts of a request that did not come from a Secret, even if one has the same value.
 */
export function collectPublicTexts(
  { request, result }: Simulation,
  isSecret: boolean,
): PublicTexts {
  const { namespace = '', resource } = request
  const object = request.object ?? result.oldObject ?? request.patch?.body
  const name = request.name || getName(request.object)
  // In round 1, plugins can repeat what a webhook or policy has put into the object.
  const filledIn = result.steps
    .filter(({ stage, round }) => round === 0 && !/webhook|policy/.test(stage))
    .flatMap(({ changes = [] }) => changes)
  const fields = [{ path: '', after: object }, ...filledIn]
    .flatMap(({ path, after }) => stringsIn(after, path))
    // Deployment tools keep a copy of the whole manifest in an annotation.
    .filter(({ path }) => !path.includes('annotations') && !(isSecret && isSecretPath(path)))
  const actors = result.steps.flatMap((step) => [step.name, step.parent ?? step.name])
  return {
    names: [name, namespace, ...actors],
    fields: fields.map(({ text }) => text),
    phrases: [
      `${resource.resource} "${name}"`,
      `${stringAt(object, 'kind')} "${name}"`,
      `namespaces "${namespace}"`,
      ...actors.flatMap(phrasesAbout),
    ],
  }
}

/** Returns the text that the API server wraps around the message of a webhook or policy. */
function phrasesAbout(name: string): string[] {
  return [
    `admission webhook "${name}" denied the request`,
    `Internal error occurred: failed calling webhook "${name}"`,
    `ValidatingAdmissionPolicy '${name}'`,
    `with binding '${name}'`,
  ]
}

function stringsIn(value: JsonValue | undefined, path: string): { path: string; text: string }[] {
  if (typeof value === 'string') return [{ path, text: value }]
  return Object.entries(value ?? {}).flatMap(([key, member]) => stringsIn(member, `${path}/${key}`))
}
