# The image review function, with its own role and log group. Image reviews cannot carry a seal, so
# it neither creates nor opens one.
functions:
  imageReview:
    handler: ${self:custom.checked.bundles.inZip}/lambda/image-review/index.handler
    description: Answers what ImagePolicyWebhook asks about images.
    role: ImageReviewRole
    environment:
      COUNTERSIGN_STAGE: ${sls:stage}
    timeout: ${param:imageReviewTimeout}
    reservedConcurrency: ${param:imageReviewConcurrency}
    provisionedConcurrency: ${param:provisioned}
    package:
      patterns: ["${self:custom.checked.bundles.onDisk}/lambda/image-review/**"]
    url: ${file(infra/serverless/${param:frontDoor}.yml):imageReview.url}
    events: ${file(infra/serverless/${param:frontDoor}.yml):imageReview.events}

# Conditions: roles.yml.
stack:
  Resources:
    ImageReviewRole:
      Type: AWS::IAM::Role
      Properties:
        AssumeRolePolicyDocument:
          Version: "2012-10-17"
          Statement:
            - Effect: Allow
              Principal: { Service: lambda.amazonaws.com }
              Action: sts:AssumeRole
        Policies:
          - PolicyName: log
            PolicyDocument:
              Version: "2012-10-17"
              Statement:
                - Effect: Allow
                  Action: [logs:CreateLogStream, logs:PutLogEvents]
                  Resource: !GetAtt ImageReviewLogGroup.Arn

    ImageReviewKeysPolicy:
      Type: AWS::IAM::Policy
      Condition: HasSigningKeys
      Properties:
        PolicyName: signing-keys
        Roles: [!Ref ImageReviewRole]
        PolicyDocument:
          Version: "2012-10-17"
          Statement:
            - Effect: Allow
              Action: !If [VerifiesRemotely, [kms:GetPublicKey, kms:Verify], [kms:GetPublicKey]]
              Resource: !Split [",", "${param:signingKeyArns}"]

    ImageReviewRegistryPolicy:
      Type: AWS::IAM::Policy
      Condition: UsesEcr
      Properties:
        PolicyName: registry
        Roles: [!Ref ImageReviewRole]
        PolicyDocument:
          Version: "2012-10-17"
          Statement:
            # GetAuthorizationToken cannot be scoped to a resource. The read permissions are scoped
            # instead.
            - Effect: Allow
              Action: ecr:GetAuthorizationToken
              Resource: "*"
            - Effect: Allow
              Action: [ecr:BatchGetImage, ecr:GetDownloadUrlForLayer]
              Resource: !Split [",", "${param:ecrRepositoryArns}"]

    ImageReviewEventsPolicy:
      Type: AWS::IAM::Policy
      Condition: SendsEvents
      Properties:
        PolicyName: events
        Roles: [!Ref ImageReviewRole]
        PolicyDocument:
          Version: "2012-10-17"
          Statement:
            - Effect: Allow
              Action: events:PutEvents
              Resource: ${param:eventBusArn}

    ImageReviewBundlePolicy:
      Type: AWS::IAM::Policy
      Condition: ReadsBundle
      Properties:
        PolicyName: policy-bundle
        Roles: [!Ref ImageReviewRole]
        PolicyDocument:
          Version: "2012-10-17"
          Statement:
            # Listing is not granted, so a missing object is reported as access denied.
            - Effect: Allow
              Action: s3:GetObject
              Resource: ${param:policyBundleArn}

    ImageReviewPolicyKeyPolicy:
      Type: AWS::IAM::Policy
      Condition: HasPolicyKey
      Properties:
        PolicyName: policy-key
        Roles: [!Ref ImageReviewRole]
        PolicyDocument:
          Version: "2012-10-17"
          Statement:
            - Effect: Allow
              Action: !If [VerifiesRemotely, [kms:GetPublicKey, kms:Verify], [kms:GetPublicKey]]
              Resource: ${param:policyKeyArn}

    ImageReviewTracePolicy:
      Type: AWS::IAM::Policy
      Condition: Traces
      Properties:
        PolicyName: trace
        Roles: [!Ref ImageReviewRole]
        PolicyDocument:
          Version: "2012-10-17"
          Statement:
            # X-Ray has no resource-level permissions for traces.
            - Effect: Allow
              Action: [xray:PutTraceSegments, xray:PutTelemetryRecords]
              Resource: "*"

  Outputs: ${file(infra/serverless/${param:frontDoor}.yml):imageReview.outputs}

alarms: ${file(infra/serverless/alarms.cjs):imageReview}
