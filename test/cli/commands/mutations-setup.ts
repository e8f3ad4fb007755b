import { mutatingPolicy, setTeam } from '#test/shared/tools/scan/mutations.ts'

export const ADD = mutatingPolicy('add', setTeam())
