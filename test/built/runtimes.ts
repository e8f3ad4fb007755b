import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll } from 'vitest'
import type { Functions, Runtime, Surroundings } from '#test/fakes/runtime.ts'
import { PLATFORMS, type Platform } from './platforms.ts'
import { fetchAt, startRelay } from './relay.ts'
import { buildTemplate, type Template } from './template.ts'

/** Requests after which a line that is still not in the log is not expected any more. */
const MAX_NUDGES = 500

/** Each platform as a runtime, for the tests of one file: a deployment runs in its bundles, by the real clock. */
export async function createRuntimes(): Promise<Readonly<Record<string, Runtime>>> {
  const scratch = await mkdtemp(path.join(tmpdir(), 'countersign-built-'))
  afterAll(() => rm(scratch, { recursive: true }))
  return Object.fromEntries(
    Object.entries(PLATFORMS).map(([name, platform]) => [name, runtimeOf(platform, scratch)]),
  )
}

function runtimeOf(platform: Platform, scratch: string): Runtime {
  let template: Promise<Template> | undefined
  return {
    now: Date.now,
    async start(deployment, surroundings) {
      template ??= buildTemplate(platform.bundles, path.join(scratch, 'template'))
      const outDir = await mkdtemp(path.join(scratch, 'case-'))
      await (await template)(deployment, outDir)
      return deploy(platform, outDir, surroundings)
    },
  }
}

/** The bundles of a folder on a platform, behind TLS as an API server wants them. */
export async function deploy(
  platform: Platform,
  outDir: string,
  surroundings: Surroundings,
): Promise<Functions> {
  const { urls, lines, parts } = await platform.run(outDir, surroundings)
  const mutate = await startRelay(fetchAt(urls.mutate), surroundings.tls)
  const validate = await startRelay(fetchAt(urls.validate), surroundings.tls)
  return {
    origins: {
      mutate: `https://127.0.0.1:${mutate.port}`,
      validate: `https://127.0.0.1:${validate.port}`,
    },
    async logged(isAwaited) {
      // Lambda freezes what is left to do after an answer until the next request.
      for (let nudges = 0; nudges < MAX_NUDGES && !isAwaited(lines()); nudges++) {
        for (const url of Object.values(urls)) await (await fetch(`${url}/livez`)).text()
      }
      return lines()
    },
    async close() {
      await Promise.all([mutate, validate, ...parts].map((part) => part.close()))
    },
  }
}
