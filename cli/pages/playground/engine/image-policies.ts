import { isImagePolicy, resemblesImagePolicy } from '#shared/apiserver/input/objects.ts'
import type { SimulationInput } from '#shared/apiserver/input/options.ts'
import { TYPES_MINOR } from '#shared/apiserver/kinds/load.ts'
import type { InputError, InputObject } from '#shared/apiserver/source.ts'
import type { HookCall } from '#shared/apiserver/webhook-client.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { STAND_IN_SETTINGS } from '#shared/policy/document/stand-in.ts'
import type { CompiledPolicy, PolicyError } from '#shared/policy/types.ts'
import { generateWebhooks } from '#shared/webhook/generate.ts'

const BASE_URL = 'https://countersign.invalid'

interface ImagePolicies {
  policies: readonly CompiledPolicy[]
  /** The given objects, with webhook configurations in place of image policies and exceptions. */
  cluster: readonly InputObject[]
  errors: InputError[]
  notes: InputError[]
}

/** Compiles the image policies among the `objects` of some files, as `countersign webhooks` does. */
export async function loadImagePolicies(
  files: readonly { name: string; text: string }[],
  objects: readonly InputObject[],
  { minor = TYPES_MINOR, namespace = 'default' }: Pick<SimulationInput, 'minor' | 'namespace'>,
): Promise<ImagePolicies> {
  if (!objects.some(resemblesImagePolicy))
    return { policies: [], cluster: objects, errors: [], notes: [] }
  const options = { ...STAND_IN_SETTINGS, ignoreOtherKinds: true, defaultNamespace: namespace }
  const { policies, errors, warnings } = await loadPolicies(files, options)
  const generated = await generateWebhooks(policies, {
    target: { kind: 'url', base: BASE_URL },
    minor,
  })
  const configurations = [generated.mutating, generated.validating].map(
    (configuration): InputObject => ({ object: JSON.parse(JSON.stringify(configuration)) }),
  )
  return {
    policies,
    cluster: [...objects.filter((each) => !isImagePolicy(each)), ...configurations],
    errors: [
      ...errors.map(placed),
      ...generated.errors.map(({ path, message }) => ({ message: `${path}: ${message}` })),
    ],
    // The loader warns about every object of another kind, but those are input for the chain.
    notes: warnings.filter(({ path }) => !/^(items\[\d+\]\.)*kind$/.test(path)).map(placed),
  }
}

/** True for a call to a webhook that `loadImagePolicies` made. */
export function isImageCall({ url }: HookCall): boolean {
  return url.startsWith(`${BASE_URL}/`)
}

function placed({ file, line, column, path, message }: PolicyError): InputError {
  return {
    message: path === '' ? message : `${path}: ${message}`,
    place: line > 0 ? { file, line, column } : undefined,
  }
}
