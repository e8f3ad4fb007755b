import type { ErrorCode, YAMLError } from 'yaml'
import { MAX_DOCUMENT_VALUES } from '../limits/inputs.ts'
import { MAX_LISTED_ERRORS } from '../limits/review.ts'
import { findLookalikes } from './lookalikes.ts'
import type { Repeats } from './parts.ts'
import { getProblems, parseNodes, readNodes, type YamlError } from './reader.ts'
import { createNode, type SourceNode } from './source-node.ts'
import { survey, TAB_INDENTATION, type TextError, UNRENDERED_TEMPLATE } from './survey.ts'

const HELM_ACTION = /\{\{(?:- |\s*(?:\$?\.(?:Values|Release|Chart)|include|template|toYaml)\b)/
const TOO_DEEP = 'the document is nested too deeply'

/** For the library's messages that quote the text, which may be a Secret, or that help little. */
const MESSAGES: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: 'invalid escape sequence: double the backslash, or use single quotes',
  BAD_SCALAR_START: 'a value that starts with this character must be quoted',
  BLOCK_AS_IMPLICIT_KEY: 'a map cannot start here: check the indentation, or quote the value',
  RESOURCE_EXHAUSTION: TOO_DEEP,
  TAB_AS_INDENT: TAB_INDENTATION,
  TAG_RESOLVE_FAILED: 'unknown tag: a value that starts with ! must be quoted',
}

export interface ReadYaml {
  root: SourceNode
  comments: readonly number[]
  /** The keys that `any` has let through. */
  repeated?: readonly TextError[]
}

/** Reads any one document with the library, or says what is wrong with it. */
export function readUncommonYaml(
  text: string,
  repeats: Repeats = 'equal',
): ReadYaml | { errors: readonly TextError[] } {
  try {
    const comments = survey(text)
    if (!Array.isArray(comments)) return { errors: [comments] }
    const [document] = parseNodes(text)
    if (document === undefined) return { root: createNode(null, 0, 0), comments }
    // Later syntax errors mostly follow from the first.
    const [problem] = getProblems(document, text)
    if (problem !== undefined) return { errors: [syntaxError(problem, text)] }
    const { root, errors, repeated } = readNodes(document, MAX_DOCUMENT_VALUES, repeats)
    if (errors.length > 0) return { errors: toTextErrors(errors) }
    return {
      root,
      comments,
      ...(repeated.length > 0 && { repeated: toTextErrors(repeated) }),
    }
  } catch {
    // Each engine has its own error for an exhausted stack.
    return { errors: [{ message: TOO_DEEP, offset: 0 }] }
  }
}

function toTextErrors(errors: readonly YamlError[]): TextError[] {
  return errors
    .slice(0, MAX_LISTED_ERRORS)
    .map(({ message, node }) => ({ message, offset: node.range?.[0] ?? 0 }))
}

function syntaxError({ code, message, pos }: YAMLError, text: string): TextError {
  const offset = Math.min(pos[0], text.trimEnd().length)
  const start = text.lastIndexOf('\n', offset - 1) + 1
  const line = text.slice(start, text.indexOf('\n', offset))
  if (HELM_ACTION.test(line)) return { ...UNRENDERED_TEMPLATE, offset }
  const lookalike = findLookalikes(text).find((each) => each.offset >= start)
  if (lookalike !== undefined && lookalike.offset < start + line.length) {
    return { message: lookalike.message, offset: lookalike.offset }
  }
  if (/^ *\t/.test(line)) return { message: TAB_INDENTATION, offset }
  return { message: MESSAGES[code] ?? message.replace(/(?<=\w): .*/s, ''), offset }
}
