import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { createInterface } from 'node:readline'
import { CommandError } from '#cli/common/errors.ts'
import { getName, objectsAt, stringsAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, parseJson } from '#shared/json.ts'
import { withTimeout } from '#shared/timeout.ts'
import type { Job } from '../job.ts'
import { VersionDown } from '../rollout.ts'
import type { Place } from './place.ts'

/** The container of the chart's Pods, and the entry point of its image. */
export const CONTAINER = 'countersign'
const PROGRAM = '/opt/countersign/bin/countersign'

/** `serve` exits with this code for a flag that it does not know. kubectl's own failures end with 1. */
export const EXIT_BAD_INPUT = 2

/**
 * kubectl prints this if the command in the Pod exited with that code. The code alone is not
 * enough, because a crash of kubectl also exits with 2.
 */
const HAS_RUN = `command terminated with exit code ${EXIT_BAD_INPUT}`

/** How often a question is sent if `kubectl exec` fails, as it does when a Pod is replaced. */
const MAX_TRIES = 3

/** The time for one answer, milliseconds. It covers the start of a process, and the 30 seconds of a review. */
const ANSWER_TIMEOUT_MS = 90_000
/** A process without open questions ends after this time, milliseconds. */
const IDLE_MS = 200

/**
 * Sends one request of the check. Resolves to undefined if the Pod's image is too old for checks.
 */
export type AskPod = (question: JsonObject) => Promise<JsonObject | undefined>

class ExecFailed extends CommandError {}

interface Session {
  ask: AskPod
  isOpen: boolean
}

/**
 * Runs `serve --answer-checks` in a Pod with `kubectl exec`, so that the check uses that Pod's
 * files, variables, identity and network. Requests in quick succession share one process. `findPod`
 * is called again for each new process.
 */
export function connectToPod(
  job: Job,
  place: Place,
  findPod: () => Promise<JsonObject | undefined>,
): AskPod {
  let current: Promise<Session> | undefined
  const open = async (): Promise<Session> => {
    const pod = await findPod()
    if (pod === undefined) return { ask: async () => undefined, isOpen: false }
    const container = objectsAt(pod, 'spec', 'containers').find(({ name }) => name === CONTAINER)
    const command = [PROGRAM, ...stringsAt(container, 'args'), '--answer-checks']
    const exec = ['exec', getName(pod), `--container=${CONTAINER}`, '--stdin', ...place.kubectl]
    return toSession(job, getName(pod), job.tools.open('kubectl', [...exec, '--', ...command]))
  }
  const ask: AskPod = async (question) => {
    const known = current
    const session = await known?.catch(() => undefined)
    if (session?.isOpen) return session.ask(question)
    // Questions that come together share the process that the first of them has started.
    if (current === known || current === undefined) current = open()
    return (await current).ask(question)
  }
  return async (question) => {
    for (let tries = 1; ; tries++) {
      try {
        return await ask(question)
      } catch (thrown) {
        if (!(thrown instanceof ExecFailed) || tries === MAX_TRIES) throw thrown
      }
    }
  }
}

function toSession({ io }: Job, pod: string, child: ChildProcessWithoutNullStreams): Session {
  const waiting = new Map<unknown, (answer: JsonObject) => void>()
  let count = 0
  let idle: NodeJS.Timeout | undefined
  let errors = ''
  let hasAnswered = false
  const close = () => {
    session.isOpen = false
    child.stdin.end()
  }
  child.stdin.on('error', () => undefined)
  child.stderr.on('data', (chunk: Buffer) => {
    errors += chunk
  })
  createInterface({ input: child.stdout }).on('line', (line) => {
    const answer = readAnswer(line)
    hasAnswered ||= waiting.has(answer.id)
    waiting.get(answer.id)?.(answer)
  })
  const ended = new Promise<number | null>((resolve) => {
    child.on('error', () => resolve(null)).on('close', resolve)
  }).finally(close)
  const withoutAnswer = async () => {
    const isRefused = (await ended) === EXIT_BAD_INPUT && errors.includes(HAS_RUN)
    if (isRefused && !hasAnswered) return undefined
    throw new ExecFailed(`kubectl exec in Pod ${pod} failed: ${errors.trim()}`)
  }
  const session: Session = {
    isOpen: true,
    async ask(question) {
      clearTimeout(idle)
      const id = count++
      const answered = new Promise<JsonObject>((resolve) => waiting.set(id, resolve))
      child.stdin.write(`${JSON.stringify({ id, ...question })}\n`)
      const giveUp = () => {
        child.kill()
        return new CommandError(`Pod ${pod} has not answered in ${ANSWER_TIMEOUT_MS / 1000} s`)
      }
      try {
        const either = () => Promise.race([answered, withoutAnswer()])
        const answer = await withTimeout(io.signal, ANSWER_TIMEOUT_MS, pod, either, giveUp)
        if (typeof answer?.error === 'string')
          throw new VersionDown(`the server fails: ${answer.error}`)
        return answer
      } finally {
        waiting.delete(id)
        if (waiting.size === 0) idle = setTimeout(close, IDLE_MS)
      }
    },
  }
  return session
}

/**
 * Parses a line of output, and ignores one that is not JSON: an agent in the image may print lines
 * of its own.
 */
function readAnswer(line: string): JsonObject {
  try {
    const value = parseJson(line)
    return isJsonObject(value) ? value : {}
  } catch {
    return {}
  }
}
