import { readFileSync } from 'node:fs'
import { expect } from 'vitest'
import { parse } from 'yaml'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import type { Project } from './project.ts'

/** The code blocks of one language under a heading of a page in docs/guides. Throws if there are none. */
export function readBlocks(page: string, heading: string, language: string): [string, ...string[]] {
  const blocks = readSection(page, heading).matchAll(/```(\w+)\n(.*?)```/gs)
  const [first, ...rest] = [...blocks].flatMap(([, kind, code = '']) =>
    kind === language ? code : [],
  )
  if (first === undefined) throw new Error(`${page} has no ${language} under "${heading}"`)
  return [first, ...rest]
}

/** The text under a heading of a page in docs/guides. */
export function readSection(page: string, heading: string): string {
  const text = readFileSync(new URL(`../../../docs/guides/${page}`, import.meta.url), 'utf8')
  return text.split(/^##+ /m).find((each) => each.startsWith(`${heading}\n`)) ?? ''
}

const BY_ANNOTATION = ['operations.md', 'Let one Pod in by annotation'] as const

/** An exception of the manual, as somebody writes it whose project has no default deny. */
export function readException(page: string, heading: string): string {
  return readBlocks(page, heading, 'yaml')[0].replace(/ +- name: default-deny\n.*\n/, '')
}

/** The runbook's break-glass exception, for the policy `signed`. */
export function readBreakGlassException(): object {
  return parse(readException(...BY_ANNOTATION).replace('signed-images', 'signed'))
}

/** The runbook's command that starts an annotated Pod, with this image. */
export function readBreakGlassCommand(image: string): string {
  return readBlocks(...BY_ANNOTATION, 'sh')[0].replace(/--image \S+/, `--image ${image}`)
}

/** Follows a page in docs/guides. `names` maps the page's clusters and hosts to those of the test. */
export function openGuide(project: Project, page: string, names: Record<string, string> = {}) {
  let markdown = readPage(`docs/guides/${page}`)
  for (const [shown, real] of Object.entries(names)) markdown = markdown.replaceAll(shown, real)

  /** Runs the first block under a heading or that of `index`, expects the output that the page shows, and returns it. */
  return async (heading: string, { exitCode = 0, image = '', index = 0 } = {}): Promise<string> => {
    const { text, output } = blockUnder(markdown, heading, index)
    const { code, stdout } = await project.shell(
      `exec 2>&1\nexport COSIGN_PASSWORD= IMAGE=${image}\n${text}`,
    )
    expect(code, text + stdout).toBe(exitCode)
    if (output !== undefined) expect(stdout, text).toMatch(output)
    return stdout
  }
}
