/** These commands run until a restart, which may come long after the next install. */
export const SERVER_COMMANDS: readonly string[] = ['serve', 'controller']
