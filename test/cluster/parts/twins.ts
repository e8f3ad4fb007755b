import { setTimeout as sleep } from 'node:timers/promises'
import { getName, withMetadata } from '#shared/json/fields.ts'
import { isJsonEqual, type JsonObject } from '#shared/json.ts'
import { createScriptedClient } from '#shared/tools/apiserver/answers/scripted.ts'
import { TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import { ADMIN, type Edits, edited } from '#test/shared/tools/apiserver/kinds/objects/samples.ts'
import type { Send } from './api.ts'
import { withoutNewerDefaults } from './newer.ts'
import { SERVER_MINOR } from './version.ts'

interface ObjectAnswer {
  code: number
  message: string
  warnings: readonly string[]
  object: JsonObject | null
}

/** What is drawn anew for each request. */
const DRAWN = [
  /[0-9a-f]{8}-[-0-9a-f]{27}/g,
  /\d{4}-\d\d-\d\dT[\d:]{8}Z/g,
  /\b10\.0\.0\.\d+/g,
  /(?<=[nN]odePort":)\d+/g,
  /(?<=drawn-|kube-api-access-)\w{5}/g,
]

/** Where the API server prints its internal Go types or a library's error, and the chain has words of its own. */
const OWN_WORDS = [
  /(?<=(previously negative\)|bound claims|may not be changed|after creation)\n).*/gs,
  /(?<=spec\.template: Invalid value: ).*?(?=: field is immutable)/g,
  /(?<=spec\.versions: Invalid value: ).*?(?=: must )/g,
  // Go tells a map that was sent empty from a missing one. A decoded object does not.
  /(?<=(labels|nodeSelector|capacity): \w+ value: )(\{\}|null)/g,
  /(?<=<secret contents redacted>": ).*/g,
]

/**
 * The chain has the words of the version that its types are from. Later versions reword, reorder
 * and merge the errors of validation, so there only the refusal itself is compared.
 */
const isReworded = (code: number) => code === 422 && SERVER_MINOR > TYPES_MINOR

/** A CRD's rule may fail with a warning, in which later versions print the value for its type. */
const REWORDED_WARNINGS = SERVER_MINOR > TYPES_MINOR ? [/(?<=Invalid value: ).*?(?=: )/] : []

function comparable({ code, message, warnings, object }: ObjectAnswer): ObjectAnswer {
  const blanked = (text: string, patterns: RegExp[]) =>
    patterns.reduce((rest, each) => rest.replace(each, '0'), text)
  const kept =
    code < 300
      ? withMetadata(object!, { managedFields: undefined, resourceVersion: undefined })
      : null
  return JSON.parse(
    blanked(
      JSON.stringify({
        code,
        message: isReworded(code) ? '' : blanked(message, OWN_WORDS),
        warnings: warnings.map((text) => blanked(text, REWORDED_WARNINGS)),
        object: kept,
      }),
      DRAWN,
    ),
  )
}

/** An API server and a chain that know the same CRDs, and answer the same dry runs. */
export async function twins(send: Send, definitions: readonly JsonObject[]) {
  const loaded = await loadChain({
    objects: definitions.map((object) => ({ object })),
    minor: SERVER_MINOR,
  })
  if (!loaded.ok) throw new Error(loaded.errors[0]?.message)
  const { chain } = loaded
  const resourceOf = ({ apiVersion, kind }: JsonObject) =>
    chain.cluster.catalog.resourceOf(`${apiVersion}`, `${kind}`)!
  const urlOf = (object: JsonObject, ...rest: string[]) => {
    const { gvr, isNamespaced } = resourceOf(object)
    const parts = [
      gvr.group ? '/apis' : '/api',
      object.apiVersion,
      isNamespaced && 'namespaces/default',
      gvr.resource,
    ]
    return [...parts, ...rest].filter(Boolean).join('/')
  }
  const fetched = async (...request: Parameters<Send>): Promise<JsonObject> => {
    const { code, text } = await send(...request)
    if (code >= 300) throw new Error(text)
    return withoutNewerDefaults(JSON.parse(text))
  }

  async function both(url: string, object: JsonObject, stored?: JsonObject, subresource = '') {
    const { code, text, warnings } = await send(
      stored ? 'PUT' : 'POST',
      `${url}?dryRun=All`,
      object,
    )
    const body = JSON.parse(text)
    const request = { resource: resourceOf(stored ?? object).gvr, subresource, object, stored }
    const result = await chain.admit(
      { ...request, operation: stored ? 'UPDATE' : 'CREATE', user: ADMIN, dryRun: true },
      { answer: createScriptedClient({}), startedAt: Date.now(), random: Math.random },
    )
    return {
      real: comparable({
        code,
        message: code < 300 ? '' : body.message,
        warnings,
        object: withoutNewerDefaults(body),
      }),
      simulated: comparable({ ...result, ...result.status }),
      isUndecided: result.verdict === 'undecided',
    }
  }

  return {
    async store(object: JsonObject) {
      const stored = await fetched('POST', urlOf(object), object)
      if (object.kind !== 'CustomResourceDefinition') return stored
      // The API server goes on writing the status of a new CRD.
      const read = () => fetched('GET', urlOf(object, getName(object)))
      while (!JSON.stringify(await read()).includes('InitialNamesAccepted')) await sleep(50)
      return stored
    },
    create: (object: JsonObject) => both(urlOf(object), object),
    /** Edits the stored object that has this one's name, in this one's version. */
    async update(like: JsonObject, edits: Edits, subresource = '') {
      const url = urlOf(like, getName(like), subresource)
      const read = () => fetched('GET', urlOf(like, getName(like)))
      for (;;) {
        const stored = await read()
        const current = subresource === 'scale' ? await fetched('GET', url) : stored
        const answers = await both(url, edited(current, edits), stored, subresource)
        // The API server's own controllers write the status of some kinds, such as FlowSchemas.
        if (answers.real.code !== 409 || isJsonEqual(stored, await read())) return answers
      }
    },
  }
}
