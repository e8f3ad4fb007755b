import path from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { badInput, throwIfErrors } from '#cli/common/errors.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { joinField } from '#cli/common/output/print.ts'
import { escapeOutput } from '#cli/common/output/terminal.ts'
import { findConfigIn } from '#cli/config/default-path.ts'
import { refuseOverwrite } from '#cli/files/overwrite.ts'
import { writeWhole } from '#cli/files/write.ts'
import { withPolicies } from '#cli/pages/trace/policies.ts'
import { AdmissionError } from '#shared/errors.ts'
import {
  createScriptedClient,
  type ScriptedAnswer,
} from '#shared/tools/apiserver/answers/scripted.ts'
import type { ClusterState } from '#shared/tools/apiserver/context.ts'
import { getOverallVerdict, toSimulationData } from '#shared/tools/apiserver/display/data.ts'
import { formatYaml } from '#shared/tools/apiserver/display/yaml.ts'
import { simulate } from '#shared/tools/apiserver/input/simulate.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { escapeLines } from '#shared/tools/reports/terminal/printer.ts'
import { getVersionNotes, parseMinor } from '#shared/tools/webhook/version.ts'
import { jsonText } from './data.ts'
import { readGiven } from './files.ts'
import { findHooks, parseOwnRoute } from './hooks.ts'
import { createWebhookNetwork, type WebhookNetwork } from './network.ts'
import type { SimulateOptions, SimulateSession } from './options.ts'
import { startFunctions } from './own/functions.ts'
import { withoutKyvernoDocuments } from './own/policies.ts'
import { readProject, type SimulatedProject } from './own/project.ts'
import { formatRecording } from './record.ts'
import { redact } from './redact.ts'
import { readRequestSettings } from './request.ts'
import { readScripts } from './scripts.ts'
import { SecretMasker } from './secret-masker.ts'
import { formatSimulation } from './text/report.ts'

const EXIT_CODES = { admitted: 0, refused: 1, undecided: 2 } as const

export async function runSimulation(io: Io, options: SimulateOptions): Promise<ExitCode> {
  const session: SimulateSession = { io, options, notes: new Set(), masker: new SecretMasker() }
  try {
    const { simulations, errors, unsubmitted } = await play(session)
    // An unknown kind may be due to a CRD that was refused, so refusals are still shown.
    const verdict = getOverallVerdict(simulations)
    if (errors.length === 0 || verdict === 'refused')
      await report(simulations, unsubmitted, session)
    throwIfErrors(errors)
    return EXIT_CODES[verdict]
  } catch (thrown) {
    throw thrown instanceof AdmissionError ? redactError(thrown, session.masker) : thrown
  }
}

async function play(session: SimulateSession) {
  const { io, options, notes, masker } = session
  const { given, inputs, unsubmitted } = await readGiven(io, options, notes)
  masker.learn(Object.values(given).flat())
  const settings = await readRequestSettings(io, options)
  const project = await readProject([...given.cluster, ...given.manifests], session)
  await protectInputs(options, inputs, project)
  const version = options.kubernetes ?? project?.cluster.kubernetes
  const minor = parseMinor(version)
  for (const note of getVersionNotes(version)) notes.add(note)
  const { manifests, old, cluster: held } = withoutKyvernoDocuments(given)
  const cluster = [...held, ...(project?.configurations ?? [])]
  const hooks = findHooks([...cluster, ...old, ...manifests])
  const scripts = await readScripts(io, options, hooks)
  const network = await createWebhookNetwork(options, hooks, notes)
  const own = project && (await startFunctions(project, session))
  if (cluster.length === 0 && manifests.length === 1)
    notes.add('no project and no cluster objects were given, so only the built-in checks ran')
  const onRequest = async (state: ClusterState) => {
    if (await isInterrupted(io.signal)) throw badInput('interrupted')
    network.use(state)
    own?.lookups.use(state)
  }
  const answer = untilAborted(createWebhookClient(scripts, own?.answer, network), io.signal)
  io.signal.addEventListener('abort', network.close)
  try {
    const input = { ...settings, manifests, old, cluster, minor, onRequest }
    const played = await simulate(input, { answer, startedAt: Date.now(), random: Math.random })
    if (io.signal.aborted) throw badInput('interrupted')
    const policies = project?.deployment.policies ?? []
    return {
      ...played,
      unsubmitted,
      simulations: played.simulations.map((each) => withPolicies(each, policies)),
    }
  } finally {
    network.close()
    own?.close()
  }
}

function protectInputs(
  { html, record, config = findConfigIn('.')?.file }: SimulateOptions,
  inputs: readonly string[],
  project: SimulatedProject | undefined,
): Promise<void> {
  const policies = project?.deployment.policies.map(({ source }) => source.replace(/:\d+$/, ''))
  const absolute = (files: (string | undefined)[]) =>
    files.flatMap((file) => (file ? path.resolve(file) : []))
  return refuseOverwrite(
    absolute([html, record]),
    absolute([...inputs, config, ...(policies ?? [])]),
  )
}

/** The most specific wins: an answer by name, a `--forward`, our functions, `*`, the webhook's URL. */
function createWebhookClient(
  { '*': others = [], ...named }: Record<string, ScriptedAnswer[]>,
  own: WebhookClient | undefined,
  network: WebhookNetwork,
): WebhookClient {
  const rest = createScriptedClient({ '*': others }, network.answer)
  return createScriptedClient(named, (call) => {
    if (network.isForwarded(call)) return network.answer(call)
    return own && parseOwnRoute(call.url) ? own(call) : rest(call)
  })
}

function untilAborted(answer: WebhookClient, signal: AbortSignal): WebhookClient {
  return async (call) =>
    (await isInterrupted(signal)) ? { by: 'nobody', type: 'timeout' } : answer(call)
}

/** Signals are handled only between turns of the event loop, and the chain never yields. */
async function isInterrupted(signal: AbortSignal): Promise<boolean> {
  await nextTurn()
  return signal.aborted
}

async function report(
  simulations: readonly Simulation[],
  unsubmitted: number,
  session: SimulateSession,
): Promise<void> {
  const { io, options, masker } = session
  const { output, html, record, verbose = false, complete: isComplete = false } = options
  const notes = [...session.notes]
  const shown = simulations.map((each) => redact(each, masker))
  await writeWhole([
    ...(html === undefined ? [] : [{ file: html, content: await renderPage(shown, notes) }]),
    ...(record === undefined
      ? []
      : [{ file: record, content: formatRecording(simulations, masker) }]),
  ])
  const printed =
    output === 'text'
      ? formatSimulation(shown, notes, {
          hasColor: io.colors.isColorSupported,
          columns: io.columns,
          isVerbose: verbose,
          unsubmitted,
          isComplete,
        })
      : (output === 'json' ? jsonText : formatYaml)(toSimulationData(shown, notes))
  io.out(escapeOutput(io, printed))
}

async function renderPage(
  simulations: readonly Simulation[],
  notes: readonly string[],
): Promise<string> {
  const { renderTracePage } = await import('#cli/common/html/trace-page.ts')
  return renderTracePage(
    simulations.map(({ result, ...rest }) => ({
      ...rest,
      result: { ...result, assumptions: [...result.assumptions, ...notes] },
    })),
  )
}

/** Error messages can quote the input, so they are masked too. */
function redactError(
  { code, message, errors }: AdmissionError,
  masker: SecretMasker,
): AdmissionError {
  const mask = masker.maskOfAll()
  const shown = (text: string) => escapeLines(mask.ownText(text))
  return new AdmissionError(code, escapeLines(message), {
    errors: errors.map(joinField).map((error) => ({
      path: escapeLines(error.path),
      message: shown(error.message),
    })),
  })
}
