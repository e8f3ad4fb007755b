import { Program } from '../cel/run/program.ts'
import type { Budget } from '../cel/types.ts'
import { AdmissionError } from '../errors.ts'
import { getPodTemplate, listImageVolumes } from '../image/extract.ts'
import { withoutDigest } from '../image/pin.ts'
import { parseReference } from '../image/reference.ts'
import { plainSpellings, spellings } from '../image/spelling.ts'
import { CEL_POLICY_COST } from '../limits/cel.ts'
import { MAX_IMAGES, MAX_REFERENCE_CHARS } from '../limits/review.ts'
import { type Glob, isAboutDigests } from './glob.ts'
import type { ImageLists, PreparedPolicy } from './prepare.ts'
import { type RequestView, remember } from './request-view.ts'
import type { ImagesResult, PlannedExpression } from './types.ts'
import { hideDigests } from './written-names.ts'

/** Whether an image matches a policy's `matchImageReferences`. */
export type ImageMatch = { status: 'ok'; matched: boolean } | { status: 'error'; message: string }

/**
 * The matched images of a request: the containers of a Pod template and the policy's own
 * extractors, filtered by `matchImageReferences`. A policy's extractor replaces a built-in one of
 * the same name.
 */
export function getImages(prepared: PreparedPolicy, view: RequestView): ImagesResult {
  return remember(prepared, view, 'images', () => collect(prepared, view))
}

/**
 * Whether an image matches `matchImageReferences`. Globs are tried on all its spellings and
 * expressions on its plain ones, so that writing `GHCR.IO` or `:443` evades nothing and pinning
 * does not change the match. Matching more only verifies more, so a string too long to be a
 * reference always matches.
 */
export function matchesImage(
  prepared: PreparedPolicy,
  view: RequestView,
  image: string,
): ImageMatch {
  const { references } = prepared
  if (references.length === 0 || image.length > MAX_REFERENCE_CHARS) return MATCHED
  return remember(references, view, image, () => match(prepared, view, image))
}

/** True unless the policy certainly does not match the image. */
export function mayMatchImage(prepared: PreparedPolicy, view: RequestView, image: string): boolean {
  const match = matchesImage(prepared, view, image)
  return match.status === 'error' || match.matched
}

const MATCHED: ImageMatch = { status: 'ok', matched: true }

/** Memo owners for results that all policies share. */
const SPELLINGS = {}
const PLAIN_SPELLINGS = {}
const DIGESTS = {}

/** Whether an image is pinned, or why it is no reference. */
export function hasDigest(view: RequestView, image: string): boolean | AdmissionError {
  return remember(DIGESTS, view, image, () => {
    try {
      return parseReference(image).digest !== undefined
    } catch (error) {
      if (error instanceof AdmissionError) return error
      throw error
    }
  })
}

function collect(prepared: PreparedPolicy, view: RequestView): ImagesResult {
  if (view.extraction.status === 'error') return view.extraction
  const found: Record<string, readonly string[]> = { ...view.extraction.found.map }
  const budget = budgetOf(prepared, view)
  for (const { name, program, isBuiltIn } of prepared.extractors) {
    if (isBuiltIn) {
      // The list exists where those of the containers do. In another kind, `volumes` may mean anything.
      if ('containers' in view.extraction.found.map) found[name] = listImageVolumes(view.request)
      continue
    }
    const result = extract(program, view, budget)
    if (result.kind === 'error') {
      const message = `failed to evaluate images.${name}: ${result.message}`
      return { status: 'error', message, fault: result.fault }
    }
    if (!isStrings(result.value)) {
      return { status: 'error', message: `images.${name} is not a list of strings` }
    }
    found[name] = result.value
  }
  const count = Object.values(found).reduce((sum, images) => sum + images.length, 0)
  return count > MAX_IMAGES
    ? { status: 'error', message: `${count} images; the limit is ${MAX_IMAGES}` }
    : filter(prepared, view, prepared.debug?.selectImages(found, view) ?? found)
}

/** An extractor selects among the names that the sender wrote, and gives the images that run. */
function extract(program: PlannedExpression, view: RequestView, budget: Budget) {
  const added = view.request.addedDigests ?? []
  const written = program.evaluate(hideDigests(view, added).activation, { budget })
  if (added.length === 0 || written.kind === 'error' || !isStrings(written.value)) return written
  const result = program.evaluate(view.activation, { budget })
  const pinned = result.kind === 'value' && isStrings(result.value) ? result.value : []
  const names = written.value
  const isNamed = (image: string, name: string) => name === image || name === withoutDigest(image)
  // One name can stand for a pinned image in one field, and for a tag in another.
  const kept = pinned.filter((image) => names.some((name) => isNamed(image, name)))
  const lost = names
    .filter((name) => !kept.some((image) => isNamed(image, name)))
    .map((name) => added.find((image) => isNamed(image, name)) ?? name)
  return { ...written, value: [...kept, ...lost] }
}

function filter(prepared: PreparedPolicy, view: RequestView, found: ImageLists): ImagesResult {
  const map: Record<string, string[]> = Object.create(null)
  const all = new Set<string>()
  for (const [name, images] of Object.entries(found)) {
    const kept: string[] = []
    for (const image of images) {
      if (isLeftBlank(image, prepared, view)) continue
      const result = matchesImage(prepared, view, image)
      if (result.status === 'error') return result
      if (!result.matched) continue
      kept.push(image)
      all.add(image)
    }
    map[name] = kept
  }
  return { status: 'ok', map, all: [...all] }
}

/**
 * True for the blank that a template has until a controller writes its image, as OpenShift's triggers
 * do. The API server refuses a Pod with it, and the update that fills it in is evaluated.
 */
function isLeftBlank(image: string, { policy }: PreparedPolicy, { request }: RequestView): boolean {
  if (image.trim() !== '') return false
  return policy.autogen === 'extract' || getPodTemplate(request) !== undefined
}

/** One reference that matches is enough; an error counts only when none does. */
function match(prepared: PreparedPolicy, view: RequestView, image: string): ImageMatch {
  let error: string | undefined
  for (const reference of prepared.references) {
    const result =
      reference instanceof Program
        ? matchesExpression(reference, view, image, budgetOf(prepared, view))
        : matchesGlob(reference, view, image)
    if (result === true) return MATCHED
    if (result !== false) error ??= result
  }
  return error === undefined
    ? { status: 'ok', matched: false }
    : { status: 'error', message: `failed to match image ${image}: ${error}` }
}

function matchesGlob(glob: Glob, view: RequestView, reference: string): boolean {
  const image = isAboutDigests(glob.pattern) ? reference : withoutDigest(reference)
  // Most images match as they are written, which saves making their spellings.
  if (glob.matches(image)) return true
  // In a glob such as `*:*-dev*`, the colon is a tag's, and must not find the port that a spelling adds.
  const isAboutTags = /^\*:(?!.*(\/|443))/.test(glob.pattern)
  return remember(SPELLINGS, view, image, () => spellings(image)).some(
    (text) => !(isAboutTags && text.includes(':443/')) && glob.matches(text),
  )
}

/** A string is the error of the expression. */
function matchesExpression(
  program: Program,
  view: RequestView,
  image: string,
  budget: Budget,
): boolean | string {
  let error: string | undefined
  for (const ref of remember(PLAIN_SPELLINGS, view, image, () => plainSpellings(image))) {
    const result = program.evaluate({ ref }, { budget })
    if (result.kind === 'error') error ??= result.message
    else if (result.value === true) return true
  }
  return error ?? false
}

function isStrings(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string')
}

/** Everything that finds and matches the images of one request for one policy draws from one budget. */
function budgetOf(prepared: PreparedPolicy, view: RequestView): Budget {
  return remember(prepared, view, 'budget', () => ({ limit: CEL_POLICY_COST, spent: 0 }))
}
