import { describe, expect, test } from 'vitest'
import { load, policyDocument, said } from '../../documents.ts'

describe('expressions', () => {
  test.each<{ name: string; spec: object }>([
    {
      name: 'a match condition sees the request',
      spec: {
        matchConditions: [
          {
            name: 'a',
            expression:
              'request.operation == "CREATE" && request.userInfo.username != "x" && has(object.metadata) && oldObject == null',
          },
        ],
      },
    },
    {
      name: 'a reference expression sees ref and the parsing functions',
      spec: {
        matchImageReferences: [
          { expression: 'parseImageReference(ref).registry() == "a.test" && isImage(ref)' },
        ],
      },
    },
    {
      name: 'an extractor may be a list of strings',
      spec: { images: [{ name: 'x', expression: '["a"]' }] },
    },
    {
      name: 'an extractor may be dyn',
      spec: { images: [{ name: 'x', expression: 'object.spec.images' }] },
    },
    {
      name: 'an extractor may be a list of dyn',
      spec: { images: [{ name: 'x', expression: '[object.spec.image]' }] },
    },
    {
      name: 'variables see images, attestors and the variables before them',
      spec: {
        variables: [
          { name: 'a', expression: 'images.containers' },
          {
            name: 'b',
            expression: 'variables.a.map(i, verifyImageSignatures(i, [attestors.release]))',
          },
        ],
        validations: [{ expression: 'variables.b.all(n, n > 0)' }],
      },
    },
    {
      name: 'every image function has its type',
      spec: {
        validations: [
          {
            expression:
              'parseImageReference("a").containsDigest() || image("a").tag() == image("a").digest() || image("a").repository() == image("a").identifier() || getImageData("a").config == image.GetMetadata("a").config || image.getMetadata("a") == null',
          },
        ],
      },
    },
    {
      name: 'a variable of an image keeps its type',
      spec: {
        variables: [{ name: 'r', expression: 'parseImageReference("a")' }],
        validations: [{ expression: 'variables.r.registry() == "x"' }],
      },
    },
    {
      name: 'an extractor is optional to expressions',
      spec: {
        validations: [{ expression: 'images.?ephemeralContainers.orValue([]).size() == 0' }],
      },
    },
    {
      name: 'an audit annotation may be null',
      spec: { auditAnnotations: [{ key: 'a', valueExpression: 'null' }] },
    },
    {
      name: 'a name bound in the expression is not the unsupported one',
      spec: { validations: [{ expression: '["a"].all(resource, resource == "a")' }] },
    },
    {
      name: 'the namespace, and what is outside, may be asked about once the images are known',
      spec: {
        matchConditions: [{ name: 'a', expression: 'namespaceObject.metadata.name != "a"' }],
        validations: [
          { expression: 'resource.get("v1", "configmaps", "a", "b").x == 1' },
          { expression: 'http.Get("https://a.test").x == 1' },
          { expression: 'yaml.parse("1") == 1' },
          { expression: 'time.now() > timestamp("2026-01-01T00:00:00Z")' },
        ],
      },
    },
    {
      name: 'presence of an undeclared attestor may be asked',
      spec: { validations: [{ expression: '!has(attestors.nobody)' }] },
    },
  ])('$name', async ({ spec }) => {
    expect((await load([policyDocument(spec)])).errors).toEqual([])
  })

  const at = (path: string, code: string, message: string) => [{ path, code, message }]
  const validation = (expression: string) => ({ validations: [{ expression }] })
  const EXPRESSION = 'spec.validations[0].expression'
  const UNDECLARED = 'attestation "sbom" is not declared in spec.attestations'

  test.each<{ name: string; spec: object; is: ReturnType<typeof at> }>([
    {
      name: 'a match condition must be a bool',
      spec: { matchConditions: [{ name: 'a', expression: 'object.spec.x' }] },
      is: at(
        'spec.matchConditions[0].expression',
        'CEL_CHECK',
        'must evaluate to bool but got dyn (at 1:1 of the expression)',
      ),
    },
    {
      name: 'a validation must be a bool',
      spec: validation('1'),
      is: at(
        EXPRESSION,
        'CEL_CHECK',
        'must evaluate to bool but got int (at 1:1 of the expression)',
      ),
    },
    {
      name: 'a message must be a string',
      spec: { validations: [{ expression: 'true', messageExpression: '1' }] },
      is: at(
        'spec.validations[0].messageExpression',
        'CEL_CHECK',
        'must evaluate to string but got int (at 1:1 of the expression)',
      ),
    },
    {
      name: 'an audit annotation must be a string or null',
      spec: { auditAnnotations: [{ key: 'a', valueExpression: 'true' }] },
      is: at(
        'spec.auditAnnotations[0].valueExpression',
        'CEL_CHECK',
        'must evaluate to one of [string null_type] but got bool (at 1:1 of the expression)',
      ),
    },
    {
      name: 'an extractor must be a list of strings',
      spec: { images: [{ name: 'a', expression: '"x"' }] },
      is: at(
        'spec.images[0].expression',
        'CEL_CHECK',
        'must evaluate to one of [list(string) list(dyn) dyn] but got string (at 1:1 of the expression)',
      ),
    },
    {
      name: 'an extractor is no list of numbers',
      spec: { images: [{ name: 'a', expression: '[1]' }] },
      is: at(
        'spec.images[0].expression',
        'CEL_CHECK',
        'must evaluate to one of [list(string) list(dyn) dyn] but got list(int) (at 1:1 of the expression)',
      ),
    },
    {
      name: 'a reference expression must be a bool',
      spec: { matchImageReferences: [{ expression: 'ref' }] },
      is: at(
        'spec.matchImageReferences[0].expression',
        'CEL_CHECK',
        'must evaluate to bool but got string (at 1:1 of the expression)',
      ),
    },
    {
      name: 'a reference expression sees no object',
      spec: { matchImageReferences: [{ expression: 'object == null' }] },
      is: at(
        'spec.matchImageReferences[0].expression',
        'CEL_CHECK',
        "undeclared reference to 'object' (in container '') (at 1:1 of the expression)",
      ),
    },
    {
      name: 'a match condition sees no variables',
      spec: {
        variables: [{ name: 'a', expression: 'true' }],
        matchConditions: [{ name: 'a', expression: 'variables.a' }],
      },
      is: at(
        'spec.matchConditions[0].expression',
        'CEL_CHECK',
        "undeclared reference to 'variables' (in container '') (at 1:1 of the expression)",
      ),
    },
    {
      name: 'a match condition sees no images',
      spec: { matchConditions: [{ name: 'a', expression: 'size(images) > 0' }] },
      is: at(
        'spec.matchConditions[0].expression',
        'CEL_CHECK',
        "undeclared reference to 'images' (in container '') (at 1:6 of the expression)",
      ),
    },
    {
      name: 'a match condition cannot verify',
      spec: { matchConditions: [{ name: 'a', expression: 'verifyImageSignatures("a", []) > 0' }] },
      is: at(
        'spec.matchConditions[0].expression',
        'CEL_CHECK',
        "undeclared reference to 'verifyImageSignatures' (in container '') (at 1:22 of the expression)",
      ),
    },
    {
      name: 'an extractor sees no variables',
      spec: {
        variables: [{ name: 'a', expression: '["x"]' }],
        images: [{ name: 'a', expression: 'variables.a' }],
      },
      is: at(
        'spec.images[0].expression',
        'CEL_CHECK',
        "undeclared reference to 'variables' (in container '') (at 1:1 of the expression)",
      ),
    },
    {
      name: 'a variable sees no later one',
      spec: {
        variables: [
          { name: 'a', expression: 'variables.b' },
          { name: 'b', expression: '1' },
        ],
      },
      is: at(
        'spec.variables[0].expression',
        'CEL_CHECK',
        'variable "b" is defined later, and a variable can use only the variables before it',
      ),
    },
    {
      name: 'a variable sees no later one, however it is written',
      spec: {
        variables: [
          { name: 'a', expression: 'variables["b"]' },
          { name: 'b', expression: '1' },
        ],
      },
      is: at(
        'spec.variables[0].expression',
        'CEL_CHECK',
        'variable "b" is defined later, and a variable can use only the variables before it',
      ),
    },
    {
      name: 'a variable cannot need itself',
      spec: { variables: [{ name: 'a', expression: '[1].all(i, variables.a)' }] },
      is: at('spec.variables[0].expression', 'CEL_CHECK', 'variables depend on each other: a → a'),
    },
    {
      name: 'variables cannot need each other',
      spec: {
        variables: [
          { name: 'a', expression: 'variables.b' },
          { name: 'b', expression: 'variables.c' },
          { name: 'c', expression: 'variables.a' },
        ],
      },
      is: [
        ...at(
          'spec.variables[0].expression',
          'CEL_CHECK',
          'variables depend on each other: a → b → c → a',
        ),
        ...at(
          'spec.variables[1].expression',
          'CEL_CHECK',
          'variables depend on each other: b → c → a → b',
        ),
      ],
    },
    {
      name: 'a variable has the type of its expression',
      spec: { variables: [{ name: 'a', expression: '1' }], ...validation('variables.a == "x"') },
      is: at(
        EXPRESSION,
        'CEL_CHECK',
        "found no matching overload for '_==_' applied to '(int, string)' (at 1:13 of the expression)",
      ),
    },
    {
      name: 'the mistake in a variable is told once',
      spec: {
        variables: [{ name: 'a', expression: 'nobody' }],
        ...validation('variables.a == "x"'),
      },
      is: at(
        'spec.variables[0].expression',
        'CEL_CHECK',
        "undeclared reference to 'nobody' (in container '') (at 1:1 of the expression)",
      ),
    },
    {
      name: 'a field the request does not have',
      spec: validation('request.who == ""'),
      is: at(EXPRESSION, 'CEL_CHECK', "undefined field 'who' (at 1:8 of the expression)"),
    },
    {
      name: 'an attestor nobody declared',
      spec: validation('verifyImageSignatures("a", [attestors.nobody]) > 0'),
      is: at(EXPRESSION, 'CEL_CHECK', 'attestor "nobody" is not declared in spec.attestors'),
    },
    {
      name: 'globalContext.*',
      spec: validation('globalContext.get("a", "b") == 0'),
      is: at(
        EXPRESSION,
        'POLICY_UNSUPPORTED',
        'globalContext is not supported: the cluster is not watched between requests; use resource.list or resource.get',
      ),
    },
    {
      name: 'an attestation that is not declared',
      spec: validation('attestations.sbom == "sbom"'),
      is: at(EXPRESSION, 'CEL_CHECK', UNDECLARED),
    },
    {
      name: 'an attestation by index that is not declared',
      spec: validation('attestations["sbom"] == "sbom"'),
      is: at(EXPRESSION, 'CEL_CHECK', UNDECLARED),
    },
    {
      name: 'an attestation by its text that is not declared',
      spec: validation('verifyAttestationSignatures("a", "sbom", []) > 0'),
      is: at(EXPRESSION, 'CEL_CHECK', UNDECLARED),
    },
    {
      name: 'a payload of an attestation that is not declared',
      spec: validation('extractPayload("a", "sbom") == null'),
      is: at(EXPRESSION, 'CEL_CHECK', UNDECLARED),
    },
    {
      name: 'an attestor by index that is not declared',
      spec: validation('verifyImageSignatures("a", [attestors["ci"]]) > 0'),
      is: at(EXPRESSION, 'CEL_CHECK', 'attestor "ci" is not declared in spec.attestors'),
    },
  ])('$name', async ({ spec, is }) => {
    const { policies, errors } = await load([policyDocument(spec)])
    expect(policies).toEqual([])
    expect(said(errors)).toEqual(is)
  })

  test.each([
    { name: 'a constant that cannot be converted', expression: 'int("x") == 1' },
    { name: 'a pattern that is none', expression: '"a".matches("(")' },
  ])('$name is found when the policy loads', async ({ expression }) => {
    const { policies, errors } = await load([policyDocument(validation(expression))])
    expect(policies).toEqual([])
    expect(errors.map(({ path }) => path)).toEqual([EXPRESSION])
    expect(errors[0]?.code).toMatch(/^CEL_/)
  })
})
