export const no = (fields: object = {}) => ({ expression: 'object == null', ...fields })

export const yes = { expression: 'object != null' }

export const broken = { expression: 'object.nothing == 1' }
