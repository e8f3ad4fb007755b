import { type Command, Option } from 'commander'

/** An option that was released under another name. Both names set the property of the former one. */
export class RenamedOption extends Option {
  readonly former: Option

  constructor(flags: string, description: string, { from }: { from: string }) {
    super(flags, description)
    this.former = new Option(flags.replace(/^.*--[\w-]+/, from)).hideHelp()
  }

  override attributeName(): string {
    return this.former.attributeName()
  }
}

/** Lets a command take the former names of its options, which help and completion do not list. */
export function addFormerSpellings(command: Command): void {
  const renamed = command.options.filter((option) => option instanceof RenamedOption)
  for (const { former, parseArg } of renamed) {
    command.addOption(parseArg === undefined ? former : former.argParser(parseArg))
  }
}
