import { Command, Option, type ParseOptionsResult } from 'commander'

const FLAG = '--plain-http'

/** The value of a `--plain-http` without hosts. */
const OF_THE_IMAGES = '*'

/** A word that can only be a host. `registry:5000` could be an image and its tag. */
export function isHostOnly(word: string): boolean {
  return /^(localhost|[^/:@]*\.[^/:@]*|\[[\da-f:]+\])(:\d+)?$/i.test(word)
}

/** The `--plain-http` option of a `PlainHttpCommand`. */
export function plainHttpOption(): Option {
  return new Option(
    `${FLAG} [host...]`,
    'registries to reach without TLS (without hosts: those of the images)',
  )
}

/** The hosts that `--plain-http` stands for, where `implied` are those of the command's images. */
export function plainHosts(
  given: readonly string[] | undefined,
  implied: readonly string[],
): string[] {
  return (given ?? []).flatMap((host) => (host === OF_THE_IMAGES ? implied : host.toLowerCase()))
}

/** A command in which `--plain-http` takes the hosts that follow it, and leaves an image alone. */
export class PlainHttpCommand extends Command {
  override parseOptions(args: string[]): ParseOptionsResult {
    const isHost = (word = '-') => !word.startsWith('-') && isHostOnly(word)
    let isInList = false
    const words = args.flatMap((word, index) => {
      if (isInList && isHost(word)) return `${FLAG}=${word}`
      isInList = word === FLAG
      if (!isInList) return word
      return isHost(args[index + 1]) ? [] : `${FLAG}=${OF_THE_IMAGES}`
    })
    return super.parseOptions(words)
  }
}
